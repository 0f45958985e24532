# SPDX-License-Identifier: Apache-2.0
"""The files of other systems, for machine.py. Each is made once, and kept in KEMBAR_SYSTEMS.

Both have PostgreSQL 10 in /usr/pgsql-10, where its packages for CentOS put it, and neither Python nor openssl.
"""
import os
import shutil
import unittest

from cluster import SOURCE, run

CACHE = os.environ.get("KEMBAR_SYSTEMS", "/var/tmp/kembar-systems")
PARTS = os.path.join(CACHE, "parts")

# $1: the new root. $2: the programs from conda-forge, which work only at the path where they were installed.
COMMON = r"""
echo '127.0.0.1 localhost' >"$1/etc/hosts"
mkdir -p "$1$2" "$1/usr/pgsql-10/bin"
cp -al "$2/." "$1$2"
for program in initdb pg_ctl postgres psql pg_dump createdb; do ln -s "$2/bin/$program" "$1/usr/pgsql-10/bin"; done
"""

# BusyBox stands in for CentOS's commands.
GLIBC_2_17 = r"""
mkdir -p "$1"/{usr/bin,usr/lib,usr/lib64,etc,dev,proc,run,mnt,opt,root,home,tmp,var/tmp,var/lib}
cd "$1"
chmod 1777 tmp var/tmp
ln -s usr/bin bin; ln -s usr/bin sbin; ln -s bin usr/sbin; ln -s usr/lib64 lib64; ln -s usr/lib lib
ln -s ../run var/run
cp -a "$2"/x86_64-conda-linux-gnu/sysroot/lib64/*.so* usr/lib64
cp /bin/busybox usr/bin
for program in bash chown chmod timeout; do ln -s "$2/bin/$program" usr/bin; done
for program in $(usr/bin/busybox --list); do [ -L "usr/bin/$program" ] || ln -s busybox "usr/bin/$program" || :; done
cat >usr/bin/useradd <<'END'
#!/bin/sh
for name; do :; done
id=$((900 + $(wc -l </etc/passwd)))
echo "$name:x:$id:$id::/:/bin/false" >>/etc/passwd
echo "$name:x:$id:" >>/etc/group
END
chmod +x usr/bin/useradd
echo 'root:x:0:0::/root:/bin/bash' >etc/passwd
echo 'root:x:0:' >etc/group
printf '%s\n' 'passwd: files sss' 'group: files sss' 'hosts: files dns myhostname' >etc/nsswitch.conf
echo 'CentOS Linux release 7' >etc/redhat-release
"""

# $1: the new root. The mirror is the one that this machine's apt uses.
DEBIAN_13 = r"""
mirror=$(apt-get indextargets --no-release-info --format '$(RELEASE) $(REPO_URI)' |
  awk '$1 == "bookworm" { print $2; exit }')
debootstrap --variant=minbase trixie "$1" "${mirror:?apt has no source of Debian 12}"
rm -f "$1"/var/cache/apt/archives/*.deb
"""


def _made(path: str, tool: str, script: str) -> str:
    """Runs the script, unless it has succeeded before."""
    if os.path.exists(path + ".whole"):
        return path
    if shutil.which(tool) is None:
        raise unittest.SkipTest(f"{tool} is not installed, and {path} is not there")
    shutil.rmtree(path, ignore_errors=True)
    done = run("bash", "-ec", "umask 022\n" + script + '\ntouch "$1.whole"', "-", path, PARTS, seconds=500)
    assert done.code == 0, str(done)
    return path


def _system(name: str, tool: str, script: str) -> str:
    _made(PARTS, "micromamba", 'CONDA_OVERRIDE_GLIBC=2.17 micromamba create --yes --quiet --prefix "$1"'
          " --override-channels --channel conda-forge postgresql=10.6 tzdata sysroot_linux-64=2.17 bash coreutils")
    return _made(os.path.join(CACHE, name), tool, script + COMMON)


def glibc_2_17() -> str:
    return _system("glibc-2.17", "busybox", GLIBC_2_17)


def centos_7_headers() -> str:
    """/usr/include of CentOS 7.9: its kernel and its C library."""
    made = _made(os.path.join(CACHE, "centos-7-headers"), "micromamba",
                 'CONDA_OVERRIDE_GLIBC=2.17 micromamba create --yes --quiet --prefix "$1" --override-channels'
                 " --channel conda-forge sysroot_linux-64=2.17 kernel-headers_linux-64=3.10.0")
    return os.path.join(made, "x86_64-conda-linux-gnu", "sysroot", "usr", "include")


def toolchain() -> str:
    """GCC and CMake, as the README installs them. They work only at this path."""
    return _made(os.path.join(CACHE, "toolchain"), "micromamba", f'"{SOURCE}/deploy/toolchain.sh" install "$1"')


def debian_13() -> str:
    return _system("debian-13", "debootstrap", DEBIAN_13)
