#!/usr/bin/env bash
# Runs random sequences of commands against real nodes, checks the laws in tests/processes/control_model, and shrinks a failure.
#
#   tests/processes/control_model/run.sh [SEQUENCES [FIRST_SEED]]    100 sequences from seed 1; each takes a few seconds
set -euo pipefail
cd "$(dirname "$0")/../../.."

GRAPEVINE_MODEL_SEQUENCES=${1:-100} GRAPEVINE_MODEL_SEED=${2:-1} GRAPEVINE_MODEL_SHRINKS=60 \
    exec cargo test --locked --test processes -- control_model::laws::random_sequences control_model::observations
