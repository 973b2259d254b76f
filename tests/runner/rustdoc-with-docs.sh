#!/usr/bin/env bash
# A RUSTDOC for scripts/test: builds a crate's documentation before it runs the doc tests. Every warning is an error.
#
# It uses the dependencies of the tests. `cargo doc` would check all of them a second time.
set -euo pipefail

if [[ " $* " == *' --test '* ]]; then
    options=()
    all=("$@")
    for ((at = 0; at < ${#all[@]}; at++)); do
        case ${all[at]} in
            --test) ;;
            --test-args | --test-run-directory) at=$((at + 1)) ;;
            *) options+=("${all[at]}") ;;
        esac
    done
    rustdoc "${options[@]}" --deny warnings --out-dir "$(dirname "$0")/../../target/doc"
fi
exec rustdoc "$@"
