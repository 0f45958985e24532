# SPDX-License-Identifier: Apache-2.0
"""The applications that an `Office` can run. spse_office.py has the demo's SPSE."""
import hashlib
import os
import shutil

from documents_case import MAPPING, read
from pg_case import DATABASE

USER, OTHER_USER = "daemon", "bin"
TENDER_TABLES = """
CREATE TABLE paket (id serial PRIMARY KEY, nama text, diubah timestamp);
CREATE TABLE sesi (nama text);
CREATE FUNCTION cap() RETURNS trigger LANGUAGE plpgsql AS 'BEGIN NEW.diubah = now(); RETURN NEW; END';
CREATE TRIGGER cap BEFORE INSERT ON paket FOR EACH ROW EXECUTE PROCEDURE cap();
INSERT INTO paket (nama) SELECT 'Jalan 200 m² ' || n FROM generate_series(1, 50) n;
SELECT lo_from_bytea(7001, 'kontrak'), lo_from_bytea(7002, 'adendum'), lo_from_bytea(7003, 'rekap');
"""
OF_THE_ADMINISTRATOR = """
CREATE ROLE laporan LOGIN; CREATE ROLE pembaca; GRANT pembaca TO laporan; GRANT laporan TO kembar;
ALTER ROLE laporan SET datestyle TO 'SQL, DMY';
SELECT format('ALTER ROLE laporan IN DATABASE %I SET search_path TO arsip, public', current_database()) \\gexec
CREATE TABLE rekap (id int PRIMARY KEY); ALTER TABLE rekap OWNER TO laporan;
ALTER LARGE OBJECT 7003 OWNER TO laporan;
GRANT SELECT ON paket TO pembaca;
"""
BID_TABLES = """
CREATE TABLE paket (id int PRIMARY KEY, nama text);
CREATE TABLE konten (id int PRIMARY KEY, jalur text, ukuran int);
CREATE TABLE penawaran (id int PRIMARY KEY, paket int REFERENCES paket, isi text, berkas text, konten int);
INSERT INTO paket SELECT n, 'Jembatan ' || n FROM generate_series(1, 7) n;
INSERT INTO konten VALUES (40, '4.doc', 5);
INSERT INTO penawaran VALUES (1, 1, 'bid 1', NULL, NULL), (2, 2, NULL, '2.doc', NULL), (3, 3, NULL, '3.doc', NULL),
  (4, 4, NULL, NULL, 40), (5, 5, NULL, '5.doc', NULL), (6, 6, NULL, NULL, NULL);
"""
BID_RULES = MAPPING + """
[[package]]
table = "public.paket"
prefix = "paket/"
title = "nama"
[[member]]
table = "public.penawaran"
column = "paket"
parent = "public.paket"
[[document_column]]
table = "public.penawaran"
column = "berkas"
[[files]]
table = "public.konten"
number = "id"
path = "jalur"
size = "ukuran"
[[attachment]]
table = "public.penawaran"
column = "konten"
"""
BY_PATH = "paket/6/surat 'asli'.doc"  # no row names it
JOB = """
UPDATE penawaran SET isi = NULL, berkas = '1.doc' WHERE id = 1;
UPDATE penawaran SET berkas = 'renamed.doc' WHERE id = 2;
UPDATE penawaran SET berkas = '3.pdf' WHERE id = 3;
UPDATE konten SET ukuran = 12;
UPDATE penawaran SET isi = 'bid ' || id, berkas = NULL WHERE id IN (5, 6);
INSERT INTO penawaran VALUES (7, 7, NULL, 'new.doc', NULL);
"""


class Application:
    """A database, the rules of its mapping, and an empty folder for the uploads of the user USER."""

    NEEDS_ROOT = True

    def __init__(self, schema, rules):
        self.schema, self.rules = schema, rules

    def install(self, office):
        office.tebo.create_database(self.schema)
        os.makedirs(office.tebo.dir)
        shutil.chown(office.tebo.dir, USER, USER)


class Tenders(Application):
    """Has much that a takeover must bring: roles, rights, a trigger, large objects, owners and empty directories."""

    def __init__(self, more_schema="", more_rules=""):
        super().__init__(TENDER_TABLES + more_schema,
                         '[[package]]\ntable = "public.paket"\nprefix = "paket/"\n' + MAPPING + more_rules)
        self.bids = 0

    def install(self, office):
        super().install(office)
        site, self.random = office.tebo, office.random
        site.server.admin.sql(DATABASE, OF_THE_ADMINISTRATOR)
        os.makedirs(f"{site.dir}/kosong/dalam")
        for path, mode in (("", 0o750), ("kosong", 0o2770), ("kosong/dalam", 0o2770)):
            shutil.chown(os.path.join(site.dir, path), USER, USER)
            os.chmod(os.path.join(site.dir, path), mode)
        site.upload("paket/1/penawaran.pdf", self.random.randbytes(1_200_000))
        site.upload("paket/2/laporan.pdf", b"of another user", OTHER_USER, 0o644)

    def store_bid(self, site):
        self.bids += 1
        site.upload(f"paket/{self.bids}/baru/penawaran.pdf", self.random.randbytes(5_000))
        site.server.sql(DATABASE, f"INSERT INTO paket (nama) VALUES ('Penawaran {self.bids}')")


class Bids(Application):
    """Each bid lies in its row, or in a file that a path or a number leads to. A job moves them between these."""

    def __init__(self):
        super().__init__(BID_TABLES, BID_RULES)

    def install(self, office):
        super().install(office)
        for number in range(2, 7):
            office.tebo.upload(BY_PATH if number == 6 else f"{number}.doc", b"bid %d" % number)

    def run_job(self, site):
        for path, content in (("1.doc", b"bid 1"), ("3.pdf", b"bid 3 as PDF"), ("4.doc", b"bid 4 as PDF"),
                              ("new.doc", b"bid 7")):
            site.upload(path, content)
        os.rename(f"{site.dir}/2.doc", f"{site.dir}/renamed.doc")
        site.server.sql(DATABASE, JOB)
        for path in ("3.doc", "5.doc", BY_PATH):
            os.remove(f"{site.dir}/{path}")

    def unreadable(self, site):
        """The bids from before the job that SPSE cannot open at this site."""
        lost = []
        for line in site.server.sql(DATABASE, """
                SELECT format('%s,%s,%s,%s', p.id, isi, coalesce(berkas, jalur), ukuran)
                FROM penawaran p LEFT JOIN konten k ON k.id = p.konten WHERE p.id < 7 ORDER BY p.id""").splitlines():
            number, content, path, size = line.split(",")
            path = f"{site.dir}/{path or BY_PATH}"
            if not content and os.path.exists(path):
                content = read(path).decode()
            if not content.startswith(f"bid {number}") or size not in ("", str(len(content))):
                lost.append(int(number))
        return lost


class HashedBids(Bids):
    """As in SPSE, a new bid leads to its file by a number, and the file's row has its hash."""

    def __init__(self):
        super().__init__()
        self.schema += "ALTER TABLE konten ADD sidik text"
        self.rules = self.rules.replace('size = "ukuran"', 'size = "ukuran"\nhash = "sidik"\nalgorithm = "md5"')

    def bid(self, site, package, number):
        content = b"bid %d for %d" % (number, package)
        site.upload(f"{number}.doc", content)
        site.server.admin.sql(DATABASE, f"""BEGIN;
            INSERT INTO konten VALUES ({number}, '{number}.doc', {len(content)}, '{hashlib.md5(content).hexdigest()}');
            INSERT INTO penawaran VALUES ({number}, {package}, NULL, NULL, {number}); COMMIT""")

    def new_bids(self, site):
        """Their numbers by the rows, and by the files."""
        rows = site.server.admin.rows(DATABASE, "SELECT id FROM penawaran WHERE id > 99 ORDER BY 1")
        return [int(row[0]) for row in rows], [n for n in range(100, 110) if os.path.exists(f"{site.dir}/{n}.doc")]
