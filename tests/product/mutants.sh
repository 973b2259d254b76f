#!/usr/bin/env bash
# Breaks one feature at a time on purpose, and checks that the generated sequences detect it.
#
#   tests/product/mutants.sh            every mutation in tests/product/mutants, at most 300 seeds each
#   tests/product/mutants.sh NAME...    only these
#
# The mutations are made in a copy under target/product-mutants, which is built once. The script prints the seed that detected
# each of them and the violation. It fails if one is not detected. To save time, the search starts at the seed that ends the
# mutation's description, and wraps around.
set -euo pipefail
cd "$(dirname "$0")/../.."
# shellcheck source=tests/runner/mutations.sh
source tests/runner/mutations.sh

seeds=300 batch=$((2 * $(nproc))) copy=target/product-mutants
names=("$@")
(($#)) || for file in tests/product/mutants/*; do names+=("${file##*/}"); done

copy_with_mutations "$copy" tests/product/mutants/*
run_sequences() { cargo test --locked --quiet --manifest-path "$copy/Cargo.toml" --test product "$@"; }
run_sequences --no-run

export GRAPEVINE_SIM_SEQUENCES=$batch GRAPEVINE_SIM_FAILURES=0
survivors=0
for name in "${names[@]}"; do
    caught=SURVIVED
    start=$(sed -n '2s/.* Seed \([0-9]*\)\.$/\1/p' "tests/product/mutants/$name")
    for ((tried = 0; tried < seeds; tried += batch)); do
        first=$(((start / batch * batch + tried) % seeds))
        if ! MUTANT=$name GRAPEVINE_SIM_FIRST=$first run_sequences -- generated_sequences --ignored >"$copy/$name.log" 2>&1; then
            caught=$(grep -m1 '^seed [0-9]*, ' "$copy/$name.log") || caught=SURVIVED
            break
        fi
    done
    [[ $caught != SURVIVED ]] || survivors=$((survivors + 1))
    printf '%-32s %.120s\n' "$name" "$caught"
done
((survivors == 0))
