# The steps that scripts/check and scripts/test share. They source this file at the root of the repository.
# shellcheck shell=bash

export PATH="$PATH:/usr/local/sbin:/usr/sbin:/sbin"
# The build for the tests also runs clippy, and the doc tests build the documentation. So each dependency is compiled once.
export RUSTC_WORKSPACE_WRAPPER=$PWD/tests/runner/rustc-with-clippy.sh RUSTDOC=$PWD/tests/runner/rustdoc-with-docs.sh
export PROPTEST_RNG_SEED=${PROPTEST_RNG_SEED:-1}
GRAPEVINE_TEST_OUTPUT=$(mktemp -d)
export GRAPEVINE_TEST_OUTPUT GRAPEVINE_TEST_TIMES=$PWD/target/test-times GRAPEVINE_ISOLATED=$PWD/tests/runner/isolated.sh
mkdir -p target && : >"$GRAPEVINE_TEST_TIMES"
if ! "$GRAPEVINE_ISOLATED" true; then
    printf 'This user cannot create network namespaces, so the tests that start nodes are skipped.\n' >&2
    GRAPEVINE_ISOLATED=''
fi

# Whether the tests that are marked "only with --all" run.
is_all=false
# Whether earlier releases can be built.
has_history=false
if tests/releases/build.sh --check; then has_history=true; fi
# The number of tests that were started, and the reason for each that was skipped.
started=0
skipped=()
failed_steps=()
# The last line of a script sets it. A signal can end the script with the code 0.
is_complete=false

# step TITLE COMMAND...: runs the command, and prints its wall time and CPU time.
step() {
    local TIMEFORMAT="== $1: %0R s, with %0U s of user and %0S s of system CPU time"
    printf '\n== %s\n' "$1"
    time "${@:2}" || { failed_steps+=("$1") && false; }
}

# list_tests CARGO_OPTION... -- LIBTEST_OPTION...
list_tests() { cargo test --locked --quiet "$@" --list | sed -n 's/: test$//p'; }

# Prints why a test with these marks cannot run here. The marks are the part of its `#[ignore]` reason before the colon.
obstacle() {
    local mark marks
    IFS=, read -ra marks <<<"$1"
    for mark in "${marks[@]}"; do
        case ${mark# } in
            'runs alone') ;;
            'only with --all') $is_all || { echo 'run only with scripts/test --all' && return; } ;;
            'needs root') ((EUID == 0)) || { echo 'need root' && return; } ;;
            'starts nodes') echo 'need a network namespace' && return ;;
            'needs history') $has_history || { echo 'need the Git history: git fetch --unshallow' && return; } ;;
            'needs data') [[ -d ../shared/conformance ]] || { echo 'need data in ../shared/conformance' && return; } ;;
            manual) echo 'run only on request' && return ;;
            *) printf '"%s" is no mark of a test; see tests/README.md\n' "$mark" >&2 && return 1 ;;
        esac
    done
}

# select_tests FILTER TARGET...: sets `together` and `alone` to the tests that can run, and `left` to the others.
select_tests() {
    local filter=$1 all ignored marked name marks why
    local -A marks_of=()
    shift
    all=$(list_tests "$@" -- "$filter") || return
    mapfile -t ignored < <(list_tests "$@" -- --ignored)
    # Libtest prints the reason only when it skips a test: "test a::name ... ignored, needs root: mounts a file system".
    marked=$(cargo test --locked --quiet "$@" -- --format pretty --exact '' "${ignored[@]}") || return
    while read -r name marks; do marks_of[$name]=$marks; done < <(sed -n 's/^test \(.*\) \.\.\. ignored, \([^:]*\).*/\1 \2/p' <<<"$marked")
    if [[ -z $GRAPEVINE_ISOLATED ]]; then
        for name in $(list_tests --test processes --test documentation --); do marks_of[$name]="starts nodes"; done
    fi
    together=() alone=() left=()
    for name in $all; do
        marks=${marks_of[$name]:-} why=''
        [[ -z $marks ]] || why=$(obstacle "$marks") || return
        if [[ -n $why ]]; then
            left+=("$name") skipped+=("$why")
        elif [[ $marks == *'runs alone'* ]]; then
            alone+=("$name")
        else
            together+=("$name")
        fi
    done
}

# run_tests THREADS TARGET... -- LIBTEST_OPTION...
run_tests() {
    local runner=(--config "target.'cfg(unix)'.runner = ['$PWD/tests/runner/test-binary.sh']")
    if cargo nextest --version >/dev/null 2>&1; then
        cargo nextest run --locked "${runner[@]}" --test-threads "$1" "${@:2}" --include-ignored
    else
        RUST_TEST_THREADS=$1 cargo test --locked "${runner[@]}" --no-fail-fast "${@:2}" --include-ignored
    fi
}

# test_targets TITLE FILTER TARGET...: runs each matching test once. A failure is recorded, and does not end the script.
test_targets() {
    local title=$1 filter=$2 together alone left name skip=()
    shift 2
    select_tests "$filter" "$@" || { failed_steps+=("$title: the tests cannot be listed") && return; }
    if ((${#together[@]} + ${#alone[@]} == 0)); then failed_steps+=("$title: no test that can run here matches \"$filter\""); fi
    for name in "${left[@]}" "${alone[@]}"; do skip+=(--skip "$name"); done
    started=$((started + ${#together[@]} + ${#alone[@]}))
    # Process tests mostly wait, so more tests run at a time than there are cores.
    ((${#together[@]} == 0)) || step "$title" run_tests "${RUST_TEST_THREADS:-$((3 * $(nproc)))}" "$@" -- ${filter:+"$filter"} "${skip[@]}" || true
    ((${#alone[@]} == 0)) || step "$title, one by one" run_tests 1 "$@" -- --exact "${alone[@]}" || true
}

# Prints what was skipped and what failed. The last line has the sums, however the script ends.
finish() {
    local code=$? passed failed
    # test result: ok. 3 passed; 0 failed; 0 ignored; 0 measured; 0 filtered out; finished in 0.01s
    read -r passed failed < <(find "$GRAPEVINE_TEST_OUTPUT" -type f -exec cat {} + |
        awk '/^test result: / { passed += $4; failed += $6 } END { print passed + 0, failed + 0 }')
    rm -rf "$GRAPEVINE_TEST_OUTPUT"
    printf '\n== total: %d s\n' "$SECONDS"
    ((${#skipped[@]} == 0)) || printf '%s\n' "${skipped[@]}" | sort | uniq -c | sed -E 's/^ *([0-9]+) /skipped: \1 tests that /'
    if ((passed + failed != started)); then failed_steps+=("$((passed + failed)) of $started tests reported a result"); fi
    # A green CI run must not hide tests that the machine cannot run.
    if [[ -n ${CI:-} && ${skipped[*]} == *'need '@(root|a network)* ]]; then failed_steps+=('CI needs root and network namespaces'); fi
    if ((code == 0)) && ! $is_complete; then failed_steps+=('the script was interrupted'); fi
    if ((${#failed_steps[@]})); then printf 'failed: %s\n' "${failed_steps[@]}" && code=$((code ? code : 1)); fi
    printf 'test result: %s. %d passed; %d failed; %d ignored\n' "$( ((code)) && echo FAILED || echo ok)" "$passed" "$failed" "${#skipped[@]}"
    exit "$code"
}
trap finish EXIT
