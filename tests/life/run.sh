#!/bin/sh
# SPDX-License-Identifier: Apache-2.0
# The seeded test of an office's life: `run.sh --seeds N --base B` runs N lives with the programs in KEMBAR_BIN.
# See README.md, or `run.sh --help`.
set -eu
tests=$(cd "$(dirname "$0")/.." && pwd)
PYTHONPATH=$tests/harness:$tests/office exec python3 -B "$tests/life/search.py" "$@"
