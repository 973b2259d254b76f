#!/usr/bin/env bash
# Runs the browser tests, and fails with the list of the console's controls that none of them operates. Needs root.
set -euo pipefail
cd "$(dirname "$0")/../../.."

scripts/setup test
export PATH="$PATH:/usr/local/sbin:/usr/sbin:/sbin"
GRAPEVINE_OPERATED=$(mktemp)
export GRAPEVINE_OPERATED RUSTC_WORKSPACE_WRAPPER=$PWD/tests/runner/rustc-with-clippy.sh
trap 'rm -f "$GRAPEVINE_OPERATED"' EXIT

cargo test --locked --test processes -- console::
cargo test --locked --test processes -- --ignored console::cluster
cargo test --locked --test processes -- --ignored console::coverage
