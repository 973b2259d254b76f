#!/usr/bin/env bash
# Breaks the rules of replication on purpose, one at a time, and checks that the simulator detects it.
#
#   tests/sim/mutants.sh             every mutation, at most 500 seeds each
#   tests/sim/mutants.sh NAME...     only these
#
# The mutations in tests/mutants are made in a copy of the core under target/mutants, which is built once, and never in the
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

# The core with the simulator, and of the shell only the part of `gossip` that has no sockets.
fresh="$copy/fresh"
rm -rf "$fresh"
mkdir -p "$fresh/src/gossip" "$fresh/tests"
cp Cargo.lock "$fresh/"
cp -r src/core "$fresh/src/"
cp -r tests/sim "$fresh/tests/"
{
    sed -n '/^\[package\]/,/^$/p' Cargo.toml | grep -v '^readme'
    printf '[workspace]\nmembers = ["src/core"]\n\n[dependencies]\ngrapevine-core = { path = "src/core", features = ["testing"] }\n'
    printf '%s.workspace = true\n' blake3 data-encoding foca ipnet lz4_flex mimalloc rand serde serde_json toml
    printf '\n[profile.dev]\nopt-level = 1\ndebug = false\n\n'
    printf '[lints]\nworkspace = true\n\n[workspace.lints.cargo]\nunused_workspace_dependencies = "allow"\n\n'
    sed -n '/^\[workspace.dependencies\]/,/^$/p; /^\[workspace.lints/,$p' Cargo.toml
} >"$fresh/Cargo.toml"
add_switch "$fresh/src/core/lib.rs"
printf '//! The core for the simulator.\npub use grapevine_core::*;\npub mod gossip;\n' >"$fresh/src/lib.rs"
cp src/shell/gossip/freshness.rs "$fresh/src/gossip/"
{
    printf 'mod freshness;\npub use freshness::*;\n'
    grep -E 'const (HEADER|INNER|TAG|MAX_DATAGRAM|MAX_PAYLOAD):' src/shell/gossip/seal.rs
} >"$fresh/src/gossip/mod.rs"

for file in tests/mutants/*; do mutate "$file" "$fresh"; done

# Only changed files are copied, so that cargo only builds those again.
while IFS= read -r file; do
    mkdir -p "$copy/$(dirname "$file")"
    cmp -s "$fresh/$file" "$copy/$file" || cp "$fresh/$file" "$copy/$file"
done < <(cd "$fresh" && find . -type f -printf '%P\n')
while IFS= read -r file; do
    [[ -e $fresh/$file ]] || rm "$copy/$file"
done < <(cd "$copy" && find src tests -type f)
rm -rf "$fresh"
# Warnings must refer to the copy.
export CARGO_TARGET_DIR="$PWD/$copy/target"
cargo test --quiet --manifest-path "$copy/Cargo.toml" --test sim --no-run 2>"$copy/build.log" || {
    cat "$copy/build.log" >&2
    exit 1
}

export GRAPEVINE_SIM_SEEDS=$seeds GRAPEVINE_SIM_FAILURES=1
printf '%-36s %-10s %s\n' mutation 'caught at' by
survivors=0
for name in "${names[@]}"; do
    log="$copy/$name.log"
    # The simulator has tests for the replication of zones, for virtual IPs and for anycast.
    case $(head -n 1 "tests/mutants/$name") in
        */service_address/holder.rs) simulated=service_addresses ;;
        */checks/* | */observation/*) simulated=answers_follow ;;
        */service_address/* | */bgp/* | */core/readiness.rs) simulated=a_node_announces ;;
        */working_copy/merge.rs | */working_copy/includes.rs | */replica/statements.rs) simulated=saves_of_any_file ;;
        *) simulated=clusters ;;
    esac
    if MUTANT=$name cargo test --quiet --manifest-path "$copy/Cargo.toml" --test sim -- "$simulated" --nocapture >"$log" 2>&1; then
        printf '%-36s %-10s\n' "$name" SURVIVED
        survivors=$((survivors + 1))
    else
        caught=$(grep -m1 '^seed [0-9]*: ' "$log") || caught=': it does not run'
        printf '%-36s %-10s %.120s\n' "$name" "${caught%%:*}" "${caught#*: }"
    fi
done
((survivors == 0))
