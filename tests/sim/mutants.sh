#!/usr/bin/env bash
# Breaks the rules of replication on purpose, one at a time, and checks that the simulator detects it.
#
#   tests/sim/mutants.sh             every mutation, at most 500 seeds each
#   tests/sim/mutants.sh NAME...     only these
#
# The mutations in tests/mutants are made in a copy under target/mutants, which is built once, and never in the
# program itself. For each mutation the script prints the seed that detected it and the violation. It fails if a mutation is
# not detected.
#
# Two rules have no mutation. If a batch is applied again whenever it arrives, the first run does not end. If the number of
# an edit is used again while that edit waits for its dependencies, a crash must keep an edit and lose its dependencies twice
# in a row to show it, which does not happen in 500 seeds.
set -euo pipefail
cd "$(dirname "$0")/../.."
# shellcheck source=tests/runner/mutations.sh
source tests/runner/mutations.sh

# The most seeds for one mutation.
seeds=500
copy=target/mutants
names=()
case "${1:-}" in
    '') for file in tests/mutants/*; do names+=("${file##*/}"); done ;;
    *) names=("$@") ;;
esac

copy_with_mutations "$copy" tests/mutants/*
simulate() {
    cargo test --locked --quiet --manifest-path "$copy/Cargo.toml" --package grapevine --package grapevine-sim --lib --test feature_sims "$@"
}
simulate --no-run

export GRAPEVINE_SIM_SEEDS=$seeds GRAPEVINE_SIM_FAILURES=1
printf '%-36s %-10s %s\n' mutation 'caught at' by
survivors=0
for name in "${names[@]}"; do
    log="$copy/$name.log"
    # The simulator has tests for the replication of zones, for virtual IPs and for anycast.
    case $(head -n 1 "tests/mutants/$name") in
        */election/holder.rs) simulated=service_addresses ;;
        */checks/* | */observation/*) simulated=answers_follow ;;
        */election/* | */service_address/* | */bgp/* | */membership/readiness.rs) simulated=a_node_announces ;;
        */working_copy/merge.rs | */working_copy/includes.rs | */replication/statements.rs) simulated=saves_of_any_file ;;
        *) simulated=clusters ;;
    esac
    if MUTANT=$name simulate -- "$simulated" --nocapture >"$log" 2>&1; then
        printf '%-36s %-10s\n' "$name" SURVIVED
        survivors=$((survivors + 1))
    else
        caught=$(grep -m1 '^seed [0-9]*: ' "$log") || caught=': it does not run'
        printf '%-36s %-10s %.120s\n' "$name" "${caught%%:*}" "${caught#*: }"
    fi
done
((survivors == 0))
