#!/usr/bin/env bash
# Goes from the package to a cluster on three real Debian systems, loses one of them, and cleans up. Prints the time of each step.
# The first commands are taken verbatim from the manual.
#
#   packaging/rehearsal.sh [PACKAGE]     the package of scripts/package, if no other is given
#
# It must run as root. The systems run their own systemd in containers, in network namespaces of their own. They are in
# target/rehearsal, and are deleted at the end.
set -euo pipefail
cd "$(dirname "$0")/.."

package=${1:-target/package/grapevine_$(sed -n 's/^version = "\(.*\)"/\1/p' Cargo.toml | head -n 1)_$(dpkg --print-architecture).deb}
if [[ $(id -u) -ne 0 ]]; then printf 'rehearsal: it needs root for its containers\n' >&2 && exit 1; fi
if [[ ! -e $package ]]; then printf 'rehearsal: %s is missing; scripts/package builds it\n' "$package" >&2 && exit 1; fi
scripts/setup rehearsal

root=$PWD/target/rehearsal
# As in the documentation.
network=192.0.2
declare -A container=()

finish() {
    local code=$? i
    for i in "${!container[@]}"; do stop "$i"; done
    for i in hub 1 2 3; do ip netns del "gv-$i" 2>/dev/null || true; done
    rm -rf "$root"/ns?
    exit "$code"
}
trap finish EXIT

stop() {
    kill -KILL "$(pgrep -P "${container[$1]}")" 2>/dev/null || true
    wait "${container[$1]}" 2>/dev/null || true
    unset "container[$1]"
}

# Runs a command on machine I.
on() {
    local init
    init=$(pgrep -P "${container[$1]}")
    nsenter -t "$init" -m -u -i -n -p -C -r -w env -i PATH=/usr/sbin:/usr/bin:/sbin:/bin HOME=/root TERM=dumb "${@:2}"
}

# Prints a command and its output.
show() {
    printf 'ns%s$ %s\n' "$1" "${*:2}"
    on "$@"
}

# The commands in the section $2 of the guide $1, one per line.
documented() {
    awk -v title="## $2" '/^## / { inside = $0 == title } inside && sub(/^\$ /, "")' "docs/guides/$1.md"
}

# Types commands of the documentation on machine I. They name a package and an invitation of their own.
typed() {
    local command
    while read -r command; do
        command=${command/grapevine_*.deb/grapevine.deb}
        command=${command/--token */--token $token}
        printf 'ns%s$ %s\n' "$1" "$command"
        on "$1" bash -c "$command" </dev/null
    done
}

# Repeats a command on machine I until its output has a text, for at most 60 seconds.
until_says() {
    local text=$1 end=$((SECONDS + 60))
    until on "${@:2}" 2>&1 | grep -q -- "$text"; do
        if ((SECONDS > end)); then
            printf 'rehearsal: no "%s" in the output of: %s\n' "$text" "${*:3}" >&2
            on "${@:2}" >&2 || true
            exit 1
        fi
        sleep 0.1
    done
}

began=0
step() {
    if ((began)); then printf '[%d.%d s]\n' $((($(date +%s%N) - began) / 1000000000)) $((($(date +%s%N) - began) / 100000000 % 10)); fi
    began=$(date +%s%N)
    [[ -z ${1:-} ]] || printf '\n== %s\n' "$1"
}

if [[ ! -e $root/debian/etc/debian_version ]]; then
    printf 'Making a Debian system, once.\n'
    mkdir -p "$root"
    debootstrap --variant=minbase --include=systemd,systemd-sysv,dbus,sudo,curl,bind9-dnsutils,procps,ca-certificates,libunbound8 \
        bookworm "$root/debian" >"$root/log" || { tail "$root/log" >&2 && exit 1; }
fi

ip netns add gv-hub
ip -n gv-hub link add bridge type bridge
ip -n gv-hub link set bridge up
for i in 1 2 3; do
    cp -a "$root/debian" "$root/ns$i"
    printf 'ns%s\n' "$i" >"$root/ns$i/etc/hostname"
    printf '127.0.0.1 localhost ns%s\n' "$i" >"$root/ns$i/etc/hosts"
    install -D -m 644 "$package" "$root/ns$i/target/package/grapevine.deb"
    ip netns add "gv-$i"
    ip -n gv-hub link add "port$i" type veth peer name eth0 netns "gv-$i"
    ip -n gv-hub link set "port$i" master bridge up
    ip -n "gv-$i" addr add "$network.$i/24" dev eth0
    ip -n "gv-$i" link set eth0 up
    ip -n "gv-$i" link set lo up
    systemd-nspawn --quiet --directory="$root/ns$i" --machine="ns$i" --register=no --keep-unit --capability=CAP_NET_ADMIN \
        --network-namespace-path="/run/netns/gv-$i" --boot --console=pipe </dev/null >"$root/ns$i.log" 2>&1 &
    container[$i]=$!
done
for i in 1 2 3; do
    end=$((SECONDS + 60))
    until on "$i" systemctl is-system-running 2>/dev/null | grep -Eq 'running|degraded'; do
        if ((SECONDS > end)); then tail "$root/ns$i.log" >&2 && exit 1; fi
        sleep 0.2
    done
done

step 'Install the package on three machines'
token=''
for i in 1 2 3; do documented installation 'Debian package' | grep 'apt install' | typed "$i" >"$root/apt.log" 2>&1; done

step 'The first node, with an address for all clients'
documented virtual-ip 'A new cluster with a virtual IP' | typed 1
show 1 grapevine settings set resolver.upstreams root
show 1 grapevine settings set resolver.allow "$network.0/24" --yes
# With a page for browsers. The others get one too.
on 1 sed -i 's/^# \(\[http\]\|listen = .*:8053.*\)/\1/' /etc/grapevine/grapevine.toml
on 1 systemctl restart grapevine

step 'The others'
token=$(on 1 grapevine invite)
for i in 2 3; do documented nodes 'Adding a node' | typed "$i"; done
until_says '^3 of 3 nodes\|no zones yet$' 1 grapevine status

step 'A zone, made on the second, and edited on the third'
show 2 grapevine zone add corp.example
until_says corp.example 3 grapevine zone list
show 3 grapevine record add corp.example www A 192.0.2.7 --wait all
show 1 dig +short "@$network.1" www.corp.example
until_says "^$network.53 .*ns1 .* ns[23]$" 1 grapevine service list
show 1 grapevine service list

step 'The machine with the address loses its power. Which one is it?'
stop 1
until_says 'ns1 has been down' 3 grapevine status
show 3 grapevine status
printf 'the page: %s\n' "$(on 2 curl -s "http://$network.2:8053/v1/summary" | sed 's/.*"summary":"\([^"]*\)".*/\1/')"
printf 'metrics:  %s\n' "$(on 2 curl -s "http://$network.2:8053/metrics" | grep '^grapevine_member_up.* 0')"
printf 'the log:  %s\n' "$(on 2 journalctl --quiet --output cat --unit grapevine --grep 'ns1.*down' | tail -n 1)"
show 3 dig +short "@$network.53" www.corp.example
show 3 grapevine member remove ns1

step 'Remove the package'
on 3 apt-get purge -y grapevine >"$root/dpkg.log" 2>&1
if on 3 ls /etc/grapevine /var/lib/grapevine 2>/dev/null; then printf 'rehearsal: files were left\n' >&2 && exit 1; fi
until_says 'ns3 was stopped' 2 grapevine status
show 2 grapevine member remove ns3
until_says '^1 node serves' 2 grapevine status
show 2 grapevine status
step
