#!/usr/bin/env bash
# Builds the program of the previous release, and prints its path. Tests run it beside the present one.
#
# tests/previous-release names the commit. The exit status is 3 if this clone does not have it.
set -euo pipefail
cd "$(dirname "$0")/../.."

commit=$(sed '/^#/d' tests/previous-release)
program=$PWD/target/previous/$commit
if [[ ! -x $program ]]; then
    if ! git cat-file -e "$commit^{commit}" 2>/dev/null; then
        printf 'previous: this clone does not have the commit %s; git fetch --unshallow\n' "$commit" >&2
        exit 3
    fi
    source=target/previous/source
    rm -rf "$source" && mkdir -p "$source"
    git archive "$commit" | tar -x -C "$source"
    # With the profiles of this tree, most of its dependencies are built already.
    { awk '/^\[/ { keep = !/^\[profile/ } keep' "$source/Cargo.toml"
      awk '/^\[/ { keep = /^\[profile/ } keep' Cargo.toml; } >"$source/manifest"
    mv "$source/manifest" "$source/Cargo.toml"
    # With the same versions, cargo would take the crates of this tree for those of the release.
    sed -i 's/^version = "\(.*\)"$/version = "\1+previous"/' "$source"/src/{core,shell}/Cargo.toml
    sed -i '/^name = "grapevine-\(core\|shell\)"$/{n;s/"$/+previous"/}' "$source/Cargo.lock"
    # Under another name it leaves target/debug/grapevine alone. Built for a test, it shares the dependencies of all tests.
    sed -i 's/^name = "grapevine"$/name = "grapevine-previous"/; /^\[lib\]$/,/^$/s/grapevine-previous/grapevine/' \
        "$source/Cargo.toml" "$source/Cargo.lock"
    cargo test --locked --no-run --manifest-path "$source/Cargo.toml" --target-dir target --test tidy >&2
    mv target/debug/grapevine-previous "$program"
    rm -rf "$source"
fi
printf '%s\n' "$program"
