#!/usr/bin/env bash
# A RUSTC_WORKSPACE_WRAPPER for scripts/check and scripts/test: compiles a crate and lints it in one pass. Every warning is an error.
#
# `cargo clippy` would check all dependencies and this workspace a second time.
set -euo pipefail

# Optimising unit tests takes longer than running them.
[[ " $* " != *' --test '* ]] || set -- "$@" -C opt-level=0

# Clippy turns off the run-time checks for null and misaligned pointers. So the crates with unsafe code are linted in a pass of their own.
[[ " $* " == *' --crate-name grapevine_'@(io|failover)' '* ]] || exec clippy-driver "$@" --deny warnings

scratch=$(mktemp -d)
trap 'rm -rf "$scratch"' EXIT
options=()
previous=
for option in "$@"; do
    case "$previous $option" in
        '--out-dir '*) options+=("$scratch") ;;
        *' --emit='*) options+=(--emit=metadata) ;;
        '-C incremental='*) options+=("$option-clippy") ;;
        # Cargo would take the reported files for those of the build.
        *' --json='* | *' --error-format='*) ;;
        *) options+=("$option") ;;
    esac
    previous=$option
done
clippy-driver "${options[@]}" --deny warnings
"$@"
