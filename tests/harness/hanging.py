#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
"""Runs a command on a server where one thing hangs, in namespaces of its own. It needs root.

    hanging.py folder PATH COMMAND...       a file server takes each request, and answers none
    hanging.py dns silent|dead COMMAND...   the DNS server drops or refuses each query; there is no other network
    hanging.py systemctl SCRIPT COMMAND...  systemd seems to run, and systemctl is this line of shell

The command's output is read to its end before the hang is over. Exit status 77: this cannot be set up here.
"""
import ctypes
import os
import socket
import struct
import subprocess
import sys
import tempfile
import threading

CANNOT = 77
NEW_MOUNTS, NEW_NETWORK, BIND, PRIVATE_TREE = 0x20000, 0x40000000, 0x1000, 0x44000
LIBC = ctypes.CDLL(None, use_errno=True)


def call(function, *arguments):
    if function(*(one.encode() if isinstance(one, str) else one for one in arguments)) != 0:
        raise OSError(ctypes.get_errno(), function.__name__)


def hang_folder(path, scratch):
    """Once FUSE has handed a request over, its caller sleeps uninterruptibly. Not even SIGKILL ends it."""
    if not os.path.exists(path):  # it is made only in this namespace
        parent, name = os.path.split(path)
        os.mkdir(f"{scratch}/{name}")
        os.chmod(scratch, 0o755)
        call(LIBC.mount, "overlay", parent, "overlay", 0, f"lowerdir={scratch}:{parent}")
    device = os.open("/dev/fuse", os.O_RDWR)
    call(LIBC.mount, "nas", path, "fuse", 0, f"fd={device},rootmode=40000,user_id=0,group_id=0,allow_other")
    request = os.read(device, 1 << 20)  # FUSE_INIT
    os.write(device, struct.pack("=Ii8sII56x", 80, 0, request[8:16], 7, 26))

    def take_requests():
        while True:
            os.read(device, 1 << 20)
    threading.Thread(target=take_requests, daemon=True).start()


def hang_dns(how, scratch):
    call(LIBC.unshare, NEW_NETWORK)
    subprocess.run(["ip", "link", "set", "lo", "up"], check=True)
    for name, text in (("resolv.conf", "nameserver 127.0.0.1\noptions timeout:30\n"),
                       ("nsswitch.conf", "passwd: files\ngroup: files\nhosts: files dns\n")):
        with open(f"{scratch}/{name}", "w", encoding="utf-8") as file:
            file.write(text)
        os.chmod(file.name, 0o644)
        call(LIBC.mount, file.name, f"/etc/{name}", None, BIND, None)
    if how == "silent":
        server = socket.socket(type=socket.SOCK_DGRAM)
        server.bind(("127.0.0.1", 53))
        server.detach()


def hang_systemctl(script, scratch):
    call(LIBC.mount, "run", "/run", "tmpfs", 0, None)
    os.makedirs("/run/systemd/system")
    with open(f"{scratch}/systemctl", "w", encoding="utf-8") as file:
        file.write(f"#!/bin/sh\n{script}\n")
    os.chmod(file.name, 0o755)
    os.environ["PATH"] = f"{scratch}:{os.environ['PATH']}"


def main(kind, argument, *command):
    with tempfile.TemporaryDirectory() as scratch:
        try:
            call(LIBC.unshare, NEW_MOUNTS)
            call(LIBC.mount, None, "/", None, PRIVATE_TREE, None)
            {"folder": hang_folder, "dns": hang_dns, "systemctl": hang_systemctl}[kind](argument, scratch)
        except (OSError, subprocess.CalledProcessError) as error:
            print(error, file=sys.stderr)
            return CANNOT
        done = subprocess.run(command, stdout=subprocess.PIPE, check=False)
        sys.stdout.buffer.write(done.stdout)
        return done.returncode


if __name__ == "__main__":
    sys.exit(main(*sys.argv[1:]))
