#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
# Tier: first
"""A program of the mirror's site is told its role, then that the primary site is lost, and then its new role."""
import os

from cluster import ClusterTest, main, wait_for


class HookTest(ClusterTest):
    def test_a_program_is_told_of_a_failover(self):
        told = self.path("told", "")
        program = self.path("hook", f'#!/bin/sh\necho "$@" >> {told}\n')
        os.chmod(program, 0o700)
        cluster = self.make_cluster("tebo", "jambi")
        cluster["jambi"].write_config([("tebo", cluster["tebo"].address)], limits=f'[[hook]]\nprogram = "{program}"\n')
        cluster.start()
        cluster.create_log("tebo")

        def wait_told(change):
            def lines():
                with open(told, encoding="utf-8") as file:
                    return file.read().splitlines()
            wait_for(f"the program to be told {change}", lambda: change in lines())

        wait_told("role tebo mirror")
        cluster["tebo"].kill9()
        wait_told("alarm tebo no-primary critical")
        cluster.failover("jambi", "tebo")
        wait_told("role tebo primary")
        wait_told("alarm tebo no-primary ok")


if __name__ == "__main__":
    main()
