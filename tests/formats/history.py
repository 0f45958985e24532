# SPDX-License-Identifier: Apache-2.0
"""A small office with a history, played by the programs of any release, and what can be observed of it.

`Office.play` writes every kind of thing that a release can store. `observe` asks the programs what they hold. A later
release must give the same answers from the same directories.
"""
import datetime
import hashlib
import json
import os
import shutil

from cluster import LOG, SOURCE, Agent, payload_of, program, run, wait_for
from documents_case import snapshot

DATABASE, SLOT = "epns_prod", "kembar_epns"
SCHEMA = """
CREATE TABLE paket (pkt_id serial PRIMARY KEY, pkt_nama text, pkt_pagu numeric(18,2), dibuat timestamptz);
CREATE TABLE dokumen (dok_id int PRIMARY KEY, pkt_id int, dok_path text);
CREATE TABLE lampiran (lmp_id int PRIMARY KEY, pkt_id int, lmp_path text);
CREATE TABLE catatan (isi text, nilai float8); ALTER TABLE catatan REPLICA IDENTITY FULL;
INSERT INTO paket (pkt_nama, pkt_pagu, dibuat) SELECT 'Jalan ruas ' || n, n * 125000000.5, '2019-07-08 09:00+07'
  FROM generate_series(1, 5) n;
INSERT INTO dokumen VALUES (1, 1, '/home/file/file_prod/paket/1/penawaran.pdf'), (2, 2, 'paket/2/gambar.pdf'),
  (3, 3, 'paket/3/hilang.pdf');
INSERT INTO lampiran VALUES (1, 1, 'paket/2/gambar.pdf'), (2, 4, 'paket/4/hilang juga.pdf');
INSERT INTO catatan VALUES ('sama', 80.1), ('sama', 80.1), (E'dua\\nbaris', NULL);
SELECT lo_from_bytea(4242, 'objek besar');
"""
CHANGES = """
UPDATE paket SET pkt_nama = 'Jembatan Sumay', pkt_pagu = 9e9 WHERE pkt_id = 2; DELETE FROM paket WHERE pkt_id = 5;
INSERT INTO paket (pkt_nama, pkt_pagu) VALUES ('Obat generik', 187250000.5);
INSERT INTO dokumen VALUES (4, 6, 'paket/6/harga.xls'); DELETE FROM catatan WHERE nilai IS NULL;
ALTER TABLE paket ADD COLUMN catatan text DEFAULT 'bawaan';
"""
MAPPING = """
[[package]]
table = "public.paket"
prefix = "paket/"
title = "pkt_nama"
value = "pkt_pagu"

[[member]]
table = "public.dokumen"
column = "pkt_id"
parent = "public.paket"

[[member]]
table = "public.lampiran"
column = "pkt_id"
parent = "public.paket"

[[document]]
path = "paket/{key}/**"
package = "paket/{key}"

[[document_column]]
table = "public.dokumen"
column = "dok_path"
base = "/home/file/file_prod/"
"""
# The office adds this rule later, when the table's rows are in the log already.
LATER_RULE = '\n[[document_column]]\ntable = "public.lampiran"\ncolumn = "lmp_path"\n'
CONTRACTS = """\
package,title,unit,value,method,vendor,contract_number,contract_date,recommendation_letter,attachments
manual/1,Meja kantor,Dinas PUPR,{value},Pengadaan Langsung,CV Maju,027/SPK/2019,2019-08-05,,spk.pdf
manual/2,Obat,RSUD,187250000.50,Pengadaan Langsung,PT Sehat,028/SPK/2019,2019-08-06,123/LKPP/2019,
"""
TABLES = ("paket", "dokumen", "lampiran", "catatan")


def now():
    return datetime.datetime.now(datetime.timezone.utc).isoformat()


def rows_of(server, database):
    rows = {table: sorted(server.sql(database, f"SELECT to_json(t) FROM {table} t").split("\n")) for table in TABLES}
    return {**rows, "large object": server.sql(database, "SELECT md5(lo_get(4242))")}


def files_of(folder):
    """Without Kembar's own files."""
    return {os.fsdecode(path): list(facts) for path, facts in sorted(snapshot(folder).items())
            if not path.startswith(b".kembar-")}


def observe(cluster, at, as_of=None):
    """What one node says about the packages."""
    moment = ["--as-of", as_of] if as_of else []
    packages = cluster.ctl_json("--log", LOG, "package", "list", "--at", at, *moment)
    return {one["package"]: [one["title"], one["value"], one["unit"], one["missing_documents"]] for one in packages}


def observe_contracts(cluster):
    keys = ("package", "contract_number", "value", "attachments", "entered", "spse_code")
    contracts = cluster.ctl_json("manual", "list", "--all")
    for contract in contracts:
        contract["attachments"] = [{key: one[key] for key in ("name", "path", "size")}
                                   for one in contract["attachments"]]
    return [{key: contract[key] for key in keys} for contract in contracts]


def observe_quarantine(cluster):
    keys = ("node", "id", "origin", "first_index", "last_index", "records", "packages")
    return [{key: entry[key] for key in keys} for entry in cluster.ctl_json("quarantine", "list")]


def versions_of(records):
    """Every version of every row, document, import and append, with its place and time."""
    def is_kept(record):
        own = record["package"] == "-" and not record["item"].startswith(("row/", "document/", "large-object/"))
        return not own and not record["item"].startswith(("reference/", "manual/", "manual-entered/"))

    return [[one["index"], datetime.datetime.fromisoformat(one["time"]).timestamp(), one["kind"], one["source"],
             one["position"], one["package"], one["item"], hashlib.sha256(payload_of(one)).hexdigest()]
            for one in records if is_kept(one)]


class Office:
    """The sites tebo and jambi, a database and uploads that an agent captures, and files to import."""

    def __init__(self, cluster, server):
        self.cluster, self.server, self.folder = cluster, server, cluster.folder
        self.uploads = os.path.join(self.folder, "uploads")
        self.agent = Agent("epns", os.path.join(self.folder, "agent"))
        self.moments = []

    def write(self, name, content, mode=0o640):
        path = os.path.join(self.folder, name)
        os.makedirs(os.path.dirname(path), exist_ok=True)
        with open(path + ".part", "wb") as file:
            file.write(content if isinstance(content, bytes) else content.encode())
        os.chmod(path + ".part", mode)
        os.rename(path + ".part", path)
        return path

    def configure_agent(self, mapping):
        self.write("agent/mapping.toml", mapping)
        self.agent.write_sections(self.cluster, f"""
[postgres]
name = "epns"
dsn = "{self.server.dsn(DATABASE)}"
slot = "{SLOT}"
mapping = "mapping.toml"
canary_every_s = 2
sequences_every_s = 1
schema_check_every_s = 1
large_objects_every_s = 1

[documents]
name = "file_prod"
dir = "{self.uploads}"
settle_ms = 200
exclude = ["**/*.part"]
""")

    def wait_log_equal(self):
        def equal():
            assert self.agent.running(), self.agent.log_tail()
            checks = (("postgres", "--dsn", self.server.dsn(DATABASE)), ("documents", "--dir", self.uploads))
            return all(self.cluster.try_ctl("compare", *check).code == 0 for check in checks)

        wait_for("the log to equal database and uploads", equal, 120)
        self.cluster.wait_level()

    def wait_record(self, what, fits):
        wait_for(what, lambda: any(map(fits, self.cluster.records())), 120)

    def note_moment(self):
        self.wait_log_equal()
        self.moments.append({"time": now(), "rows": rows_of(self.server, DATABASE), "files": files_of(self.uploads)})

    def play(self):
        """The nodes run and have a log. At the end, jambi is the primary, and the agent runs."""
        self.play_imports()
        self.server.create_database(DATABASE)
        self.server.sql(DATABASE, SCHEMA)
        self.write("uploads/paket/1/penawaran.pdf", "penawaran pertama")
        self.write("uploads/paket/2/gambar.pdf", b"gambar " * 330_000, 0o600)  # three chunks
        self.write("uploads/paket/2/kosong", "")
        self.write("uploads/lain/é ä.txt", "tanpa paket")
        self.configure_agent(MAPPING)
        self.agent.start()
        self.wait_record("the large object", lambda record: record["item"] == "large-object/4242/0")
        self.wait_log_equal()
        self.agent.terminate()  # an agent of format 1 looks at once for missing documents when it starts
        self.agent.start()
        wait_for("a missing document to count", lambda: observe(self.cluster, "jambi")["paket/3"][3] == 1, 120)
        self.note_moment()

        self.server.sql(DATABASE, CHANGES)
        self.write("uploads/paket/1/penawaran.pdf", "penawaran kedua")
        self.write("uploads/paket/6/harga.xls", "harga")
        os.remove(os.path.join(self.uploads, "paket/2/kosong"))
        self.wait_record("the column", lambda one: one["item"] == "schema/pre-data" and b"bawaan" in payload_of(one))
        self.wait_log_equal()
        self.agent.terminate()
        self.play_sites()
        self.configure_agent(MAPPING + LATER_RULE)
        self.agent.start()
        wait_for("the later rule to count", lambda: observe(self.cluster, "jambi")["paket/4"][3] == 1, 120)
        self.note_moment()

    def play_imports(self):
        sample = self.write("imports/rup.json", "")
        made = run("python3", "-B", os.path.join(SOURCE, "deploy/sample/make_sample.py"), "--packages", 12, sample)
        assert made.code == 0, str(made)
        self.cluster.ctl("import", "rup", sample)
        self.write("imports/spk.pdf", "surat perintah kerja")
        for value in (15_000_000, 150_000_000):
            self.cluster.ctl("import", "manual", self.write("imports/manual.csv", CONTRACTS.format(value=value)))
        self.cluster.ctl("manual", "entered", "--package", "manual/1", "--contract", "027/SPK/2019",
                         "--spse-code", "77")

    def play_sites(self):
        """A restart, other modes, a time alone, and a failover that leaves a record behind."""
        cluster = self.cluster
        tebo, jambi = cluster["tebo"], cluster["jambi"]
        tebo.kill9()
        tebo.start()
        cluster.wait_level()
        cluster.ctl("--yes", "config", "set", "--mode", "max-availability", "--solo-after", "1")
        cluster.wait_level()
        jambi.terminate()
        assert cluster.append("sendiri", "while tebo was alone").code == 0
        jambi.start()
        cluster.wait_level()
        cluster.ctl("--yes", "config", "set", "--mode", "max-protection")
        cluster.wait_level()
        jambi.terminate()
        assert cluster.append("tertinggal", "never acknowledged", "--timeout", "1").code != 0
        tebo.kill9()
        jambi.start()
        cluster.failover("jambi", "tebo")
        tebo.start()
        wait_for("tebo to count again", lambda: (cluster.status() or {}).get("left_out") == [])
        cluster.wait_level()

    def describe(self):
        """What the programs that run now say. The agent must be stopped."""
        cluster = self.cluster
        cluster.wait_level()
        for moment in self.moments:
            moment["packages"] = observe(cluster, "jambi", moment["time"])
        records = cluster.records()
        return json.loads(json.dumps({
            "records": len(records), "versions": versions_of(records), "moments": self.moments,
            "contracts": observe_contracts(cluster), "quarantine": observe_quarantine(cluster)}))

    def fill_warm_directory(self):
        """Only releases whose agent has a [documents_sink] can do this."""
        warm = os.path.join(self.folder, "warm")
        os.mkdir(warm)
        sink = Agent("siaga", os.path.join(self.folder, "sink"))
        sink.write_sections(self.cluster, f'[documents_sink]\ndir = "{warm}"\nat = "tebo"\n')
        if run(program("kembar-agent"), "--config", sink.config_path, "--print-config").code:
            shutil.rmtree(sink.folder)
            return os.rmdir(warm)
        sink.start()
        wait_for("the warm directory", lambda: sink.metric("kembar_agent_documents_sink_lag_seconds") == 0)
        sink.terminate()
