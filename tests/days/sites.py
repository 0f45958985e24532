# SPDX-License-Identifier: Apache-2.0
"""The servers of one day. Kembar is installed once, by the guide, and each day begins with copies of those disks."""
import contextlib
import dataclasses
import glob
import os
import pathlib

from application import DATABASE
from chaos_faults import FAKETIME
from cluster import wait_for
from guide import Reader, install_command
from hardware import Hardware
from office import ADDRESSES, DebianPostgres, Mailbox, make_packages
from pg_releases import CACHE
from roots import POSTGRES, debian_root
from servers import Network, Terminal
from spse import FOR_BIDS, install_spse
from tenders import Tenders

SYSTEM, OFFLINE = "Debian 12", "/root/offline"


@dataclasses.dataclass
class Disks:
    folder: str
    root: str = ""

    def of(self, name):
        return os.path.join(self.folder, name)


class Province(contextlib.ExitStack):
    """`servers` has today's server of each site, and `machines` has all that were started."""

    def __init__(self, disks):
        super().__init__()
        self.disks, self.servers, self.machines, self.count, self.network = disks, {}, [], 0, Network()
        self.mailboxes = {}  # by their servers
        self.callback(self.network.end)

    def start(self, site, disk, address=None, added_disks=()):
        self.count += 1
        shared = {folder: folder for folder in (os.path.dirname(FAKETIME), CACHE) if os.path.isdir(folder)}
        server = Hardware(f"{site}{self.count}", site, address or ADDRESSES[site], self.disks.root,
                          self.network, {"/mnt": self.disks.of("packages"), **shared}, disk and self.disks.of(disk))
        self.callback(server.end)
        self.start_mail(server)
        for name in added_disks:
            server.add_disk(name)
        server.power_on()
        self.servers[site] = server
        self.machines.append(server)
        return server

    def start_mail(self, server):
        self.mailboxes[server] = Mailbox(server)
        self.callback(self.mailboxes[server].end)

    def buy(self, site, address=None):
        """A new server with an empty PostgreSQL, and with the programs of Kembar."""
        server = self.start(site, "new", address)
        server.shell(f"pg_createcluster --start {POSTGRES} main")
        for other in self.servers.values():
            other.try_shell("ip neighbour flush all")
        return server

    def open_tebo(self):
        tenders = Tenders(self.buy("tebo"), DebianPostgres.programs)
        tenders.install()
        tenders.sql(FOR_BIDS)
        assert not tenders.faults, tenders.faults
        return tenders


def install(folder):
    """Makes the disks "new", "tebo" and "jambi" in this folder."""
    disks = Disks(folder)
    os.mkdir(disks.of("packages"))
    make_packages(disks.of("packages"), [SYSTEM])
    disks.root = debian_root(["postgresql", *glob.glob(disks.of("packages/*.deb"))])
    with Province(disks) as province:
        server = province.start("tebo", "")
        DebianPostgres().install(server)
        Terminal(server, "cd /mnt; " + install_command(SYSTEM)).finish()
        server.shell(f"pg_dropcluster --stop {POSTGRES} main; rm -f /var/lib/dbus/machine-id; : >/etc/machine-id")
        server.shut_down()
        server.copy_disk(disks.of("new"))
    with Province(disks) as province:
        reader = Reader(province.servers, province.open_tebo())
        reader.typed["jambi"] = []
        install_spse(province.buy("jambi"))
        reader.set_up()
        for server in province.servers.values():
            server.shell(f"mkdir {OFFLINE}; mv /etc/kembar/authority.key {OFFLINE}")
        prepare = f"kembarctl takeover --dry-run --remember --set-aside {DATABASE}"
        wait_for("Jambi to be ready", lambda: province.servers["jambi"].try_shell(prepare).code == 0, 90, poll_s=2)
        for site, server in province.servers.items():
            server.shut_down()
            server.copy_disk(disks.of(site))
    return disks


def kept_disks(folder):
    """Installs only if the folder is empty. Its file `root` is written last, and names the root of the disks."""
    folder = os.path.abspath(folder)
    root = pathlib.Path(folder, "root")
    os.makedirs(folder, exist_ok=True)
    if not os.listdir(folder):
        root.write_text(install(folder).root + "\n", encoding="utf-8")
    assert root.exists(), f"{folder} has no finished install (hint: empty it)"
    return Disks(folder, root.read_text(encoding="utf-8").strip())
