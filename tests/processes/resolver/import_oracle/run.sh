#!/usr/bin/env bash
# Runs dnsmasq and Unbound with generated configurations, beside nodes that have imported them, and compares the answers.
#
#   tests/processes/resolver/import_oracle/run.sh [CONFIGS [FIRST_SEED]]    1,000 for each program from seed 1
set -euo pipefail
cd "$(dirname "$0")/../../../.."

GRAPEVINE_IMPORT_CONFIGS=${1:-1000} GRAPEVINE_IMPORT_SEED=${2:-1} \
    exec cargo test --locked --test processes -- --show-output import_oracle
