#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
# Tier: long
"""The programs live a whole life under strace, on a kernel that refuses what Linux 3.10 lacks (old_kernel.py).

Each system call, flag and socket option in the trace must be one that CentOS 7 has. That list is read from the headers
of its kernel 3.10.0-1160 and its C library. Anything else must be in FALLBACKS, and must have been refused each time.
So the life, which has passed, has tested the fallback.
"""
import glob
import os
import platform
import re
import socket
import unittest
from unittest import mock

import cluster
import old_kernel
import systems
from archive_case import Archive, WithBucket
from cluster import main, program, run, wait_for
from init_case import InitCase
from page_case import Visitor, add_page
from s3_servers import start_s3
from takeover_case import TakeoverCase
from waits import wait_recorded

PROGRAMS = ("kembard", "kembar-agent", "kembarctl", "kembar-notify")
CONNECTIONS = 2_200  # more than twice the limit of one address
# What a program does when the kernel refuses it.
FALLBACKS = {
    "clone3": "the C library uses clone",
    "close_range": "the C library closes the descriptors that /proc lists",
    "getrandom": "/dev/urandom is read",
    "rseq": "the C library does without it",
    "statx": "fstatat is used, which tells no time of birth",
    "F_0x40c": "it is F_SET_RW_HINT, and RocksDB gives the disk no hint",
    "TCP_INQ": "gRPC reads until the socket is empty",
    "SO_ZEROCOPY": "gRPC copies what it sends",
    "TCP_NOTSENT_LOWAT": "more bytes of an upload wait in the kernel",
}
# strace's own words, and a bit that statfs has set since Linux 2.6.36.
NOT_OF_THE_KERNEL = {"NULL", "RLIM64_INFINITY", "WIFEXITED", "WEXITSTATUS", "WIFSIGNALED", "WTERMSIG", "ST_VALID"}


def what_centos_7_has():
    include = systems.centos_7_headers()
    names = set(NOT_OF_THE_KERNEL)
    for path in glob.glob(f"{include}/**/*.h", recursive=True):
        with open(path, encoding="latin-1") as header:
            text = re.sub(r"(?s)/\*.*?\*/", "", header.read())
        names.update(re.findall(r"(?m)^\s*(?:#\s*define\s+)?([A-Z][A-Z0-9_]+)\b", text))
        if path.endswith("/asm/unistd_64.h"):
            # The later calls came with updates that a server may lack.
            names.update(call for call, number in re.findall(r"__NR_(\w+) (\d+)", text)
                         if int(number) <= old_kernel.LAST_CALL or int(number) == old_kernel.MEMFD_CREATE)
    names.remove("TCP_NOTSENT_LOWAT")  # it came with Linux 3.12
    # strace writes the signals of a set without "SIG", and numbers those of real time.
    names.update(f"SIGRT_{number}" for number in range(33))
    return names | {name[3:] for name in names if name.startswith("SIG")}


def calls_in(lines):
    """Yields the names in each call of a trace, whether the call was refused, and its line."""
    for line in lines:
        # A value for which strace has no name is written as "0x40c /* F_??? */".
        plain = re.sub(r"(\w+) /\* (\w+)\?\?\? \*/", r"\2\1", re.sub(r'"(\\.|[^"\\])*"', "", line))
        call = re.match(r"(\w+)\((.*)\) += (.*)", plain)
        # By this call libcap asks which capabilities the kernel has.
        if call and not line.startswith("prctl(PR_CAPBSET_READ"):
            names = re.findall(r"\b[A-Z][A-Z0-9_]+(?:x[0-9a-f]+)?\b", call[2])
            yield [call[1], *names], call[3].startswith("-1 "), line


def breaches(lines, known):
    """One example for each name that CentOS 7 lacks, and for which no fallback was tested."""
    found = {}
    for names, refused, line in calls_in(lines):
        # The flags of a call that does not exist mean nothing.
        for name in names if names[0] in known else names[:1]:
            if name not in known and not (refused and name in FALLBACKS):
                found.setdefault(name, line.strip()[:200])
    return found


class Traced:
    """While the test runs, each program of Kembar is traced. The programs that it starts are not."""

    def trace(self):
        if platform.machine() != "x86_64":
            self.skipTest("the old kernel is imitated for x86-64")
        self.known = what_centos_7_has()
        self.traces, folder = self.path("traces"), self.path("traced")
        os.mkdir(self.traces)
        os.mkdir(folder)
        for name in PROGRAMS:
            wrapper = self.path(f"traced/{name}", f"#!/bin/sh\nexec strace -D -ff -b execve -qq -s 0 -e signal=none"
                                f' -o {self.traces}/{name} {os.path.abspath(program(name))} "$@"\n')
            os.chmod(wrapper, 0o755)
        self.enterContext(mock.patch.object(cluster, "BIN", folder))
        old_kernel.become_old()

    def assert_centos_7_would_do(self, *programs):
        found, calls = {}, dict.fromkeys(programs, 0)
        for path in glob.glob(f"{self.traces}/*"):
            name = os.path.basename(path).split(".")[0]
            with open(path, encoding="latin-1") as trace:
                lines = trace.readlines()
            calls[name] += len(lines)
            found |= {unknown: f"{name}: {line}" for unknown, line in breaches(set(lines), self.known).items()}
        self.assertGreater(min(calls.values()), 100, calls)
        self.assertFalse(found, "".join(f"\n{name}: {line}" for name, line in sorted(found.items())))


class JudgeTest(unittest.TestCase):
    def test_what_is_newer_is_found(self):
        lines = ["getsockopt(7, SOL_SOCKET, SO_COOKIE, 0x7f, [8]) = -1 ENOPROTOOPT (Protocol not available)",
                 "madvise(0x7f, 4096, MADV_COLD) = 0", "openat2(3, \"\"..., {resolve=RESOLVE_BENEATH}, 24) = 4",
                 "statx(3, \"\", 0, STATX_ALL, {}) = 0", "setsockopt(3, SOL_TCP, 0x63 /* TCP_??? */, [1], 4) = 0",
                 "openat(AT_FDCWD, \"/SOME_FILE\", O_RDONLY|O_CLOEXEC) = 3"]
        self.assertEqual(sorted(breaches(lines, what_centos_7_has())),
                         ["MADV_COLD", "SO_COOKIE", "TCP_0x63", "openat2", "statx"])


class SetUpTest(Traced, InitCase):
    def test_two_sites_are_joined(self):
        self.trace()
        tebo, _ = self.pair()
        self.assertIn("passed", tebo.ctl("doctor", "--dir", tebo.folder).json())
        tebo.write("notify.toml", tebo.read("notify.draft.toml").split("[[mail]]")[0]
                   + f'[[webhook]]\nname = "page"\nurl = "http://localhost:{tebo.http_port}/nowhere"\n')
        told = run(program("kembar-notify"), "--config", os.path.join(tebo.folder, "notify.toml"), "--test")
        self.assertIn("HTTP status 4", told.err)
        self.assertEqual(run(program("kembard"), "--config", tebo.config_path, "--check").code, 0)
        self.assertIn("was", tebo.reload())
        self.assertEqual(tebo.terminate(), 0)
        self.assert_centos_7_would_do("kembard", "kembarctl", "kembar-notify")


class LifeTest(Traced, WithBucket, TakeoverCase):
    def start_cluster(self, *names, **options):
        self.s3 = start_s3(self)
        self.trace()
        return super().start_cluster(*names, usual_times=True, **options)

    def test_capture_connections_drill_archive_and_takeover(self):
        tebo, jambi, nodes = self.tebo, self.jambi, self.cluster
        self.store_bid(tebo)
        wait_recorded(tebo)
        self.assertEqual(run(program("kembar-agent"), "--config", tebo.agent.config_path, "--guard").code, 0)
        for _ in range(CONNECTIONS):
            with socket.create_connection(("127.0.0.1", nodes["tebo"].port)) as connection:
                connection.sendall(b"not TLS\r\n")
        wait_for("the node to serve this address", lambda: nodes.try_ctl("log", "list", node="tebo").code == 0)
        add_page(nodes["jambi"])
        self.assertEqual(Visitor(nodes["jambi"]).ask("/")[0], 200)
        nodes.ctl("verify")

        os.mkdir(self.path("scratch"))
        self.assertIn('"result":"passed"', nodes.try_ctl(
            "--output", "json", "drill", "run", "--at", "jambi", "--dir", self.path("scratch"), seconds=240).out)
        os.mkdir(self.path("disk"))
        on_disk = Archive(self.path("archive"), f'directory = "{self.path("disk")}"\n').make_key()
        for archive in (on_disk, self.new_archive()):
            archive.run(nodes)
            archive.type("verify", cluster=nodes)
            archive.type("restore", "--to", archive.folder + "-restored")

        sums = tebo.sums()
        self.lose(tebo)
        self.take_over(jambi, "--without", "tebo")
        self.assert_has(jambi, sums)
        nodes["tebo"].start()
        self.start_agent_of(jambi)
        nodes.wait_level()
        for daemon in (jambi.agent, *nodes):
            self.assertEqual(daemon.terminate(), 0)
        self.assert_centos_7_would_do("kembard", "kembarctl", "kembar-agent")


if __name__ == "__main__":
    main()
