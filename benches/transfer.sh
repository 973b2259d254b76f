#!/usr/bin/env bash
# Measures how a large zone reaches an empty node, and compares it with an AXFR of the same zone from Knot to Knot.
#
#   benches/transfer.sh [RECORDS]     1,000,000 records unless another number is given
#
# The sender and the receiver run in two network namespaces with a virtual cable between them, so that all bytes are counted.
# For both servers the script prints the time from the receiver's start until it serves the whole zone, the bytes in both
# directions and their ratio to the size of the zone in uncompressed wire form, and the peak memory of both processes after the
# receiver has written its zone file.
# During Grapevine's transfer the zone is edited twice per second. The receiver must have all these edits in the end.
#
# Needs root, knotd, kdig and ip. Environment: GRAPEVINE_BIN (else target/release/grapevine is built).
# Exit codes: 0 both transfers were complete; 1 one was not; 2 wrong usage.
set -euo pipefail
cd "$(dirname "$0")/.."
export PATH="$PATH:/usr/local/sbin:/usr/sbin:/sbin"

records=${1:-1000000}
if ! [[ $records =~ ^[0-9]+$ ]] || (($# > 1 || records < 1000)); then
    printf 'transfer: benches/transfer.sh [RECORDS], at least 1000\n' >&2
    exit 2
fi
for need in knotd kdig ip; do
    command -v "$need" >/dev/null || { printf 'transfer: %s is missing; scripts/setup test installs it\n' "$need" >&2; exit 1; }
done
bin=${GRAPEVINE_BIN:-target/release/grapevine}
[[ -n ${GRAPEVINE_BIN:-} ]] || cargo build --release --locked --quiet
bin=$(realpath "$bin")

work=$(mktemp -d)
giver=grapevine-giver-$$
taker=grapevine-taker-$$
pids=()
finish() {
    for pid in "${pids[@]}"; do kill "$pid" 2>/dev/null || true; done
    for pid in "${pids[@]}"; do wait "$pid" 2>/dev/null || true; done
    ip netns del "$giver" 2>/dev/null || true
    ip netns del "$taker" 2>/dev/null || true
    rm -rf "$work"
}
trap finish EXIT

ip netns add "$giver"
ip netns add "$taker"
ip link add gvg$$ netns "$giver" type veth peer name gvt$$ netns "$taker"
ip -n "$giver" addr add 10.99.0.1/24 dev gvg$$
ip -n "$taker" addr add 10.99.0.2/24 dev gvt$$
ip -n "$giver" link set lo up
ip -n "$taker" link set lo up
ip -n "$giver" link set gvg$$ up
ip -n "$taker" link set gvt$$ up

bytes() { # on the cable, both directions, as the giver's end counts
    local dev=/sys/class/net/gvg$$/statistics
    ip netns exec "$giver" bash -c "echo \$((\$(<$dev/tx_bytes) + \$(<$dev/rx_bytes)))"
}
peak_mb() { awk '/^VmHWM/ {print int($2 / 1024)}' "/proc/$1/status"; }
now_ms() { printf '%d\n' $((${EPOCHREALTIME/[.,]/} / 1000)); }
ask() { # NAMESPACE ADDRESS NAME TYPE: over TCP, for over UDP kdig waits a whole second for a server that does not listen yet
    ip netns exec "$1" kdig +tcp +short +time=1 +retry=0 "@$2" -p 5353 "$3" "$4" 2>/dev/null | grep -v '^;' || true
}
await() { # SECONDS COMMAND…: until it succeeds
    local end=$((SECONDS + $1))
    shift
    until "$@"; do
        if ((SECONDS >= end)); then printf 'transfer: timed out: %s\n' "$*" >&2; exit 1; fi
        sleep 0.02
    done
}
has() { [[ $(ask "$1" "$2" "$3" "$4") == "$5" ]]; }
# shellcheck disable=SC2317,SC2329
soa_is_there() { [[ -n $(ask "$1" "$2" big.example. SOA) ]]; }

mkdir -p "$work"/{giver,taker}/{zones,data} "$work"/knot-{giver,taker}
zone=$work/big.example.zone
awk -v n="$records" 'BEGIN {
    print "$ORIGIN big.example."
    print "$TTL 3600"
    print "@ IN SOA ns1 hostmaster 1 7200 1800 1209600 300"
    print "@ IN NS ns1"
    print "ns1 IN A 192.0.2.1"
    for (i = 0; i < n - 4; i++)
        printf "host%07d IN A 10.%d.%d.%d\n", i, int(i / 65536) % 256, int(i / 256) % 256, i % 256
    print "last IN TXT \"the last record\""
}' > "$zone"
# Owner, type, class, TTL, length and data of every record, uncompressed: host0000000.big.example. is 25 bytes.
wire=$((records * (25 + 10 + 4)))

knot_config() { # DIRECTORY LISTEN REST
    mkdir -p "$1/run" "$1/db"
    printf 'server:\n  rundir: %s/run\n  listen: %s@5353\nlog:\n  - target: stderr\n    any: error\ndatabase:\n  storage: %s/db\n%s\n' \
        "$1" "$2" "$1" "$3" > "$1/knot.conf"
}
knot_config "$work/knot-giver" 10.99.0.1 "acl:
  - id: any
    address: 10.99.0.0/24
    action: transfer
zone:
  - domain: big.example
    file: $zone
    acl: any"
knot_config "$work/knot-taker" 10.99.0.2 "remote:
  - id: giver
    address: 10.99.0.1@5353
zone:
  - domain: big.example
    file: $work/knot-taker/big.zone
    master: giver"

run() { # NAMESPACE LOG COMMAND…
    ip netns exec "$1" "${@:3}" > "$2" 2>&1 &
    pids+=($!)
    last=$!
}
stop() {
    kill "$1"
    wait "$1" 2>/dev/null || true
}

printf '%-10s %9s %14s %9s %16s %16s\n' server seconds 'bytes on wire' 'of zone' 'giver peak MB' 'taker peak MB'
report() { # NAME MS BYTES GIVER TAKER
    awk -v name="$1" -v ms="$2" -v bytes="$3" -v wire="$wire" -v g="$4" -v t="$5" \
        'BEGIN { printf "%-10s %9.2f %14d %8.0f%% %16d %16d\n", name, ms / 1000, bytes, 100 * bytes / wire, g, t }'
}

# -- Knot
run "$giver" "$work/kg.log" knotd -c "$work/knot-giver/knot.conf"
kg=$last
await 120 has "$giver" 10.99.0.1 last.big.example. TXT '"the last record"'
before=$(bytes)
began=$(now_ms)
run "$taker" "$work/kt.log" knotd -c "$work/knot-taker/knot.conf"
kt=$last
await 120 has "$taker" 10.99.0.2 last.big.example. TXT '"the last record"'
took=$(($(now_ms) - began))
sent=$(($(bytes) - before))
await 120 test -s "$work/knot-taker/big.zone"
report Knot "$took" "$sent" "$(peak_mb "$kg")" "$(peak_mb "$kt")"
stop "$kt"
stop "$kg"

# -- Grapevine
serve() { # NAMESPACE NAME ADDRESS FLAGS…
    run "$1" "$work/$2.log" "$bin" serve --config /dev/null --name "$2" --zones "$work/$2/zones" --data "$work/$2/data" \
        --control "$work/$2/control" --dns "$3:5353" --gossip "$3:7946" --insecure "${@:4}"
}
cp "$zone" "$work/giver/zones/big.example.zone"
serve "$giver" giver 10.99.0.1
gg=$last
await 300 has "$giver" 10.99.0.1 last.big.example. TXT '"the last record"'
# After that it writes its marker into the file. Then the sender is idle, like Knot's.
await 120 grep -q '^; grapevine:' "$work/giver/zones/big.example.zone"
before=$(bytes)
began=$(now_ms)
serve "$taker" taker 10.99.0.2 --join 10.99.0.1:7946
gt=$last
edits=0
editors=()
arrived() { [[ $(ask "$taker" 10.99.0.2 last.big.example. TXT) == '"the last record"' ]]; }
until arrived; do
    if (($(now_ms) - began > 300000)); then
        printf 'transfer: the zone did not arrive\n' >&2
        tail -5 "$work/giver.log" "$work/taker.log" >&2
        exit 1
    fi
    if (($(now_ms) - began > 500 * edits)); then
        edits=$((edits + 1))
        # In a second process, so that the receiver is queried as often as Knot's.
        "$bin" record add big.example "edit$edits" 60 A 192.0.2.9 --control "$work/giver/control" > /dev/null 2>> "$work/edits.log" &
        editors+=($!)
    fi
    sleep 0.02
done
took=$(($(now_ms) - began))
sent=$(($(bytes) - before))
for editor in "${editors[@]}"; do
    wait "$editor" || { printf 'transfer: an edit was refused: %s\n' "$(tail -1 "$work/edits.log")" >&2; exit 1; }
done
# shellcheck disable=SC2317,SC2329
all_edits() { has "$taker" 10.99.0.2 "edit$edits.big.example." A 192.0.2.9; }
await 30 all_edits
await 120 grep -qs '^; grapevine:' "$work/taker/zones/big.example.zone"
report Grapevine "$took" "$sent" "$(peak_mb "$gg")" "$(peak_mb "$gt")"
for ((edit = 1; edit <= edits; edit++)); do
    has "$taker" 10.99.0.2 "edit$edit.big.example." A 192.0.2.9 ||
        { printf 'transfer: edit %d is not on the taker\n' "$edit" >&2; exit 1; }
done
printf '%d edits made during the transfer, all on the taker\n' "$edits"
