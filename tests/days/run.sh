#!/bin/sh
# SPDX-License-Identifier: Apache-2.0
# `run.sh [DAY...]` lives through these bad days, with the programs in KEMBAR_BIN. See --help and README.md.
set -eu
tests=$(cd "$(dirname "$0")/.." && pwd)
PYTHONPATH=$tests/harness:$tests/office exec python3 -B "$tests/days/live.py" "$@"
