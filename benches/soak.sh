#!/usr/bin/env bash
# Measures and stresses a cluster of five nodes on this machine.
#
#   benches/soak.sh [EDITS [ROUNDS [SEED]]]     100 edits, 20 rounds
#
# First it saves EDITS edits, one after another, each on a random node. It prints the median and the 99th percentile of the time
# from the save until all five nodes serve the edit. Then it saves twice as many edits, and in the meantime kills and restarts a
# random node ROUNDS times. An edit counts as acknowledged when the node on which it was saved serves it. In the end every node
# must have every acknowledged edit, and all must agree.
#
# The seed determines which nodes are chosen, but not the times.
# Environment: as for scripts/cluster, and SOAK_ZONE.
set -euo pipefail
cd "$(dirname "$0")/.."

edits=${1:-100}
rounds=${2:-20}
seed=${3:-$RANDOM}
RANDOM=$seed
zone=${SOAK_ZONE:-corp.example}
nodes=5
export CLUSTER_DIR=${CLUSTER_DIR:-target/soak} CLUSTER_PORT=${CLUSTER_PORT:-5300}
# The highest allowed median until an edit is on all nodes.
target_ms=1000
# Milliseconds after which an edit counts as lost.
patience_ms=10000

fail() {
    printf 'soak: %s (seed %s; logs in %s/node*/log)\n' "$1" "$seed" "$CLUSTER_DIR" >&2
    exit 1
}

# Sets `now` to the time in milliseconds without starting a process.
clock() {
    now=${EPOCHREALTIME/[.,]/}
    now=$((now / 1000))
}

file_of() { printf '%s/node%s/zones/%s.zone' "$CLUSTER_DIR" "$1" "$zone"; }

# Queries node $1 until it serves edit $2 or the time limit is reached. Prints the milliseconds since $3.
await_node() {
    local answer
    while :; do
        answer=$(dig @127.0.0.1 -p "$((CLUSTER_PORT + $1))" +short +time=1 +tries=1 "$2.$zone" TXT 2>/dev/null) || answer=''
        clock
        [[ $answer != "\"$2\"" ]] || break
        ((now - $3 < patience_ms)) || return 1
    done
    echo $((now - $3))
}

save() { sed -i "\$a $2.$zone. 60 IN TXT \"$2\"" "$(file_of "$1")"; }

# The percentile $1 of the sorted lines of standard input.
percentile() { awk -v p="$1" '{ v[NR] = $1 } END { i = int((NR * p + 99) / 100); print v[i < 1 ? 1 : i] }'; }

scratch=$(mktemp -d)
cleanup() {
    touch "$scratch/stop"
    wait 2>/dev/null || true
    scripts/cluster stop >/dev/null 2>&1 || true
    rm -rf "$scratch"
}
trap cleanup EXIT
trap 'exit 130' INT TERM

scripts/setup demo
scripts/cluster stop >/dev/null 2>&1 || true
printf 'seed %s\n' "$seed"
scripts/cluster start "$nodes"
export GRAPEVINE_BIN=${GRAPEVINE_BIN:-target/release/grapevine}

printf '\n%s edits, each awaited on all %s nodes:\n' "$edits" "$nodes"
for ((k = 1; k <= edits; k++)); do
    clock
    since=$now
    save $((RANDOM % nodes + 1)) "edit$k"
    waiting=()
    for ((i = 1; i <= nodes; i++)); do
        await_node "$i" "edit$k" "$since" >"$scratch/took$i" &
        waiting+=($!)
    done
    for job in "${waiting[@]}"; do
        wait "$job" || fail "edit$k is not on all nodes after $patience_ms ms"
    done
    sort -n "$scratch"/took? | tail -n 1 >>"$scratch/latencies"
done
sort -n -o "$scratch/latencies" "$scratch/latencies"
median=$(percentile 50 <"$scratch/latencies")
printf '  median %s ms, p99 %s ms, longest %s ms, from before the save to the answer of the last node\n' \
    "$median" "$(percentile 99 <"$scratch/latencies")" "$(tail -n 1 "$scratch/latencies")"

printf '\n%s edits while nodes are killed and restarted, %s times:\n' "$((edits * 2))" "$rounds"
# The node that may be down at the moment. No edit is saved there, because it would not be acknowledged.
printf '0\n' >"$scratch/down"
(
    for ((k = 1; k <= edits * 2; k++)); do
        down=$(<"$scratch/down")
        node=$((RANDOM % nodes + 1))
        if ((node == down)); then node=$((node % nodes + 1)); fi
        clock
        save "$node" "storm$k"
        # It may be killed before it applies the file. Then the edit is not acknowledged and may be lost.
        while ! answer=$(await_node "$node" "storm$k" "$now"); do
            [[ $(<"$scratch/down") == "$node" || -e $scratch/stop ]] || { echo "storm$k on node $node" >"$scratch/unanswered"; break; }
        done
        if [[ -n $answer ]]; then echo "storm$k" >>"$scratch/acknowledged"; fi
        [[ ! -e $scratch/stop ]] || break
    done
    touch "$scratch/edited"
) &
round=0
while ((round < rounds)) || [[ ! -e $scratch/edited ]]; do
    round=$((round + 1))
    victim=$((RANDOM % nodes + 1))
    echo "$victim" >"$scratch/down"
    scripts/cluster kill "$victim" >/dev/null
    # Down long enough to miss edits, and sometimes long enough for the others to notice.
    sleep "$((RANDOM % 2)).$((RANDOM % 10))"
    scripts/cluster restart "$victim" >/dev/null || fail "node $victim did not come back in round $round"
    echo 0 >"$scratch/down"
done
wait
[[ ! -e $scratch/unanswered ]] || fail "$(<"$scratch/unanswered") was saved on a running node and never answered"

"$GRAPEVINE_BIN" zone wait "$zone" --converged --live "$nodes" --timeout 60s --control "$CLUSTER_DIR/node1/data" >/dev/null ||
    fail 'the nodes have not converged 60 s after the last round'
lost=0
for ((i = 1; i <= nodes; i++)); do
    dig @127.0.0.1 -p "$((CLUSTER_PORT + i))" "$zone" AXFR +noall +answer | sed -n "s/^\([a-z0-9]*\)\.$zone\..*TXT.*/\1/p" | sort -u >"$scratch/has"
    missing=$(sort -u "$scratch/acknowledged" | comm -23 - "$scratch/has" | paste -sd ' ' -)
    if [[ -n $missing ]]; then
        printf '  node%s lacks %s\n' "$i" "$missing"
        lost=$((lost + 1))
    fi
done
printf '  %s kills, %s of %s edits acknowledged at once\n\n' "$round" "$(wc -l <"$scratch/acknowledged")" "$((edits * 2))"
scripts/cluster status || fail 'the nodes differ'
((lost == 0)) || fail "$lost nodes lack acknowledged edits"
printf '\nno acknowledged edit is lost\n'
((median <= target_ms)) || fail "the median, $median ms, is above $target_ms ms"
