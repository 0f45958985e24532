# SPDX-License-Identifier: Apache-2.0
"""The system that the servers of the test bed start from: a minimal Debian with systemd, made by debootstrap.
It has the version of this machine, because the programs need the libraries that they were built with.

The servers have no way out. So the root also holds apt's lists and the packages that a server will ask for. They are
downloaded, but not installed: `apt install` on a server does that, as it would with a mirror.
A second root has Redmine installed. Both are kept in KEMBAR_OFFICE_ROOTS for later runs.
"""
import contextlib
import fcntl
import os
import platform
import shutil
import tempfile
import unittest

from cluster import run
from servers import Network, Server, must

CACHE = os.environ.get("KEMBAR_OFFICE_ROOTS", "/var/tmp/kembar-office")
RELEASE = platform.freedesktop_os_release().get("VERSION_CODENAME", "bookworm")
POSTGRES = 17 if RELEASE == "trixie" else 15
INSTALLED = ["systemd", "systemd-sysv", "dbus", "sudo", "iproute2", "procps"]
REDMINE = ["redmine", "redmine-pgsql", "puma"]
FRESH_REDMINE = "/var/backups/fresh-redmine.sql"
TRYTON = ["tryton-server", "tryton-modules-purchase", "python3-psycopg2"]
REQUEST_TRACKER = ["request-tracker5", "rt5-db-postgresql", "rt5-standalone", "dbconfig-no-thanks", "msmtp-mta"]
MEDIAWIKI = ["mediawiki", "php-pgsql", "php-cli", "php-cgi", "micro-httpd"]


def mirror():
    """The address from which this machine gets Debian."""
    found = run("apt-get", "indextargets", "--format", "$(REPO_URI)", "Origin: Debian", f"Codename: {RELEASE}")
    if not found.out.split():
        raise unittest.SkipTest(f"apt knows no mirror of Debian {RELEASE}; run apt-get update")
    return found.out.split()[0]


def fetch(what, *command):
    done = run(*command, seconds=500)
    if done.code != 0:
        raise unittest.SkipTest(f"{what} could not be fetched: {done}")


def apt_for(root, *words):
    """Runs this machine's apt, with its settings for the network, on the files of the root."""
    with tempfile.NamedTemporaryFile("w", suffix=".conf") as settings:
        settings.write(f'#clear APT::Update;\n#clear DPkg;\nDir "{root}";\n'
                       f'Dir::State::status "{root}/var/lib/dpkg/status";\nAcquire::GzipIndexes "false";\n'
                       'Acquire::Languages "none";\nAPT::Install-Recommends "true";\nAPT::Sandbox::User "root";\n')
        settings.flush()
        return run("apt-get", "-c", settings.name, "--yes", "--quiet", *words, seconds=500)


def bootstrap(root):
    """It is made in memory, because dpkg waits for the disk at each file."""
    with tempfile.TemporaryDirectory(prefix="kembar-root-") as memory:
        fetch("Debian", "unshare", "--mount", "--pid", "--fork", "--kill-child", "--mount-proc", "sh", "-ec",
              'mount -t tmpfs -o mode=755 none "$1"; debootstrap --variant=minbase --include="$3" "$4" "$1/root" "$5";'
              'rm "$1"/root/var/cache/apt/archives/*.deb; cp -ax "$1/root" "$2"',
              "-", memory, root, ",".join(INSTALLED), RELEASE, mirror())


def kept_root(name, make, wanted):
    """Returns the root of this name, which `make` makes if it is not there."""
    root = os.path.join(CACHE, "-".join([RELEASE, *name]))
    os.makedirs(CACHE, exist_ok=True)
    with open(root + ".lock", "w", encoding="ascii") as lock:
        fcntl.flock(lock, fcntl.LOCK_EX)
        if not os.path.exists(root + ".whole"):  # a root that was cut short is made again
            shutil.rmtree(root, ignore_errors=True)
            make(root)
            for empty in (os.path.join(root, "etc/machine-id"), root + ".whole"):  # each server gets its own id
                with open(empty, "w", encoding="ascii"):
                    pass
        download = ["--download-only", "install", *wanted]
        if apt_for(root, *download).code != 0:  # the lists are missing, or name versions that the mirror has dropped
            updated = apt_for(root, "update", "--error-on=any")
            if updated.code != 0:
                raise unittest.SkipTest(f"the lists of Debian's packages could not be fetched: {updated}")
            done = apt_for(root, *download)
            assert done.code == 0, f"the packages cannot be installed on Debian {RELEASE}: {done}"
    return root


def debian_root(wanted):
    """Returns the root. A server can install each of `wanted`: names of packages, and paths of .deb files."""
    return kept_root(INSTALLED, bootstrap, wanted)


def install_redmine(root):
    """A server installs Redmine with Debian's answers, and its disk becomes the root."""
    plain = debian_root(["--no-install-recommends", "postgresql", *REDMINE])
    with contextlib.ExitStack() as stack:
        network = Network()
        stack.callback(network.end)
        server = Server("redmine", "10.9.0.5", plain, network)
        stack.callback(server.end)
        server.power_on()
        install = "apt-get install --yes --no-install-recommends"
        must(*server.command(
            f"{install} postgresql; echo redmine redmine/instances/default/database-type select pgsql |"
            f" debconf-set-selections; {install} {' '.join(REDMINE)};"
            f"runuser -u postgres -- pg_dumpall >{FRESH_REDMINE}; pg_dropcluster --stop {POSTGRES} main"),
             seconds=1200)
        server.power_off()
        must(*server.place.enter, "cp", "-ax", os.path.join(server.folder.name, "root"), root, seconds=600)


def redmine_root(wanted):
    """The same with the packages of PostgreSQL and Redmine installed. It has no cluster, because two servers with
    copies of one cluster would be clones. FRESH_REDMINE is a dump of what Redmine's installer has made."""
    return kept_root([*INSTALLED, *REDMINE], install_redmine, wanted)


def application_root(name, packages):
    """A root with an application that needs no service. So its packages are installed without a running server."""
    def install(root):
        plain = debian_root(["--no-install-recommends", *packages])
        must("cp", "-ax", plain, root, seconds=600)
        must("unshare", "--mount", "--net", "--pid", "--fork", "--kill-child", f"--mount-proc={root}/proc", "sh", "-ec",
             'mount --rbind /dev "$1/dev"; root=$1; shift; DEBIAN_FRONTEND=noninteractive chroot "$root" apt-get'
             ' install --yes --no-install-recommends -o Dpkg::Options::=--force-unsafe-io "$@"', "-", root, *packages,
             seconds=1200)

    return kept_root([name], install, [])
