#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
# Tier: long
# Subjects: office/takeover
"""An operator's slip destroys nothing: all rows of tests/harness/slips_table.py. It prints the table of outcomes.

`-k test_prove` chooses one row, and `-k test_prove_other` one case."""
import unittest

from cluster import main
from slips_case import SlipsCase
from slips_table import ROWS


class Slips(SlipsCase):
    pass


ORDER = Slips.add_cases(ROWS)

if __name__ == "__main__":
    unittest.defaultTestLoader.sortTestMethodsUsing = lambda one, other: ORDER.index(one) - ORDER.index(other)
    main()
