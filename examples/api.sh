#!/usr/bin/env bash
# Does with curl what programs do with a node's HTTP interface, and prints every request and its answer.
#
#   examples/api.sh URL TOKEN [ZONE]
#
# It creates ZONE (try.example), edits it, takes the edit back and deletes the zone. It fails if a request does.
# `grapevine token add try --scope edit:try.example` makes a token for it.
set -euo pipefail

if (($# < 2)); then
    sed -n 's/^# \{0,1\}//; 2,/^set /{/^set /d;p;}' "$0" >&2
    exit 2
fi
url=${1%/} token=$2 zone=${3:-try.example}

# Prints a request as a person would type it, and sends it.
request() {
    local title=$1 path=$2
    shift 2
    printf '\n# %s\n$ curl -s -H "Authorization: Bearer %s" %s%s' "$title" "\$TOKEN" "$url" "$path"
    (($# == 0)) || printf " %s '%s'" "$@"
    printf '\n'
    curl --silent --show-error --fail-with-body --max-time 30 -H "Authorization: Bearer $token" "$@" "$url$path"
    printf '\n'
}

request 'Whether the node should get queries' /readyz
request 'Create a zone, or deploy a changed one. The text is that of its file.' "/v1/zones/$zone/declare" \
    -d '{"content": "@ 3600 SOA ns1 hostmaster 1 1h 15m 30d 5m\n@ NS ns1\nns1 A 192.0.2.1\n", "wait": "all"}'
request 'Replace the addresses of a name, and wait until every live node serves them' "/v1/zones/$zone/records" \
    -d '{"verb": "replace", "lines": "www 300 A 192.0.2.7", "wait": "all", "request": "deployment-4711"}'
request 'The last change, and who made it' "/v1/zones/$zone/log?limit=1"
request 'The answers of all nodes to one question' "/v1/ask/www.$zone?type=A"
serial=$(curl -sf -H "Authorization: Bearer $token" "$url/v1/zones/$zone/log?limit=1" | sed 's/.*"serial":\([0-9]*\).*/\1/')
request 'Take that change back' "/v1/zones/$zone/undo?serial=$serial" -X POST
request 'Delete the zone on every node' "/v1/zones/$zone/delete" -X POST
