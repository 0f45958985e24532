#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
# Tier: first
"""A node runs where the processor names AVX2, but the system has not switched it on."""
from cluster import main
from processor_case import ProcessorCase


class ProcessorTest(ProcessorCase):
    def test_avx_is_switched_off(self):
        self.replicate_on("Haswell,-xsave")


if __name__ == "__main__":
    main()
