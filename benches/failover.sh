#!/usr/bin/env bash
# Compares health checks with those of gdnsd and of PowerDNS (ifurlup), at the same interval and against the same three web servers.
#
#   benches/failover.sh [--interval SECONDS] [--rounds N] [--nodes N]
#
# Five nodes serve a signed zone, with BIND as a secondary. The script kills a web server in each round, restarts all DNS servers
# while one is dead, and counts the probes with 5 nodes and with --nodes (50). delv validates the answers in each state.
# It needs root, and runs in a network namespace of its own. GRAPEVINE_BIN selects the program.
# Exit codes: 0 measured; 1 an answer did not validate, or a server did not do its part; 2 wrong usage.
set -euo pipefail
cd "$(dirname "$0")/.."
export PATH="$PATH:/usr/local/sbin:/usr/sbin:/sbin"

if [[ -z ${FAILOVER_NAMESPACE:-} ]]; then
    scripts/setup failover
    [[ -n ${GRAPEVINE_BIN:-} ]] || cargo build --release --locked
    FAILOVER_NAMESPACE=1 GRAPEVINE_BIN=$(realpath "${GRAPEVINE_BIN:-target/release/grapevine}") exec unshare -n "$0" "$@"
fi

interval=5 rounds=5 many=50
while (($#)); do
    case "$1 ${2:-}" in
        '--interval '[1-9]*) interval=$2 ;;
        '--rounds '[1-9]*) rounds=$2 ;;
        '--nodes '[1-9]*) many=$2 ;;
        *) sed -n '4s/^#  */usage: /p' "$0" >&2 && exit 2 ;;
    esac
    shift 2
done

work=$(mktemp -d)
declare -A pid
trap 'kill "${pid[@]}" 2>/dev/null || true; wait; rm -rf "$work"' EXIT
cd "$work"
ip link set lo up
for address in 192.0.2.8{1,2,3} 127.0.0.53; do ip address add "$address/32" dev lo; done

name=www.corp.example
declare -A ports=([grapevine]='5301 5302 5303 5304 5305' [bind]=5400 [gdnsd]=5401 [powerdns]=5402)
products=(grapevine bind gdnsd powerdns)

fail() {
    printf 'failover: %s\n' "$1" >&2
    exit 1
}
now_ms() { date +%s%3N; }
await() {
    local what=$1 end=$((SECONDS + 180))
    shift
    until "$@" >/dev/null 2>&1; do
        ((SECONDS < end)) || fail "timed out waiting for $what"
        sleep 0.2
    done
}
stop() {
    kill "-$1" "${pid[$2]}"
    wait "${pid[$2]}" 2>/dev/null || true
    unset "pid[$2]"
}
grapevine() { GRAPEVINE_CONTROL=$work/n1/data "$GRAPEVINE_BIN" "$@"; }

# The addresses in the answers of all servers of a product.
answers() {
    local port queries=()
    for port in ${ports[$1]}; do queries+=(@127.0.0.1 -p "$port" "$name"); done
    dig +short +norecurse +time=1 +tries=1 "${queries[@]}" | grep '^192' || true
}
answers_all() { [[ $(answers "$1" | wc -l) -eq $((3 * $(wc -w <<<"${ports[$1]}"))) ]]; }
omits() { [[ $(answers "$1") == *192* && $(answers "$1") != *"$2"* ]]; }
validates() { delv -a anchor +root=corp.example @127.0.0.1 -p "$1" "$name" 2>&1 | grep -q '^; fully validated'; }
validate_all() {
    local port
    for port in ${ports[grapevine]} ${ports[bind]}; do
        validates "$port" || fail "the answer on port $port does not validate"
        validated=$((validated + 1))
    done
}

start_web() {
    cat >"web$1.conf" <<END
daemon off; master_process off; pid $work/web$1.pid; events {}
http { log_format agent '\$http_user_agent'; access_log $work/probes agent; server { listen 192.0.2.$1:80; return 200; } }
END
    nginx -e "$work/web.log" -c "$work/web$1.conf" &
    pid[web$1]=$!
}
start_node() {
    local join=()
    (($1 == 1)) || join=(--join 127.0.0.1:7301)
    mkdir -p "n$1/zones"
    "$GRAPEVINE_BIN" serve --name "n$1" --zones "n$1/zones" --data "$work/n$1/data" --dns "127.0.0.1:$((5300 + $1))" \
        --gossip "127.0.0.1:$((7300 + $1))" --workers 1 "${join[@]}" >>"n$1/log" 2>&1 &
    pid[n$1]=$!
}
start_grapevine() { for node in 1 2 3 4 5; do start_node "$node"; done; }
start_gdnsd() {
    gdnsd -c "$work/gdnsd" start >>gdnsd.log 2>&1 &
    pid[gdnsd]=$!
}
start_powerdns() {
    pdns_server --no-config --socket-dir="$work" --local-address=127.0.0.1 --local-port=5402 --launch=bind \
        --bind-config="$work/powerdns.conf" --enable-lua-records=yes --lua-health-checks-interval="$interval" --cache-ttl=0 \
        --security-poll-suffix= --disable-syslog >>powerdns.log 2>&1 &
    pid[powerdns]=$!
}
has_members() { (($(grapevine member list | grep -c alive) >= $1)); }

head=$'$TTL 30\n@ SOA ns1 hostmaster 1 7200 900 1209600 30\n@ NS ns1\nns1 A 127.0.0.1'
mkdir -p n1/zones gdnsd/zones
printf '%s\nwww A 192.0.2.81\nwww A 192.0.2.82\nwww A 192.0.2.83\nwww CHECK http:/healthz interval=%s\n' "$head" "$interval" \
    >n1/zones/corp.example.zone
printf '%s\nwww 30 DYNA multifo!www\n' "$head" >gdnsd/zones/corp.example
cat >gdnsd/config <<END
options => { listen => 127.0.0.1:5401, run_dir => $work/gdnsd/run, state_dir => $work/gdnsd/state, udp_threads => 1, tcp_threads => 1 }
service_types => { web => { plugin => http_status, vhost => $name, url_path => /healthz, interval => $interval, up_thresh => 2, ok_thresh => 2, down_thresh => 2 } }
plugins => { multifo => { www => { service_types => web, a => 192.0.2.81, b => 192.0.2.82, c => 192.0.2.83 } } }
END
printf '%s\nwww LUA A "%s"\n' "$head" \
    "ifurlup('http://$name/healthz', {{'192.0.2.81', '192.0.2.82', '192.0.2.83'}}, {selector='all', backupSelector='all'})" >powerdns.zone
printf 'zone "corp.example" { type native; file "%s/powerdns.zone"; };\n' "$work" >powerdns.conf
cat >named.conf <<END
options { directory "$work"; pid-file none; session-keyfile none; listen-on port 5400 { 127.0.0.1; }; listen-on-v6 { none; };
    recursion no; dnssec-validation no; notify no; };
controls { };
zone "corp.example" { type secondary; primaries { 127.0.0.1 port 5301; }; };
END

for web in 81 82 83; do start_web "$web"; done
start_grapevine
start_gdnsd
start_powerdns
await 'five members' has_members 5
grapevine settings set dns.also-notify 127.0.0.1:5400 >/dev/null
await 'the signed zone' grapevine dnssec sign corp.example
dig +short @127.0.0.1 -p 5301 corp.example DNSKEY |
    awk '{ key = ""; for (i = 4; i <= NF; i++) key = key $i
        printf "trust-anchors { corp.example. static-key %s %s %s \"%s\"; };\n", $1, $2, $3, key }' >anchor
named -g -c named.conf >named.log 2>&1 &
pid[bind]=$!

declare -A times wrong seen rate
validated=0
for ((round = 0; round < rounds; round++)); do
    for product in "${products[@]}"; do await "all addresses from $product" answers_all "$product"; done
    validate_all
    # The rounds kill a server at evenly spread moments of the interval.
    sleep "$(awk "BEGIN { print $interval * (1 + $round / $rounds) }")"
    web=$((81 + round % 3))
    began=$(now_ms)
    stop KILL "web$web"
    waiting=("${products[@]}")
    while ((${#waiting[@]})); do
        for index in "${!waiting[@]}"; do
            omits "${waiting[index]}" "192.0.2.$web" || continue
            times[${waiting[index]}]+=" $(($(now_ms) - began))"
            unset "waiting[index]"
        done
        (($(now_ms) - began < 20000 * interval)) || fail "${waiting[*]} kept a dead address"
        sleep 0.05
    done
    validate_all
    ((round + 1 == rounds)) || start_web "$web"
done

for product in grapevine gdnsd powerdns; do
    if [[ $product == grapevine ]]; then for node in 1 2 3 4 5; do stop KILL "n$node"; done; else stop KILL "$product"; fi
    "start_$product"
    end=$((SECONDS + 3 * interval))
    while ((SECONDS < end)); do answers "$product"; done >restart
    wrong[$product]=$(grep -c "192.0.2.$web" restart || true)
    seen[$product]=$(grep -c "192.0.2.$((81 + (web - 80) % 3))" restart) || fail "$product did not answer after its restart"
done
validate_all
start_web "$web"

count_probes() {
    sleep $((2 * interval))
    answers powerdns >/dev/null
    : >probes
    sleep $((6 * interval))
    per_second() { awk -v agent="$1" -v seconds=$((6 * interval)) '$0 ~ agent { n++ } END { printf "%.2f", n / seconds }' probes; }
    rate[grapevine$1]=$(per_second Grapevine) rate[gdnsd$1]=$(per_second gdnsd) rate[powerdns$1]=$(per_second PowerDNS)
}
count_probes few
for ((node = 6; node <= many; node++)); do start_node "$node"; done
await "$many members" has_members "$many"
count_probes many

printf 'Interval %s s, %s rounds; %s; %s\n\n' "$interval" "$rounds" \
    "$(grep -om1 'gdnsd version [0-9.]*' gdnsd.log)" "$(grep -om1 'PowerDNS Authoritative Server [0-9.]*' powerdns.log)"
printf '| server | dead address gone, median | longest | wrong answers after a restart | probes/s |\n|---|---|---|---|---|\n'
declare -A label=([grapevine]='Grapevine, all 5 nodes' [bind]='its BIND secondary' [gdnsd]='gdnsd, 1 server' [powerdns]='PowerDNS, 1 server')
for product in "${products[@]}"; do
    # shellcheck disable=SC2086 # The times are words.
    spread=$(printf '%s\n' ${times[$product]} | sort -n | awk '{ t[NR] = $1 / 1000 } END { printf "%.1f s | %.1f s", t[int((NR + 1) / 2)], t[NR] }')
    printf '| %s | %s | %s | %s |\n' "${label[$product]}" "$spread" "${wrong[$product]:+${wrong[$product]} of ${seen[$product]}}" "${rate[${product}few]:-}"
done
printf '\nWith %s nodes: %s probes/s. All %s validated answers were secure.\n' "$many" "${rate[grapevinemany]}" "$validated"
