# SPDX-License-Identifier: Apache-2.0
"""Runs a command as on Linux 3.10 for x86-64: newer system calls and socket options do not exist, and the version is
old.

Usage: old_kernel.py COMMAND...    (as root)
"""
import ctypes
import errno
import os
import socket
import struct
import sys

LAST_CALL = 313  # finit_module
MEMFD_CREATE = 319  # CentOS 7 has it
SETSOCKOPT, GETSOCKOPT, FCNTL = 54, 55, 72
LAST_FCNTL = 1032  # F_GETPIPE_SZ
# SO_BPF_EXTENSIONS of CentOS 7.9, and TCP_TIMESTAMP of Linux 3.10.
LAST_OPTIONS = {socket.SOL_SOCKET: 48, socket.IPPROTO_TCP: 24}
CALL, LEVEL, COMMAND, OPTION = 0, 24, 24, 32  # places in struct seccomp_data
LOAD, JUMP_IF_EQUAL, JUMP_IF_ABOVE, RETURN = 0x20, 0x15, 0x25, 0x06
ALLOW, FAIL_WITH = 0x7fff0000, 0x00050000
PR_SET_SECCOMP, SECCOMP_MODE_FILTER, UNAME26 = 22, 2, 0x0020000


def become_old() -> None:
    """From now on, for this process and its children."""
    rules = [(LOAD, 0, 0, CALL), (JUMP_IF_EQUAL, 0, 1, MEMFD_CREATE), (RETURN, 0, 0, ALLOW),
             (JUMP_IF_ABOVE, 0, 1, LAST_CALL), (RETURN, 0, 0, FAIL_WITH | errno.ENOSYS)]
    for call in (SETSOCKOPT, GETSOCKOPT):
        for level, last in LAST_OPTIONS.items():
            rules += [(LOAD, 0, 0, CALL), (JUMP_IF_EQUAL, 0, 5, call),
                      (LOAD, 0, 0, LEVEL), (JUMP_IF_EQUAL, 0, 3, level),
                      (LOAD, 0, 0, OPTION), (JUMP_IF_ABOVE, 0, 1, last), (RETURN, 0, 0, FAIL_WITH | errno.ENOPROTOOPT)]
    rules += [(LOAD, 0, 0, CALL), (JUMP_IF_EQUAL, 0, 3, FCNTL), (LOAD, 0, 0, COMMAND),
              (JUMP_IF_ABOVE, 0, 1, LAST_FCNTL), (RETURN, 0, 0, FAIL_WITH | errno.EINVAL), (RETURN, 0, 0, ALLOW)]
    code = ctypes.create_string_buffer(b"".join(struct.pack("HBBI", *rule) for rule in rules))
    program = struct.pack("HP", len(rules), ctypes.addressof(code))
    libc = ctypes.CDLL(None, use_errno=True)
    if libc.personality(UNAME26) == -1 or libc.prctl(PR_SET_SECCOMP, SECCOMP_MODE_FILTER, program) != 0:
        sys.exit(f"error: no old kernel can be imitated here: {os.strerror(ctypes.get_errno())}")


if __name__ == "__main__":
    become_old()
    os.execvp(sys.argv[1], sys.argv[1:])
