#!/usr/bin/env bash
# Loads a cluster of five nodes on this machine while it is edited and queried, and prints what the others notice of each load.
#
#   benches/attack.sh [SECONDS [LOAD]]     9 seconds for each load, or for those whose name contains LOAD
#
# The loads and their goals are in tests/processes/support/loads.rs. It must run as root: it records the gossip between the nodes, and gives
# one of them a small disk. It fails if a node ends, an acknowledged edit is lost, or a goal is missed. All traffic stays on loopback.
set -euo pipefail
cd "$(dirname "$0")/.."

scripts/setup test
export GRAPEVINE_ATTACK_SECONDS="${1:-9}" GRAPEVINE_ATTACK_LOADS="${2:-}"
cargo test --locked --profile sim --test processes --no-run
cargo test --locked --profile sim --test processes -- --exact --nocapture \
    --include-ignored faults::attack_table::a_cluster_under_attack_loses_no_node_and_no_edit
