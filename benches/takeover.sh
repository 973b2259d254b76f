#!/usr/bin/env bash
# Measures what the clients of a service address notice when the machine that has it is lost, beside keepalived.
#
# Three servers and a client are in network namespaces on one bridge. The client sends 200 queries a second. For each fault, and
# for the return of the machine, it prints the lost queries and the longest time without an answer: for Grapevine, for
# keepalived with its usual settings and a script that checks the server, and for keepalived with its fastest settings.
#
# Then it does the same with an address that three sites announce by BGP: for nodes that announce it themselves, and for BIRD on
# the same machines with a script that asks the node each second.
#
# The third part measures the situations in which a node withdraws its routes, with BIRD, FRR and GoBGP.
#
# Needs root, ip, keepalived and these routers. It takes 45 minutes. An argument chooses one part: takeover_times, anycast_times
# or withdrawal_times.
set -euo pipefail
cd "$(dirname "$0")/.."
scripts/setup bench
export PATH="$PATH:/usr/local/sbin:/usr/sbin:/sbin"
for part in "${@:-takeover_times anycast_times withdrawal_times}"; do
    # shellcheck disable=SC2086 # several names without arguments
    cargo test --locked --test processes -- $part --ignored --nocapture --test-threads 1 | grep '^|'
done
