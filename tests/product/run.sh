#!/usr/bin/env bash
# Runs generated sequences on the whole product, in an optimised build, and shrinks the first failures.
#
#   tests/product/run.sh [MINUTES [FIRST_SEED]]    for 10 minutes, from a random seed
#   tests/product/run.sh --replay FILE             traces the sequence in FILE: a line `seed N`, and the steps
set -euo pipefail
cd "$(dirname "$0")/../.."

if [[ ${1:-} == --replay ]]; then
    GRAPEVINE_SIM_SEQUENCE=$(sed -n '/^seed /,$p' "${2:?the name of a file}") GRAPEVINE_SIM_TRACE=1 \
        exec cargo test --locked --test product -- --exact sequences::one_sequence --ignored --nocapture
fi
GRAPEVINE_SIM_SECONDS=$((60 * ${1:-10})) GRAPEVINE_SIM_FIRST=${2:-$((RANDOM * 100000))} \
    exec cargo test --locked --release --test product -- generated_sequences --ignored --nocapture
