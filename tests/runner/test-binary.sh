#!/usr/bin/env bash
# The target runner of cargo and nextest: runs a test binary in isolation, and copies its output to a file in GRAPEVINE_TEST_OUTPUT.
#
# steps.sh counts the results there. An exit code does not show that a binary has exited before its last test.
set -euo pipefail

[[ " $* " != *' --list '* ]] || exec "$@"
# Nextest starts the binary once for each test, and cargo once for all.
TIMEFORMAT="%U %S %R ${NEXTEST_TEST_NAME:-${1##*/}}"
{ time ${GRAPEVINE_ISOLATED:+"$GRAPEVINE_ISOLATED"} "$@" 2>&3 3>&- | tee -a "$GRAPEVINE_TEST_OUTPUT/$$"; } 3>&2 2>>"$GRAPEVINE_TEST_TIMES"
