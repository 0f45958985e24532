#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
# Tier: long
"""The steps of pg_propose_test.py with other applications, and with PostgreSQL 10."""
import proposal_schemas
from cluster import main
from proposal_case import ProposalCase
from pg_releases import fetch


class OtherApplicationsTest(ProposalCase):
    def test_the_chain_of_spse_on_postgresql_10(self):
        programs = fetch("10.6")
        if programs is None:
            self.skipTest("PostgreSQL 10.6 cannot be fetched")
        self.check_proposal(proposal_schemas.Spse, programs)

    def test_serial_keys_and_a_template(self):
        self.check_proposal(proposal_schemas.Portal)

    def test_names_that_say_nothing(self):
        self.check_proposal(proposal_schemas.Opaque)

    def test_envelopes_and_codes(self):
        self.check_proposal(proposal_schemas.Envelopes)

    def test_two_kinds_of_packages_without_a_table_of_files(self):
        self.check_proposal(proposal_schemas.TwoKinds)


if __name__ == "__main__":
    main()
