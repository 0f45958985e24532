#!/bin/sh
# SPDX-License-Identifier: Apache-2.0
# `run.sh [DAY...]` lives through these bad days, or all, with the programs in KEMBAR_BIN. See README.md.
set -eu
tests=$(cd "$(dirname "$0")/.." && pwd)
PYTHONPATH=$tests/harness:$tests/office exec python3 -B "$tests/days/live.py" "$@"
