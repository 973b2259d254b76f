#!/usr/bin/env bash
# Runs a command in a new network namespace that has only loopback: isolated.sh COMMAND...
#
# There it can reach no real server, and no other test takes its ports.
set -euo pipefail

if ((EUID == 0)); then exec unshare --net sh -c 'ip link set lo up && exec "$@"' sh "$@"; fi
# The user has capabilities only until loopback is up. With them, tests of file permissions would fail.
exec unshare --net --map-current-user --keep-caps sh -c 'ip link set lo up && exec setpriv --inh-caps=-all --ambient-caps=-all "$@"' sh "$@"
