#!/usr/bin/env bash
# Runs the commands in README.md and docs/ as they are printed, page by page, against a node with the zones of this
# repository. It fails if a command fails that does not on the page, or if an edit or a refusal prints something else.
#
#   tests/documentation/documented.sh [PAGE...]
#
# GRAPEVINE_BIN selects the program (target/release/grapevine), and DOCUMENTED_PORT the first of seven ports (5800).
# Addresses for documentation (RFC 5737) stand for nodes on loopback here. The examples that need several nodes are passed
# to tests/documentation/tutorials.sh, which needs root; DOCUMENTED_TUTORIALS=no skips them.
set -euo pipefail
# The addresses of the examples can be real ones in this machine's network.
[[ -n ${DOCUMENTED_ISOLATED:-} ]] || DOCUMENTED_ISOLATED=1 exec "$(dirname "$0")/../runner/isolated.sh" "$0" "$@"
cd "$(dirname "$0")/../.."
bin=$(realpath "${GRAPEVINE_BIN:-target/release/grapevine}") port=${DOCUMENTED_PORT:-5800} root=$PWD
(($#)) || set -- README.md docs/*/*.md

# These commands need root, other programs or other machines. Their own tests and scripts run them.
elsewhere='^(sudo|grapevine service|docker|kubectl|cargo|scripts/|target/package/|lego|nsupdate|named-checkconf|mkdir packaging/|dig .*(iana|5303))'

scratch=$(mktemp -d)
nodes=()
stop() {
    ((${#nodes[@]} == 0)) || kill "${nodes[@]}" 2>/dev/null || true
    wait
    nodes=()
}
trap 'stop; rm -rf "$scratch"' EXIT
trap 'exit 130' INT TERM
unset "${!GRAPEVINE_@}"
export NO_COLOR=1

# Starts a node in a directory with a zones/ of its own. $2 is the first of its three ports.
start() {
    mkdir -p "$1/zones"
    (cd "$1" && exec "$bin" serve --name ns1 --cluster "c$2" --dns "127.0.0.1:$2" --gossip "127.0.0.1:$(($2 + 1))" \
        --http "127.0.0.1:$(($2 + 2))" --key-file "$scratch/key" --workers 1 \
        --upstream "127.0.0.1:$((port + 6))") >"$1.log" 2>&1 &
    nodes+=($!)
    for _ in {1..300}; do
        if curl -sf "http://127.0.0.1:$(($2 + 2))/readyz" >/dev/null; then return; fi
        kill -0 $! 2>/dev/null || break
        sleep 0.1
    done
    cat "$1.log" >&2
    exit 1
}

# A command of a page for this machine, which has only loopback addresses and reaches no upstream.
here() {
    sed -E -e 's|^target/release/||; s/^grapevine serve/grapevine local-config show/' \
        -e "s|@(127\.0\.0\.1 -p 5300\|192\.0\.2\.1 )|@127.0.0.1 -p $port |; s|@192\.0\.2\.53|@127.0.0.1 -p $((port + 3))|" \
        -e "s|(zone mirror .*\|--from )192\.0\.2\.53|\1127.0.0.1:$((port + 3))|" \
        -e "s#https?://(192\.0\.2\.1|dns\.example\.net):8053#http://127.0.0.1:$((port + 2))#g" \
        -e 's/zone publish .*--notify.*/& --at 192.0.2.1:53/; s/settings set resolver\.upstreams root$/& --yes/' \
        -e "s#https://example\.net/hosts\.txt#hosts.txt#; s#/(var|etc)/#$work/\1/#g" <<<"$1"
}

# The lines that are the same in every cluster: changed records, and refusals.
lasting() {
    grep -E '^([-+] [^ ]+ ([0-9]+ )?IN |grapevine: )' || true
}

fail() {
    printf '%s:%s: %s\n%s\n\n' "$page" "$number" "$command" "$1" >&2
    failed=1
}

# Runs the command in $command, and compares its output with the lines in $printed.
check() {
    if [[ ! $command || $command =~ $elsewhere ]]; then return 0; fi
    local code=0 said
    command=$(here "$command")
    if [[ $command == dig* && $command != *"127.0.0.1 -p $port"* && $command != *"127.0.0.1 -p $((port + 3))"* ]]; then
        fail 'asks a server that is not of this script'
        return 0
    fi
    # What a person did a minute ago may still be under way here, such as the transfer of a zone.
    for _ in {1..20}; do
        code=0
        said=$(cd "$work" && PATH=$scratch/bin:$PATH bash -c "$exports$command" 2>&1 </dev/null) || code=$?
        if ((code == 0)) || [[ $printed == *grapevine:* ]]; then break; fi
        sleep 0.25
    done
    if [[ $command == export* ]]; then exports+="$command; "; fi
    if ((code)) && [[ $printed != *grapevine:* ]] || [[ $said == *'{"error":'* ]]; then
        fail "ends with $code: $said"
    elif [[ $printed && $(lasting <<<"$said") != "$(lasting <<<"$printed")" ]]; then
        fail "prints something else: $said"
    fi
    count=$((count + 1))
}

mkdir "$scratch/bin"
ln -s "$bin" "$scratch/bin/grapevine"
"$bin" key generate "$scratch/key" >/dev/null
failed=0 count=0 tutorials=()
for page; do
    grep -q '^```console' "$page" || continue
    if grep -Eq '^([a-z0-9]+\$ |\$ scripts/cluster )' "$page"; then
        tutorials+=("$page")
        continue
    fi
    # The commands run beside the node, in a directory with the same zone files.
    work=$scratch/${page##*/} node=$scratch/${page##*/}/node
    mkdir -p "$node" "$work"/{etc/ci,var/backups,var/lib}
    cp -r zones "$work/"
    if [[ $page == */migrating-zones.md || $page == */secondary-zones.md ]]; then
        # The zones are still at another server.
        mkdir "$work/old"
        cp -r zones "$work/old/"
        start "$work/old" $((port + 3))
        printf 'zone "2.0.192.in-addr.arpa" { type primary; file "2.0.192.in-addr.arpa.zone"; };\n' >"$work/named.txt"
    else
        cp -r zones "$node/"
    fi
    if [[ $page == */installation.md ]]; then
        # A checkout, where a running node must leave no changes.
        cp grapevine.toml .gitignore "$node/"
        git -C "$node" init -q
        git -C "$node" add -A
        git -C "$node" -c user.name=test -c user.email=test@localhost commit -qm zones
    fi
    start "$node" "$port"
    ln -s node/data "$work/data"
    "$bin" token add documentation --scope admin --control "$node/data" >"$work/etc/ci/dns-token"
    printf 'dns: {}\nuser_rules: ["||ads.example.net^"]\nschema_version: 29\n' >"$work/AdGuardHome.yaml"
    printf '0.0.0.0 ads.example.net\n' >"$work/hosts.txt"
    for tag in 12345 54321; do
        key=$work/K2.0.192.in-addr.arpa.+013+$tag
        printf 'Algorithm: 13\nPrivateKey: %s\n' "$(printf '%032d' "$tag" | base64)" >"$key.private"
        # Their public records say which one the parent zone names.
        printf '2.0.192.in-addr.arpa. IN DNSKEY %d 3 13 AQ==\n' "$((tag > 20000 ? 256 : 257))" >"$key.key"
    done
    exports="TOKEN=$(<"$work/etc/ci/dns-token"); "
    command='' printed='' number=0 inside=false
    while IFS= read -r line; do
        number=$((number + 1))
        case $line in
            '```console') inside=true ;;
            '```') check; command='' printed='' inside=false ;;
            '$ '*) if $inside; then
                check
                command=${line#'$ '} printed=''
            fi ;;
            *) if $inside; then
                if [[ $command == *\\ ]]; then command+=$'\n'$line; else printed+=$line$'\n'; fi
            fi ;;
        esac
    done <"$root/$page"
    if [[ $page == */installation.md && $(git -C "$node" status --porcelain) ]]; then
        command='git status' fail "$(git -C "$node" status --short)"
    fi
    stop
done
printf '%s commands ran\n' "$count"
if ((${#tutorials[@]})); then
    if [[ ${DOCUMENTED_TUTORIALS:-} == no || $(id -u) -ne 0 ]]; then
        printf 'skipped; run tests/documentation/tutorials.sh as root: %s\n' "${tutorials[*]}"
    else
        GRAPEVINE_BIN=$bin tests/documentation/tutorials.sh "${tutorials[@]}" || failed=1
    fi
fi
exit "$failed"
