#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
# Tier: first
"""Interfaces only grow. Finds the commands, options, configuration keys, JSON keys, routes, metrics, alarms and
protobuf fields of the real programs. Fails if a line of tests/interfaces.txt has gone or has changed its type.
It also fails for a new command, option, configuration key, route, alarm or field that the list lacks.

It also compares each metric that it meets with its row in docs/reference/metrics.md.

With --update, it adds what the list lacks, and writes these rows. It never removes or changes a line of the list.
A new JSON key or metric is found only if a test here makes a program print it.
"""
import glob
import http.server
import json
import os
import re
import shutil
import subprocess
import sys
import threading
import unittest

import interfaces
import reference
from cluster import LOG, SOURCE, Agent, die_with_parent, free_port, main, program, run, wait_for
from hub_case import set_refusing_bucket
from interfaces_case import Finder
from local_office import OFTEN_KEYS, attach
from pg_case import DATABASE, PgTest
from waits import wait_no_difference

CERTIFICATES = os.path.join(SOURCE, "deploy", "certificates.sh")

# No program prints the following files. So each example has every key of its file, and a program must accept it.
MAPPING = """
unit = [{table = "public.satker", name = "nama"}]
package = [{table = "public.paket", prefix = "paket/", title = "nama", value = "pagu", category = "kgr", unit = "stk"}]
document = [{path = "paket/{key}/**", package = "paket/{key}"}]
document_column = [{table = "public.dokumen", column = "berkas", base = "/srv/"}]
files = [{table = "public.isi", number = "no", path = "letak", name = "nama"},
         {table = "public.pesan", number = "no", folder = "pesan/{no}"}]
attachment = [{table = "public.dokumen", column = "no", to = "public.isi", where = "jenis", is = "1", confirmed = true}]
[[member]]
table = "public.dokumen"
column = "pkt_id"
parent = "public.paket"
unit = "stk"
where = "jenis"
is = "1"
confirmed = true
watch = false
"""
ACCESS = """
[[caller]]
who = "spiffe://tebo.go.id/person/siti"
may = ["status", "read", "append", "append:postgres/*", "replicate", "administer"]
logs = ["tebo"]
until = "2099-01-01"
letter = "094/ST/2026"
"""
THRESHOLDS = """
[[threshold]]
kind = "goods"
from = 2018-03-22
limit = "200000000"
rule = "Perpres 16/2018"
[category]
"0" = "goods"
"""
DRILL = """
[drill]
every_days = 30
seconds_max = 3600
age_seconds_max = 3600
reserve = "64MiB"
sample_files = 0
[[drill_check]]
sql = "SELECT 1"
expect = "2"
log = "tebo"
"""
ARCHIVE_ON_DISK = """[archive]
directory = "."
key_file = "archive.key"
overdue_s = 7200
name = "disk"
logs = ["tebo"]
"""
ARCHIVE_IN_BUCKET = """[archive]
endpoint = "http://127.0.0.1:%(webhook)s"
bucket = "arsip"
region = "us-east-1"
access_key = "kunci"
secret_key_file = "secret"
authorities = ""
bucket_in_host = false
key_file = "archive.key"
lock_days = 30
"""
TAKEOVER = """[takeover]
set_aside = "epns_prod"
set_aside_dir = "/srv/uploads"
extensions = ["postgis"]
log = "tebo"
database = "epns"
port = "5432"
dir = "/srv/uploads"
owner = "root"
"""
SITES = """
[sites]
node = "%(nodes)s"
here = "tebo"
tls-cert = "%(folder)s/person-siti.pem"
drill-cert = "%(folder)s/agent-other.pem"
tls-ca = "%(folder)s/authorities.pem"
"""
NOTIFY = """
site = "tebo"
nodes = "%(nodes)s"
logs = ["tebo"]
language = "en"
certificate = "%(folder)s/person-siti.pem"
authorities = "%(folder)s/authorities.pem"
[[mail]]
logs = ["tebo"]
from = "kembar@example.org"
to = ["lpse@example.org"]
server = "127.0.0.1:%(closed)d"
user = "kembar"
password = "rahasia"
verify = true
authorities = "%(folder)s/authorities.pem"
language = "id"
[[webhook]]
logs = ["tebo"]
language = "en"
name = "chat"
url = "http://127.0.0.1:%(webhook)d/"
fields = {chat_id = "1"}
text_key = "text"
headers = {Authorization = "rahasia"}
"""
# With these, --print-config shows every section.
MORE_OF_A_NODE = """
[[link_limit]]
from = "07:00"
to = "17:00"
catch_up = "5MiB"
[[log]]
id = "*"
[[hook]]
program = "/bin/true"
"""
ALL_OF_AN_AGENT = """
[postgres]
name = "epns"
dsn = "dbname=epns"
[documents]
name = "epns"
dir = "/srv/uploads"
[sink]
dsn = "dbname=siaga"
[documents_sink]
dir = "/srv/siaga"
"""
SCHEMA = """
CREATE ROLE auditor;
CREATE TABLE satker (id int PRIMARY KEY, nama text);
CREATE TABLE paket (id serial PRIMARY KEY, nama text, pagu numeric, kgr int, stk int);
CREATE TABLE dokumen (id int PRIMARY KEY, pkt_id int REFERENCES paket, berkas text, stk int,
                      no int, jenis int DEFAULT 1);
CREATE TABLE isi (no int PRIMARY KEY, letak text, nama text);
CREATE POLICY periksa ON satker FOR SELECT TO auditor USING (true);
INSERT INTO satker VALUES (1, 'Dinas PUPR');
INSERT INTO paket (nama, pagu, kgr, stk) SELECT 'Jalan ' || n, 1000 * n, 0, 1 FROM generate_series(1, 4) n;
INSERT INTO dokumen SELECT n, n, '/srv/paket/' || n || '/a.pdf', 1 FROM generate_series(1, 3) n;
"""
DAMAGE = """
DELETE FROM paket WHERE id = 4; INSERT INTO paket VALUES (9, 'baru', 1);
ALTER TABLE satker ADD COLUMN kode text; ALTER TABLE satker DROP COLUMN nama; CREATE TABLE lain (id int);
SELECT setval('paket_id_seq', 1);
"""
MANUAL = """package,title,unit,value,method,vendor,contract_number,contract_date,recommendation_letter,attachments
manual/1,Meja,Dinas PUPR,1000,Pengadaan Langsung,CV Maju,027/SPK,2019-08-05,123/LKPP,spk.pdf
manual/2,Kursi,Dinas PUPR,no amount,Pengadaan Langsung,CV Maju,028/SPK,2019-08-05,,
"""


class Definitions(Finder):
    def test_commands(self):
        for name in ("kembarctl", "kembard", "kembar-agent"):
            self.found.update(interfaces.command_lines(name, program(name)))
        self.found.update(interfaces.command_lines("kembar-notify", program("kembar-notify")))
        for names in re.findall(r"^(?:Usage:| {6}) \S+ ([a-z|]+) ", run(CERTIFICATES, "--help").out, re.M):
            self.found.update(f"command kembar-certificates {name}" for name in names.split("|"))
        for name in re.findall(r"(?m)^  (--[a-z-]+)", run(os.path.join(SOURCE, "deploy", "try.sh"), "--help").out):
            self.found.add(f"option kembar-try {name}")
        self.compare("commands")

    def test_alarms(self):
        for one in reference.tables()["alarms"]["en"]:
            self.found.add(f"alarm {one['id']}: {'note' if one['note'] else one['severity'].lower()}")
        self.compare("alarms")

    def test_protobuf(self):
        cluster = self.make_cluster("tebo")
        cluster.start()
        files = glob.glob("kembar/**/*.proto", root_dir=os.path.join(SOURCE, "proto"), recursive=True)
        self.found.update(interfaces.protobuf_lines(cluster["tebo"].address, files))
        self.compare("protobuf")


class Configuration(Finder):
    CERTIFICATES = True

    def test_daemons(self):
        cluster = self.make_cluster("tebo", "jambi")
        node = cluster["tebo"]
        node.tls += f'access = "{self.path("access.toml", ACCESS)}"\n{MORE_OF_A_NODE}'
        cluster.configure()
        agent = Agent("spse", self.path("agent")).write_sections(cluster, ALL_OF_AN_AGENT)
        for daemon in (node, agent):
            done = run(program(daemon.PROGRAM), "--config", daemon.config_path, "--print-config")
            self.assertEqual(done.code, 0, str(done))
            self.note_toml(daemon.PROGRAM, done.out)
        node.start()
        self.note_toml("access", ACCESS)
        self.compare("keys of daemons")

    def test_tools(self):
        os.makedirs(self.path("etc/kembar"))
        private = self.private(f"mount --bind {self.path('etc')} /etc")
        cluster = self.start_cluster("tebo", "jambi")
        posted = []

        class Webhook(http.server.BaseHTTPRequestHandler):
            def do_POST(self):
                posted.append(json.loads(self.rfile.read(int(self.headers["Content-Length"]))))
                self.send_response_only(204)
                self.end_headers()

        server = self.enterContext(http.server.HTTPServer(("127.0.0.1", free_port()), Webhook))
        threading.Thread(target=server.serve_forever, args=(0.05,)).start()
        self.addCleanup(server.shutdown)
        values = {"nodes": cluster.addresses, "folder": cluster.folder, "closed": free_port(),
                  "webhook": server.server_port}
        done = run(program("kembar-notify"), "--config", self.path("notify.toml", NOTIFY % values), "--test",
                   "--state", self.path("notify.json"))
        self.assertTrue(posted, str(done))
        self.note_toml("notify", NOTIFY % values)
        self.found.update(interfaces.value_lines("json kembar-notify webhook", posted[0]))

        self.path("etc/kembar/kembarctl.toml", SITES % values)
        done = run(*private, "env", "-i", program("kembarctl"), "log", "list")
        self.assertIn("tebo", done.out.lower(), str(done))
        self.note_toml("kembarctl", SITES % values)

        self.assertEqual(run(program("kembarctl"), "archive", "key", "--to", self.path("archive.key")).code, 0)
        self.path("secret", "rahasia")
        for text in (ARCHIVE_ON_DISK, ARCHIVE_IN_BUCKET % values):
            done = cluster.try_ctl("archive", "verify", "--config", self.path("archive.toml", text))
            self.assertNotIn("archive.toml", done.err, str(done))  # a mistake of the file names it
            self.note_toml("archive", text)
        self.path("etc/kembar/takeover.toml", TAKEOVER)
        done = run(*private, program("kembarctl"), "takeover", "--dry-run", "--to", "jambi")
        self.assertNotRegex(done.err, r"takeover\.toml:\d", str(done))
        self.note_toml("takeover", TAKEOVER)
        self.compare("keys of tools")


class SetUp(Finder):
    def test_init(self):
        """No service of this machine is restarted, because /run is hidden."""
        private = self.private("mount -t tmpfs none /run")
        os.symlink(CERTIFICATES, self.path("kembar-certificates"))
        environment = {"PATH": f"{self.folder}:{os.environ['PATH']}"}
        address = {site: f"127.0.0.1:{free_port()}" for site in ("tebo", "jambi")}

        def init(site):
            return [*private, program("kembarctl"), "--output", "json", "--yes", "init", "--site", site,
                    "--address", address[site], "--code", "7KQP-2MXD-9RTE", "--dir", self.path(site),
                    "--data", self.path(f"{site}-data")]

        first = self.enterContext(subprocess.Popen(init("tebo"), stdin=subprocess.DEVNULL, stderr=subprocess.PIPE,
                                                   text=True, env=os.environ | environment, preexec_fn=die_with_parent))
        self.addCleanup(first.kill)
        self.assertTrue(any("7KQP" in line for line in first.stderr), "the first site shows no code")
        proxy = {"https_proxy": "http://" + address["jambi"], "no_proxy": ""}  # it does not answer; a join ignores it
        self.note_json("kembarctl init", run(*init("jambi"), "--join", address["tebo"], env=environment | proxy))
        first.kill()
        self.note_json("kembarctl doctor", run(program("kembarctl"), "--output", "json", "doctor", "--dir",
                                               self.path("jambi")))
        self.note_json("kembarctl access", run(program("kembarctl"), "--output", "json", "access", "--dir",
                                               self.path("jambi")))
        self.note_json("kembard --check", run(program("kembard"), "--config", self.path("jambi/kembard.toml"),
                                              "--check", "--json"))
        self.compare("set-up")


class Nodes(Finder):
    def test_nodes(self):
        self.cluster = cluster = self.make_cluster("tebo", "jambi", "arsip")
        cluster.start()
        self.ask("log create", LOG, "--primary", f"tebo={cluster['tebo'].address}",
                 "--mirror", f"jambi={cluster['jambi'].address}")
        cluster.wait_state("protected")
        self.records()
        self.packages()
        self.pages()
        self.proofs()
        self.archive()
        self.members()
        self.two_histories()
        self.compare("nodes")

    def append(self, item, content=b"text"):
        self.ask("append", "--package", "test/1", "--item", item, "--file", self.path("payload", content))

    def records(self):
        self.append("text")
        self.append("bytes", b"\xff\x00")
        self.path("spk.pdf", "scan")
        self.ask("import manual", self.path("manual.csv", MANUAL))
        self.ask("manual entered", "--package", "manual/1", "--contract", "027/SPK", "--spse-code", "1001")
        self.ask("manual list", "--all")
        for kind, rows in (("rup", [{"id": 1, "nama": "Jalan", "total_pagu": 1000}, {}]),
                           ("isb", [{"kd_tender": 1, "nama_paket": "Jalan", "status_tender": "Selesai"}, {}]),
                           ("ocds", {"releases": [{"ocid": "ocds-1", "id": "1"}, {"id": "2"}]})):
            self.ask(f"import {kind}", self.path(f"{kind}.json", json.dumps(rows)))
        self.ask("log read")
        self.ask("export", "--to", self.path("copy"))
        self.ask("import contents", self.path("copy"), "--at", "jambi")
        self.ask("import export", self.path("copy"))

    def packages(self):
        for command in ("package list", "log list", "hub status", "verify"):
            self.ask(command)
        self.ask("package find", "Meja")
        for package in ("manual/1", "test/1"):
            self.ask("package show", package, "--payload")
            self.ask("package history", package)
            self.ask("report", package)

    def pages(self):
        sites = [self.cluster["tebo"], self.cluster["jambi"]]
        wait_for("the counts of packages", lambda: all(
            node.metric("kembar_log_packages") and node.metric("kembar_log_blob_bytes") for node in sites))
        wait_for("the mirror to know its lag", lambda: sites[1].get("/mirror")[0] == 200)
        for node in sites:
            self.note_routes(node, f"?log={LOG}&package=test/1&id=solo")
        self.note_metrics(*sites)
        self.ask("status")
        self.ask("report")

    def proofs(self):
        wait_for("a cosignature of all records", lambda: self.cluster.try_ctl(
            "checkpoint", "--covering", str(self.cluster.status()["commit_index"])).code == 0)
        self.ask("checkpoint", "--cosigned")
        self.ask("checkpoint --keys")
        keys = self.path("keys.txt", self.cluster.try_ctl("checkpoint", "--keys").out)
        self.ask("prove", "--package", "manual/1", "--to", self.path("proof"))
        self.ask("verify-proof", self.path("proof"), "--keys", keys, "--file", self.path("spk.pdf"))
        self.ask("rotate-keys", "tebo")
        self.ask("account add", "siti", "--all")
        self.ask("account list")
        self.ask("account remove", "siti")
        self.ask("page set", "--office", "LPSE Kabupaten Tebo")
        self.ask("page show")

    def archive(self):
        os.mkdir(self.path("archive"))
        self.ask("archive key", "--to", self.path("archive/archive.key"))
        config = self.path("archive/archive.toml", ARCHIVE_ON_DISK)
        for command in ("run", "verify"):
            self.ask(f"archive {command}", "--config", config)
        self.ask("archive restore", "--config", config, "--to", self.path("from-archive"))
        self.ask("archive give-up", "--reason", "it was a trial")

    def members(self):
        self.ask("config set", "--solo-after", "60")
        self.ask("member add", f"arsip={self.cluster['arsip'].address}")
        self.cluster.wait_level()
        self.ask("member remove", "arsip")
        self.cluster["arsip"].write_config([])
        self.cluster["arsip"].reload()
        self.ask("log remove", "--log", LOG, "--at", "arsip", "--to", self.path("removed"), node="arsip")
        self.cluster.nodes.pop("arsip").stop()
        self.ask("switchover", "--to", "jambi")
        self.cluster.wait_level()

    def two_histories(self):
        """Each site goes on alone. Then the records of tebo go to quarantine."""
        cluster = self.cluster
        for alone, other in (("tebo", "jambi"), ("jambi", "tebo")):
            cluster[other].kill9()
            if not cluster[alone].running():
                cluster.start(alone)
            self.ask("approve", alone)
            self.ask("failover", "--to", alone, "--without", other, "--accept-loss")
            self.append(f"text of {alone}")
            self.append(f"bytes of {alone}", b"\xff\x00")
            for command in ("status", "report", "log list", "hub status", "verify"):
                self.ask(command)
        cluster.failover("jambi", "tebo", options=["--accept-loss"])  # now its epoch is the higher one
        cluster.start("tebo")
        wait_for("tebo to see both histories", lambda: cluster["tebo"].labelled("kembar_alarm", id="log-stopped"))
        self.note_metrics(*cluster)
        self.ask("repair", "--node", "tebo")
        cluster.wait_level()
        for command in ("list", "show", "export", "resubmit"):
            self.ask(f"quarantine {command}")
        wait_for("the alarm about quarantine", lambda: cluster["tebo"].metric("kembar_log_quarantines"))
        self.ask("acknowledge", "tebo")


class Hub(Finder):
    def test_bucket(self):
        hub = self.make_cluster("jambi")["jambi"]
        set_refusing_bucket(self, hub)
        self.note_metrics(hub.start())
        self.compare("hub")


class Capture(Finder, PgTest):
    def test_capture(self):
        os.chmod(self.folder, 0o755)  # the server of a drill runs as postgres where we are root
        self.server = self.start_server()
        self.dsn = self.server.create_database(DATABASE)
        self.server.sql(DATABASE, SCHEMA)
        self.uploads = self.path("uploads")
        for number in (1, 2, 3):
            os.makedirs(f"{self.uploads}/paket/{number}")
            self.path(f"uploads/paket/{number}/a.pdf", f"offer {number}")
        self.cluster = self.start_cluster("tebo", "jambi")
        agent, sink = self.start_agents()
        self.ask("drill run", "--dir", self.folder, "--config", self.path("drill.toml", DRILL))
        self.note_toml("drill", DRILL)
        wait_for("both nodes to know of the drill", lambda: all(
            node.metric("kembar_log_drill_seconds") is not None for node in self.cluster))
        self.server.sql(DATABASE, "INSERT INTO dokumen VALUES (9, NULL, NULL, 1); DELETE FROM dokumen WHERE id = 9")
        wait_for("a row without a package", lambda: agent.metric("kembar_agent_unmapped_rows_total"))
        self.note_metrics(agent, sink, *self.cluster)
        self.note_routes(agent)
        wait_for("both sites to have a moment",
                 lambda: all(node["data_until"] for node in self.cluster.status()["nodes"]), 90)
        wait_for("a recovery point with the last write",
                 lambda: any(source["last_write"] for source in self.cluster.status()["sources"]), 90)
        self.cluster.wait_level()
        for command in ("status", "report", "drill list", "recovery", "source list", "cut list", "log read"):
            self.ask(command)
        self.ask("space")
        self.ask("incident accept", "--table", "kembar.canary", "--undo")
        self.ask("incident expect", "--for", "1h")
        self.ask("mapping propose", "--dsn", self.dsn, "--dir", self.uploads)
        self.ask("mapping check", self.path("mapping.toml"), "--dsn", self.dsn, "--dir", self.uploads)
        self.ask("sink promote", "--dsn", self.server.dsn("siaga"), "--dir", self.path("warm"))
        self.server.sql(DATABASE, "INSERT INTO dokumen VALUES (4, 3, '/srv/paket/3/never.pdf', 1), (5, 4, NULL, 1)")
        self.server.sql(DATABASE, "DELETE FROM dokumen WHERE id = 5")
        self.wait_captured(agent)
        wait_for("the file to be missing, and no longer arriving",
                 lambda: self.cluster.try_ctl("--output", "json", "package", "show", "paket/3").json()["flaws"], 90)
        self.ask("package show", "paket/3", "--payload")
        self.ask("audit", "--dsn", self.dsn, "--dir", self.uploads)
        self.releases()
        agent.stop()
        self.note_json("kembar-agent --check", run(program("kembar-agent"), "--config", agent.config_path, "--check",
                                                   "--json"))
        self.damaged_database()
        self.damaged_directory()
        for command in ("move", "resume", "retire"):
            self.ask(f"source {command}", "documents/epns")
        self.compare("capture")

    def start_agents(self):
        agent, sink = Agent("epns", self.path("agent")), Agent("siaga", self.path("sink"))
        self.agents += [agent, sink]
        agent.write_sections(self.cluster, f'[postgres]\nname = "epns"\ndsn = "{self.dsn}"\n{OFTEN_KEYS}'
                                           f'mapping = "{self.path("mapping.toml", MAPPING)}"\n[documents]\n'
                                           f'name = "epns"\ndir = "{self.uploads}"\nsettle_ms = 100\n')
        attach(agent, self.cluster, self.server)
        self.wait_captured(agent.start())
        self.note_toml("mapping", MAPPING)
        wait_no_difference(self.cluster.try_ctl, "documents", "--dir", self.uploads)
        os.mkdir(self.path("warm"))
        sink.write_sections(self.cluster, f'[sink]\ndsn = "{self.server.create_database("siaga")}"\n'
                                          f'[documents_sink]\ndir = "{self.path("warm")}"\n').start()
        wait_for("both sinks to follow", lambda: all(
            sink.labelled(f"kembar_agent_{part}_state", state="following") for part in ("sink", "documents_sink")), 60)
        return agent, sink

    def releases(self):
        def recorded():
            return self.cluster.try_ctl("compare", "documents", "--dir", self.uploads).code == 0

        dump = self.path("uploads/paket/2/dump.sql", "a dump")
        wait_for("the dump", recorded)
        os.remove(dump)
        wait_for("its deletion", recorded)
        order = self.ask("release order", "--path", "paket/2/dump.sql", "--reason", "a mistake")["id"]
        for site in ("tebo", "jambi"):
            self.ask("release sign", order, "--at", site)
        self.ask("release list")
        self.ask("release cancel", order)

    def damaged_database(self):
        other = self.start_server("other")  # it lacks a role, so the restore leaves something out
        dsn = other.create_database("pulih")
        self.ask("restore postgres", "--dsn", dsn, "--left-out", self.path("left-out.sql"))
        other.sql("pulih", "INSERT INTO dokumen VALUES (5, 4, NULL, 1); UPDATE paket SET nama = 'lain'")
        for options in ([], ["--overwrite"]):
            self.ask("restore postgres", "--dsn", dsn, "--package", "paket/4", *options)
        other.sql("pulih", DAMAGE)
        self.ask("compare postgres", "--dsn", dsn, "--thresholds", self.path("thresholds.toml", THRESHOLDS))
        self.note_toml("thresholds", THRESHOLDS)

    def damaged_directory(self):
        shutil.rmtree(f"{self.uploads}/paket/1")
        self.path("uploads/paket/2/a.pdf", "another offer")
        os.mkdir(f"{self.uploads}/paket/9")
        self.path("uploads/paket/9/a.pdf", "new")
        self.ask("compare documents", "--dir", self.uploads)
        self.ask("audit", "--dir", self.uploads)
        self.ask("restore documents", "--to", self.uploads)


class Rules(unittest.TestCase):
    LISTED = {"command k run", "option k run --to: text, required", "json k .a: number", "json k .b: null"}

    def test_the_answer_of_each_command_is_listed(self):
        lines = set().union(*interfaces.read_list()[1].values())
        commands = {line.removeprefix("command ") for line in lines if line.startswith("command kembarctl ")}
        groups = {command.rsplit(" ", 1)[0] for command in commands}
        answering = {line.removeprefix("json ").split(" .")[0] for line in lines if line.startswith("json ")}
        self.assertEqual(commands - groups - answering, {"kembarctl check", "kembarctl completion bash"})  # no JSON

    def test_what_goes_or_changes_is_a_breach(self):
        found = {"command k run", "option k run --at: text, required", "json k .a: text", "json k .b: null"}
        self.assertEqual(interfaces.broken(self.LISTED, found), [
            "json k .a: number (now: text)", "option k run --to: text, required (now: gone)",
            "option k run --at (new, and required)"])

    def test_what_grows_is_only_unlisted(self):
        new = {"option k run --to: text", "json k .b: text", "command k new", "option k new --to: text, required"}
        found = {"command k run", "json k .a: number", "json k .a: null", *new}
        self.assertEqual(interfaces.broken(self.LISTED, found), [])
        self.assertEqual(interfaces.unlisted(self.LISTED, found), new)
        self.assertEqual(interfaces.new_names(self.LISTED, found | {"json k .b[]: text"}),
                         {"command k new", "option k new --to"})


if __name__ == "__main__":
    sys.argv = [word for word in sys.argv if word != "--update"]
    main()
