# SPDX-License-Identifier: Apache-2.0
"""Runs a command as on Linux 3.10 for x86-64: newer system calls do not exist, and the version is old.

Usage: old_kernel.py COMMAND...    (as root)
"""
import ctypes
import errno
import os
import struct
import sys

LAST_CALL = 313  # finit_module
MEMFD_CREATE = 319  # CentOS 7 has it
LOAD, JUMP_IF_EQUAL, JUMP_IF_ABOVE, RETURN = 0x20, 0x15, 0x25, 0x06
ALLOW, FAIL_WITH = 0x7fff0000, 0x00050000
PR_SET_SECCOMP, SECCOMP_MODE_FILTER, UNAME26 = 22, 2, 0x0020000


def main() -> None:
    rules = [(LOAD, 0, 0, 0), (JUMP_IF_EQUAL, 2, 0, MEMFD_CREATE), (JUMP_IF_ABOVE, 0, 1, LAST_CALL),
             (RETURN, 0, 0, FAIL_WITH | errno.ENOSYS), (RETURN, 0, 0, ALLOW)]
    code = ctypes.create_string_buffer(b"".join(struct.pack("HBBI", *rule) for rule in rules))
    program = struct.pack("HP", len(rules), ctypes.addressof(code))
    libc = ctypes.CDLL(None, use_errno=True)
    if libc.personality(UNAME26) == -1 or libc.prctl(PR_SET_SECCOMP, SECCOMP_MODE_FILTER, program) != 0:
        sys.exit(f"error: no old kernel can be imitated here: {os.strerror(ctypes.get_errno())}")
    os.execvp(sys.argv[1], sys.argv[1:])


if __name__ == "__main__":
    main()
