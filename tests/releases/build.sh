#!/usr/bin/env bash
# Builds the program of a release once, and prints its path. Tests run it beside the present one.
#
#   tests/releases/build.sh previous         the release in tests/previous-release
#   tests/releases/build.sh before-tables    135870b, whose nodes do not form a cluster with the present ones
#   tests/releases/build.sh --check          succeeds if this clone has both commits
set -euo pipefail
cd "$(dirname "$0")/../.."

previous=$(grep -v '^#' tests/previous-release) before_tables=135870b368f2889b95855830c1a0bb78d7f0836a
case ${1:-} in
    previous) commit=$previous ;;
    before-tables) commit=$before_tables ;;
    --check) git cat-file -e "$previous" 2>/dev/null && git cat-file -e "$before_tables" 2>/dev/null && exit || exit 1 ;;
    *) printf 'build.sh: there is no release "%s"\n' "${1:-}" >&2 && exit 2 ;;
esac
program=$PWD/target/previous/$commit
mkdir -p target/previous
# Several tests can start this at once.
exec 9>target/previous/lock && flock 9
if [[ ! -x $program ]]; then
    if ! git cat-file -e "$commit" 2>/dev/null; then
        printf 'build.sh: this clone does not have the commit %s; git fetch --unshallow\n' "$commit" >&2
        exit 1
    fi
    source=target/previous/source
    rm -rf "$source" && mkdir -p "$source"
    git archive "$commit" | tar -x -C "$source"
    # With the profiles of this tree, the dependencies that both have are built once. Optimising its core does not pay.
    { awk '/^\[/ { keep = !/^\[profile/ } keep' "$source/Cargo.toml"
      awk '/^\[/ { keep = /^\[profile/ } keep && !/^(package.)?grapevine-/' Cargo.toml; } >"$source/manifest"
    mv "$source/manifest" "$source/Cargo.toml"
    # With the same versions, cargo would take the crates of this tree for those of the release.
    sed -i 's/^version = "\(.*\)"$/version = "\1+previous"/' "$source"/src/{core,shell}/Cargo.toml
    sed -i '/^name = "grapevine-\(core\|shell\)"$/{n;s/"$/+previous"/}' "$source/Cargo.lock"
    # Under another name it leaves target/debug/grapevine alone. Built for a test, it has the profile of the tests.
    sed -i 's/^name = "grapevine"$/name = "grapevine-previous"/; /^\[lib\]$/,/^$/s/grapevine-previous/grapevine/' \
        "$source/Cargo.toml" "$source/Cargo.lock"
    CARGO_INCREMENTAL=0 RUSTC_WORKSPACE_WRAPPER='' cargo test --locked --no-run --manifest-path "$source/Cargo.toml" --target-dir target --test tidy >&2
    mv target/debug/grapevine-previous "$program"
    rm -rf "$source"
fi
printf '%s\n' "$program"
