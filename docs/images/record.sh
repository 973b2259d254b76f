#!/usr/bin/env bash
# Records a terminal beside three nodes with one address.
#
#   docs/images/record.sh         in one network; writes docs/images/recording.svg
#   docs/images/record.sh sites   at three sites, whose routers have BIRD; writes docs/images/sites.svg
#
# Needs root: each node is a machine of its own, in a network namespace. GRAPEVINE_BIN selects another program. On a system with
# apt, asciinema and BIRD are installed. npm gets svg-term-cli.
set -euo pipefail
cd "$(dirname "$0")/../.."
export PATH="$PATH:/usr/sbin:/sbin"

if [[ ${1:-} == --scene ]]; then
    # What the recorded terminal runs. A person can read along.
    show() {
        printf '\e[1;32m$\e[0m '
        for ((i = 0; i < ${#1}; i++)); do
            printf '%s' "${1:i:1}"
            sleep 0.03
        done
        sleep 0.4
        printf '\n'
        eval "$1"
        sleep "${2:-1.6}"
    }
    cd "$CLUSTER_DIR"
    if [[ ${2:-} == sites ]]; then
        show 'grapevine service list' 4
        show 'dig +short @192.0.2.53 www.corp.example'
        show "kill -9 \$(cat ns1/pid)  # the node of this site" 0.5
        show 'dig +short @192.0.2.53 www.corp.example'
        show 'grapevine service list' 5
        printf '\e[1;32m$\e[0m '
        exit
    fi
    show 'grapevine status'
    show "echo 'new.corp.example. 60 IN A 192.0.2.44' >> ns1/zones/corp.example.zone" 0.8
    show 'dig +short @192.0.2.53 new.corp.example'
    show 'grapevine service list' 3
    holder=$(grapevine service list | awk 'NR == 2 { print $2 }')
    show "kill -9 \$(cat $holder/pid)" 0.5
    show 'dig +short @192.0.2.53 new.corp.example'
    show 'grapevine service list' 4
    printf '\e[1;32m$\e[0m '
    exit
fi

for tool in asciinema:asciinema bird:bird2; do
    command -v "${tool%:*}" >/dev/null || apt-get install -y -q "${tool#*:}" >/dev/null
done
tools=$PWD/target/npm
[[ -x $tools/node_modules/.bin/svg-term ]] || npm install --no-fund --no-audit --prefix "$tools" svg-term-cli@2 >/dev/null
[[ -n ${GRAPEVINE_BIN:-} ]] || cargo build --release --locked --quiet
bin=$(realpath "${GRAPEVINE_BIN:-target/release/grapevine}")

scratch=$(mktemp -d)
export CLUSTER_DIR=$scratch/cluster network=recording$$
machines=(ns1 ns2 ns3 client)
[[ ${1:-} != sites ]] || machines+=(r1 r2 r3)
cleanup() {
    for pid in "$CLUSTER_DIR"/ns?/pid "$scratch"/r?.pid; do
        [[ ! -e $pid ]] || kill "$(cat "$pid")" 2>/dev/null || true
    done
    wait
    for machine in "${machines[@]}" bridge; do
        ip netns delete "$network-$machine" 2>/dev/null || true
    done
    rm -rf "$scratch"
}
trap cleanup EXIT
trap 'exit 130' INT TERM

ip netns add "$network-bridge"
ip -n "$network-bridge" link add switch up type bridge
for machine in "${machines[@]}"; do
    ip netns add "$network-$machine"
    ip -n "$network-$machine" link set lo up
done

# plug MACHINE DEVICE ADDRESS [OTHER DEVICE ADDRESS]: connects a machine to another one, or to the switch.
plug() {
    local other=${4:-bridge} port=${5:-to-$1}
    ip -n "$network-$1" link add "$2" type veth peer name "$port" netns "$network-$other"
    ip -n "$network-$1" address add "$3" dev "$2"
    ip -n "$network-$1" link set "$2" up
    if [[ $other == bridge ]]; then
        ip -n "$network-bridge" link set "$port" master switch up
    else
        ip -n "$network-$other" address add "$6" dev "$port"
        ip -n "$network-$other" link set "$port" up
    fi
}

# The router of a site: it knows the others, and learns the address from its node.
start_router() {
    local site=$1 other
    {
        printf 'router id 10.9.0.%s;\nprotocol device { scan time 1; }\nprotocol bfd { }\n' "$site"
        printf 'protocol kernel { ipv4 { export where source = RTS_BGP; import none; }; }\n'
        printf 'protocol bgp node { local 10.0.%s.2 as 6500%s; neighbor 10.0.%s.1 as 65010; bfd on;\n' "$site" "$site" "$site"
        printf ' connect delay time 1; error wait time 1, 3; ipv4 { import all; export none; }; }\n'
        for other in 1 2 3; do
            ((other != site)) || continue
            printf 'protocol bgp site%s { local 10.9.0.%s as 6500%s; neighbor 10.9.0.%s as 6500%s; connect delay time 1;\n' \
                "$other" "$site" "$site" "$other" "$other"
            printf ' ipv4 { import all; export where source = RTS_BGP; next hop self; }; }\n'
            ip -n "$network-r$site" route add "10.0.$other.0/24" via "10.9.0.$other"
            ((other != 1)) || ip -n "$network-r$site" route add 10.1.0.0/24 via 10.9.0.1
        done
    } >"$scratch/r$site.conf"
    ip netns exec "$network-r$site" sysctl -qw net.ipv4.ip_forward=1
    ip netns exec "$network-r$site" bird -f -c "$scratch/r$site.conf" -s "$scratch/r$site.ctl" >"$scratch/r$site.log" 2>&1 &
    echo $! >"$scratch/r$site.pid"
}

if [[ ${1:-} == sites ]]; then
    for site in 1 2 3; do
        plug "ns$site" eth0 "10.0.$site.1/24" "r$site" site "10.0.$site.2/24"
        ip -n "$network-ns$site" route add default via "10.0.$site.2"
        plug "r$site" far "10.9.0.$site/24"
    done
    plug client eth0 10.1.0.9/24 r1 desks 10.1.0.1/24
    ip -n "$network-client" route add default via 10.1.0.1
    for site in 1 2 3; do start_router "$site"; done
    address_of() { echo "10.0.$1.1"; }
else
    for number in "${!machines[@]}"; do plug "${machines[number]}" eth0 "192.0.2.$((number + 1))/24"; done
    address_of() { echo "192.0.2.$1"; }
fi

mkdir -p "$CLUSTER_DIR"
"$bin" key generate "$scratch/key" >/dev/null
for number in 1 2 3; do
    mkdir -p "$CLUSTER_DIR/ns$number/zones"
    options=()
    if ((number == 1)); then
        cp zones/* "$CLUSTER_DIR/ns1/zones/"
    else
        options+=(--join "$(address_of 1):7946")
    fi
    if [[ ${1:-} == sites ]]; then
        printf '[bgp]\nas = 65010\nneighbours = ["10.0.%s.2 as 6500%s bfd"]\n' "$number" "$number" >"$CLUSTER_DIR/ns$number/grapevine.toml"
        options+=(--config grapevine.toml)
    fi
    (cd "$CLUSTER_DIR/ns$number" && exec ip netns exec "$network-ns$number" "$bin" serve --name "ns$number" --key-file "$scratch/key" \
        --gossip "$(address_of "$number"):7946" --dns "$(address_of "$number"):53" "${options[@]}") >"$scratch/ns$number.log" 2>&1 &
    echo $! >"$CLUSTER_DIR/ns$number/pid"
done
# The terminal speaks to a node that does not hold the address, and stays.
export GRAPEVINE_CONTROL=$CLUSTER_DIR/ns3/data/grapevine.sock
until "$bin" status 2>/dev/null | grep -q '^3 of 3 nodes'; do sleep 0.1; done
ip netns exec "$network-ns3" "$bin" service add 192.0.2.53 >/dev/null
if [[ ${1:-} == sites ]]; then
    until (($("$bin" service list | grep -c ' yes  *192.0.2.53') == 3)); do sleep 0.2; done
    name=sites rows=30
else
    until "$bin" service list | grep -q '^192.0.2.53 *ns'; do sleep 0.1; done
    if "$bin" service list | grep -q '^192.0.2.53 *ns3'; then
        export GRAPEVINE_CONTROL=$CLUSTER_DIR/ns2/data/grapevine.sock
    fi
    name=recording rows=24
fi
ln -s "$bin" "$scratch/grapevine"
PATH=$scratch:$PATH TERM=xterm-256color ip netns exec "$network-client" asciinema rec --quiet --overwrite --cols 80 --rows "$rows" \
    --command "$PWD/docs/images/record.sh --scene ${1:-}" "$scratch/cast"
"$tools/node_modules/.bin/svg-term" --in "$scratch/cast" --out "docs/images/$name.svg" --window --no-cursor
