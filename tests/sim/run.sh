#!/usr/bin/env bash
# Runs the simulator with many seeds in an optimised build, and then one cluster of a thousand nodes.
#
#   tests/sim/run.sh [SEEDS [FIRST]]     20,000 seeds from 0
#
# It prints how often each fault happened, the time, and the seeds per second. It fails on a violation and prints its seed. To replay one: GRAPEVINE_SIM_SEED=<seed> cargo test -p grapevine-sim clusters -- --nocapture
set -euo pipefail
cd "$(dirname "$0")/../.."

export GRAPEVINE_SIM_SEEDS="${1:-20000}"
export GRAPEVINE_SIM_FIRST="${2:-0}"
cargo test --locked --profile sim --package grapevine --package grapevine-sim --lib --test feature_sims -- --nocapture --include-ignored --test-threads=1 --skip the_cost_of_membership
