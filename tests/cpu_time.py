#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
"""Runs a test, prints the CPU time of all its processes, and exits as the test did. tests/tally.py reads that line.

Usage: cpu_time.py PROGRAM [ARGUMENT...]
"""
import ctypes
import os
import resource
import signal
import subprocess
import sys

PR_SET_CHILD_SUBREAPER = 36


def main() -> int:
    # Tests kill servers. Their orphans then become children of this process, so that their time counts too.
    ctypes.CDLL(None).prctl(PR_SET_CHILD_SUBREAPER, 1)
    try:
        test = subprocess.Popen(sys.argv[1:])
    except OSError as error:
        sys.exit(f"error: {error}")
    signal.signal(signal.SIGINT, signal.SIG_IGN)  # Ctrl-C also reaches the test, which cleans up first
    while (ended := os.wait())[0] != test.pid:
        pass
    code = test.returncode = os.waitstatus_to_exitcode(ended[1])
    if code < 0:
        print(f"\nkilled by signal {-code}: {signal.strsignal(-code)}")
    elif code > 0:
        print(f"\nexited with {code}")
    used = resource.getrusage(resource.RUSAGE_CHILDREN)
    print(f"\nCPU time: {used.ru_utime + used.ru_stime:.1f} s")
    return code if code >= 0 else 128 - code


if __name__ == "__main__":
    sys.exit(main())
