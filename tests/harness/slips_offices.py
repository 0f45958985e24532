# SPDX-License-Identifier: Apache-2.0
"""The two offices of the table of slips (slips_table.py). `init`, `invite` and `protect` set them up.

Tebo and Bungo run the same application, with the same names, keys and paths. Each content names its office. Jambi is
the mirror of both, and has an empty PostgreSQL. Each server has its own host name, processes and address, on a network
that leads nowhere else. It also sees the folders of all servers under another path, as if it had mounted them:

    /mnt/tebo/etc     /etc/kembar of Tebo
    /mnt/tebo/lib     /var/lib/kembar
    /mnt/tebo/home    /home/file, with the uploads in file_prod
    /mnt/disk         a disk that is empty when a case begins. Commands are typed there
"""
import contextlib
import json
import os
import pathlib
import shutil
import subprocess
import tempfile
import unittest
from concurrent.futures import ThreadPoolExecutor

from cluster import BIN, PATIENCE, RUN_S, die_with_parent, run, tail_of, wait_for
from machine import CODE, Machine
from pg_server import absent, bin_dir

OFFICES = ("tebo", "bungo")
ADDRESS = {"tebo": "10.1.0.5", "jambi": "10.2.0.5", "bungo": "10.3.0.5", "spare": "10.4.0.5"}
UPLOADS = "/home/file/file_prod"

# It stands in for systemd, and starts the two services with the user and the capabilities of their units.
SYSTEMCTL = r"""#!/bin/bash
unit=${*: -1}
case $unit in
  kembard) file=kembard.toml port=7481 rights=-all ;;
  kembar-agent) file=agent.toml port=7490 rights=+dac_read_search,+lease ;;
  *) exit 0 ;;
esac
pid=/run/$unit.pid
stop() {
  [ ! -e $pid ] || kill $(<$pid)
  while [ -e $pid ]; do sleep 0.05; done
}
start() {
  [ ! -e $pid ] || return 0
  touch $pid
  setsid -f sh -c "cd /; env -i PATH=$PATH setpriv --reuid kembar --regid kembar --clear-groups --inh-caps $rights \
    --ambient-caps $rights $unit --config /etc/kembar/$file & echo \$! >$pid; wait; rm $pid" \
    </dev/null &>>/mnt/$HOSTNAME/$unit.log
  until (: </dev/tcp/127.0.0.1/$port) 2>/dev/null; do [ -e $pid ] || return 1; sleep 0.1; done
}
case $1 in
  start) start ;;
  stop | disable) stop ;;
  restart) stop; start ;;
  reload) kill -HUP $(<$pid) ;;
esac
"""
INSTALL = f"""
id kembar || useradd --system kembar
mkdir -p /run/systemd/system
hostname | md5sum | cut -c-32 >/etc/machine-id
for pair in etc:/etc/kembar lib:/var/lib/kembar home:/home/file socket:/run/postgresql; do
  mkdir -p /mnt/$HOSTNAME/${{pair%:*}} ${{pair#*:}}
  mount --bind /mnt/$HOSTNAME/${{pair%:*}} ${{pair#*:}}
done
chown kembar: /var/lib/kembar; chown postgres: /run/postgresql
ln -sf /mnt/bin/* {bin_dir()}/psql /usr/bin
"""
PG_CTL = f"runuser -u postgres -- {bin_dir()}/pg_ctl -D /srv/pg -l /srv/pg/log -w"
POSTGRES = f"""
install -d -o postgres /srv/pg
runuser -u postgres -- {bin_dir()}/initdb -D /srv/pg -A trust -E UTF8 --locale C.UTF-8 --no-sync
printf '%s\\n' "wal_level = logical" "listen_addresses = '*'" >>/srv/pg/postgresql.conf
echo "host all all 10.0.0.0/8 trust" >>/srv/pg/pg_hba.conf
{PG_CTL} start
"""
# Both offices have the same logo, so one equal file proves nothing.
APPLICATION = f"""
psql -U postgres -c "CREATE ROLE epns LOGIN" -c "CREATE DATABASE epns_prod OWNER epns"
psql -U epns epns_prod -c "
  CREATE TABLE paket (id int PRIMARY KEY, nama text);
  CREATE TABLE tawaran (id int PRIMARY KEY, paket_id int REFERENCES paket, isi text);
  CREATE TABLE sesi (id int PRIMARY KEY);
  INSERT INTO paket SELECT n, 'road ' || n || ' of $HOSTNAME' FROM generate_series(1, 3) n;
  INSERT INTO tawaran SELECT n, n, 'price ' || n || ' of $HOSTNAME' FROM generate_series(1, 3) n"
mkdir -p {UPLOADS}/{{paket/{{1,2,3}},gambar}}
for n in 1 2 3; do echo "bid $n of $HOSTNAME" >{UPLOADS}/paket/$n/penawaran.pdf; done
echo "the logo of SPSE" >{UPLOADS}/gambar/logo.png
chown -R daemon: {UPLOADS}
cat >/etc/kembar/spse-mapping.toml <<END
package = [{{table = "public.paket", prefix = "paket/", title = "nama"}}]
member = [{{table = "public.tawaran", column = "paket_id", parent = "public.paket"}}]
document = [{{path = "paket/{{key}}/**", package = "paket/{{key}}"}}]
END
"""
SAVE = f"""systemctl stop kembard; {PG_CTL} stop
tar -C / -cf /mnt/$HOSTNAME.tar etc/kembar var/lib/kembar home/file srv/pg"""


def at_once(work, things):
    with ThreadPoolExecutor() as pool:
        return list(pool.map(work, things))


class Typed:
    """A command line that runs on a server. `said` has both of its outputs so far."""

    def __init__(self, server, line):
        self.output = tempfile.NamedTemporaryFile()
        self.process = subprocess.Popen(server.inside(["bash", "-ec", server.login + line]), stdin=subprocess.DEVNULL,
                                        stdout=self.output, stderr=self.output, preexec_fn=die_with_parent)
        server.started.append(self.process)

    @property
    def said(self):
        return pathlib.Path(self.output.name).read_text(encoding="utf-8", errors="replace")

    def says(self, words):
        """Waits for these words. False: it has ended without them."""
        wait_for(f"the words {words}", lambda: self.process.poll() is not None or words in self.said)
        return words in self.said

    def end(self):
        """Waits, and returns the exit code and all that it has said."""
        with self.output:
            try:
                return self.process.wait(RUN_S * PATIENCE), self.said
            except subprocess.TimeoutExpired:
                raise AssertionError(f"a command does not end; it has said:\n{self.said}") from None

    def succeed(self):
        code, said = self.end()
        assert code == 0, f"exit {code} of: {self.process.args[-1]}\n{said}"
        return said


class Server(Machine):
    def __init__(self, name, offices):
        super().__init__(name, tempfile.mkdtemp(dir=offices.folder) + "/machine", offices.mnt,
                         launcher=["unshare", "--uts", "sh", "-c", f'hostname {name} && exec "$@"', "-"])
        self.folder = offices.mnt / name
        # The operators in Tebo and Jambi mean the log of Tebo, unless they name another.
        self.login = "cd /mnt/disk; export PGUSER=postgres; " + "export KEMBAR_LOG=tebo; " * (name in ("tebo", "jambi"))

    def end(self):
        """The first process ends with its input, and only after all others of this server."""
        self.holder.communicate()
        super().end()

    def begin(self, line):
        return Typed(self, line)

    def type(self, line):
        return self.begin(line).succeed()

    def works(self, line):
        return self.begin(line).end()[0] == 0

    def runs(self, unit):
        return os.path.exists(f"/proc/{self.pid}/root{self.root}/run/{unit}.pid")

    def page(self, port, path):
        """What a program of this server answers over HTTP; empty if it does not."""
        request = rf"GET {path} HTTP/1.0\r\nHost: 127.0.0.1:{port}\r\n\r\n"
        return self.try_shell(f"exec 3<>/dev/tcp/127.0.0.1/{port}; printf '{request}' >&3; cat <&3").out

    def ask(self, words):
        """The answer of kembarctl, whatever its exit code is. None: it has none."""
        return json.loads(self.try_shell(f"{self.login}kembarctl --yes --output json {words}").out or "null")

    def sql(self, text, database="epns_prod"):
        done = run(f"{bin_dir()}/psql", "-XAtq", "-h", self.folder / "socket", "-U", "postgres", database, "-c", text)
        assert done.code == 0, str(done)
        return done.out.splitlines()

    def joining(self, address, site=None):
        return (f"kembarctl init --join {address} --code {CODE} --site {site or self.name}"
                f" --address {ADDRESS[self.name]}")


class Offices:
    def __init__(self):
        self.folder = tempfile.mkdtemp(prefix="kembar-slips-")
        self.mnt = pathlib.Path(self.folder, "mnt")
        self.servers = {}
        self.saved = False
        self._bring_programs()

    def __getitem__(self, name):
        return self.servers[name]

    def open(self):
        """Makes new servers. The sites join only once, and later servers begin with the files of that moment."""
        self.altered = False  # a step has changed them for good
        self.home = {office: office for office in OFFICES}  # the server on which its application runs
        self.empty_disk()
        servers = [self.add_server(name) for name in ("jambi", *OFFICES)]
        if self.saved:
            at_once(lambda server: server.type("tar -C / -xf /mnt/$HOSTNAME.tar"), servers)
        else:
            self._join(*servers)
            at_once(lambda server: server.type(SAVE), servers)
            self.saved = True
        at_once(lambda server: server.type(f"systemctl start kembard; {PG_CTL} start"), servers)
        at_once(lambda office: self[office].type("kembarctl --yes protect"), OFFICES)

    def _join(self, jambi, tebo, bungo):
        at_once(lambda server: server.type(POSTGRES + APPLICATION * (server is not jambi)), (jambi, tebo, bungo))
        for host, line, guest, port in ((tebo, f"init --address {ADDRESS['tebo']}", jambi, 7401),
                                        (jambi, "invite bungo --office", bungo, 7402)):
            waiting = host.begin(f"unset KEMBAR_LOG; kembarctl {line} --code {CODE}")
            assert waiting.says(CODE), waiting.said
            guest.type(guest.joining(f"{ADDRESS[host.name]}:{port}"))
            waiting.succeed()
        at_once(lambda office: [self.do_without_notifier(site, office) for site in (office, "jambi")], OFFICES)

    def _bring_programs(self):
        (self.mnt / "bin").mkdir(parents=True)
        for name in ("kembard", "kembarctl", "kembar-agent", "kembar-certificates", "kembar-notify"):
            shutil.copy(os.path.join(BIN, name), self.mnt / "bin")
        for part in pathlib.Path(BIN, "../share/kembar").glob("*.sh"):
            shutil.copy(part, self.mnt / "bin")
        (self.mnt / "bin/systemctl").write_text(SYSTEMCTL, encoding="utf-8")
        (self.mnt / "bin/systemctl").chmod(0o755)

    def do_without_notifier(self, server, office):
        """A site that has just joined may not raise the alarm yet, and then the command accepts nothing."""
        def accepted():
            status = self[server].works(line) and self[server].ask(f"--log {office} status")
            return status and any(f"{server} can tell nobody" in one["text"].lower() for one in status["notes"])

        line = f"kembarctl --yes --log {office} acknowledge {server} --id no-notifier --reason test"
        wait_for(line, accepted)

    def add_server(self, name):
        """Kembar is installed there, but not set up. The switch of the network stands in Jambi."""
        server = self.servers[name] = Server(name, self)
        if name == "jambi":
            server.type("ip link add line type bridge")
        else:
            done = run("nsenter", "--target", self["jambi"].pid, "--net", "ip", "link", "add", f"to{server.pid}", "up",
                       "master", "line", "type", "veth", "peer", "name", "line", "netns", server.pid)
            assert done.code == 0, str(done)
        server.type(f"ip link set line address 02:00:00:00:00:0{list(ADDRESS).index(name)} up;"
                    f"ip address add {ADDRESS[name]}/8 dev line; {INSTALL}")
        return server

    def remove_server(self, name):
        server = self.servers.pop(name)
        server.end()
        shutil.rmtree(server.folder)

    def empty_disk(self):
        with contextlib.suppress(FileNotFoundError):
            shutil.rmtree(self.mnt / "disk")
        (self.mnt / "disk").mkdir()

    def wait_office_recorded(self, office):
        """Waits until the log equals the office's database and uploads."""
        for what in ("postgres --dsn dbname=epns_prod", f"documents --dir {UPLOADS}"):
            line = f"kembarctl compare {what} --as-of newest"
            wait_for(f"{office}: {line}", lambda: self[self.home[office]].works(line), poll_s=0.5)

    def restart(self):
        at_once(lambda server: server.type("[ ! -e /run/kembard.pid ] || systemctl restart kembard;"
                                           "[ ! -e /run/kembar-agent.pid ] || systemctl restart kembar-agent"),
                self.servers.values())

    def logs(self):
        return "".join(f"--- {path.relative_to(self.mnt)}\n{tail_of(path, 6)}" for path in self.mnt.glob("*/*.log"))

    def close(self):
        for name in list(self.servers):
            self.remove_server(name)

    def destroy(self):
        for server in self.servers.values():
            server.end()
        if os.environ.get("KEMBAR_KEEP"):
            print(f"kept: {self.folder}", flush=True)
        else:
            shutil.rmtree(self.folder, ignore_errors=True)


def offices_of_test(add_cleanup):
    """Offices that are destroyed when the test ends. It skips the test on a machine that cannot have them."""
    if os.geteuid() != 0:
        raise unittest.SkipTest("only root can make a machine")
    if absent():
        raise unittest.SkipTest(absent())
    offices = Offices()
    add_cleanup(offices.destroy)
    return offices
