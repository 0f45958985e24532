# SPDX-License-Identifier: Apache-2.0
"""Invented applications for the tests of `mapping propose`. Each has other names, and another way to its files.

An application writes rows and files as a real one does, one package after the other, and remembers which files and
tables belong to packages.
"""
import base64
import collections
import datetime
import hashlib
import json
import os
import random
import uuid

WIB = datetime.timezone(datetime.timedelta(hours=7))
WORKS = ["Pembangunan Jembatan", "Rehabilitasi Sekolah", "Pengadaan Obat", "Peningkatan Jalan"]


class Application:
    SCHEMA = ""
    OUTSIDE: set[str] = set()  # the tables that belong to no package

    def __init__(self, uploads: str, packages: int = 8) -> None:
        self.uploads, self.random = uploads, random.Random(type(self).__name__)
        self.statements: list[str] = []
        self.counters: collections.Counter[str] = collections.Counter()
        self.needs: dict[str, set[str]] = collections.defaultdict(set)  # the files of each package
        self.now = datetime.datetime(2025, 11, 27, 9, tzinfo=WIB)
        self.begin()
        for number in range(packages):
            self.package(f"{WORKS[number % 4]} Desa {number + 1}", self.random.randrange(200, 9000) * 10**6)

    def begin(self) -> None:
        raise NotImplementedError

    def package(self, title: str, value: int) -> None:
        raise NotImplementedError

    def sql(self) -> str:
        return "BEGIN;" + self.SCHEMA + "\n".join(self.statements) + "COMMIT;"

    def next(self, sequence: str) -> int:
        self.counters[sequence] += 1
        return self.counters[sequence]

    def insert(self, table: str, *values: object) -> None:
        texts = ["NULL" if value is None else "'" + str(value).replace("'", "''") + "'" for value in values]
        self.statements.append(f"INSERT INTO {table} VALUES ({', '.join(texts)});")

    def content(self) -> bytes:
        """The next upload. It comes some hours after the last one."""
        self.now += datetime.timedelta(minutes=self.random.randrange(30, 1500))
        return self.random.randbytes(self.random.randrange(500, 4000))

    def store(self, path: str, content: bytes, package: str | None) -> None:
        os.makedirs(os.path.dirname(os.path.join(self.uploads, path)), exist_ok=True)
        with open(os.path.join(self.uploads, path), "wb") as file:
            file.write(content)
        if package:
            self.needs[package].add(path)

    def token(self) -> str:
        return str(uuid.UUID(int=self.random.getrandbits(128)))


class Spse(Application):
    """SPSE's chain, without any foreign key. All keys count from the same start and end in the office's three digits.
    A number has several rows, and the absolute path is a field of JSON in a text column."""
    SCHEMA = """
    CREATE TABLE satuan_kerja (stk_id numeric PRIMARY KEY, stk_nama text);
    CREATE TABLE rekanan (rkn_id numeric PRIMARY KEY, rkn_nama text, kbp_id numeric);
    CREATE TABLE ijin_usaha (ius_id numeric PRIMARY KEY, rkn_id numeric, ius_id_attachment numeric);
    CREATE TABLE paket (pkt_id numeric PRIMARY KEY, stk_id numeric, pkt_nama text, pkt_pagu numeric, pkt_status int);
    CREATE TABLE lelang_seleksi (lls_id numeric PRIMARY KEY, pkt_id numeric, lls_versi_lelang int);
    CREATE TABLE dok_persiapan (dp_id numeric PRIMARY KEY, pkt_id numeric, dp_spek numeric, dp_sskk_attachment numeric);
    CREATE TABLE peserta (psr_id numeric PRIMARY KEY, lls_id numeric, rkn_id numeric, psr_harga numeric);
    CREATE TABLE dok_penawaran (dok_id numeric PRIMARY KEY, psr_id numeric, dok_jenis int, dok_id_attachment numeric);
    CREATE TABLE content (ctn_id_content numeric, ctn_versi int, blb_date_time timestamp, blb_path text,
                          blb_ukuran bigint, blb_hash text, PRIMARY KEY (ctn_id_content, ctn_versi));
    """
    OUTSIDE = {"public.satuan_kerja", "public.rekanan", "public.ijin_usaha"}

    def key(self, table: str) -> int:
        return self.next(table) * 1000 + 509

    def attachment(self, package: str | None, *names: str) -> int:
        number = self.key("content")
        for version, name in enumerate(names):
            content = self.content()
            path = f"{self.now:%Y/%m/%d}/{number}/{name}"
            self.store(path, content, package)
            self.insert("content", number, version, self.now.replace(tzinfo=None),
                        json.dumps({"filename": name, "filepath": "/home/file/file_prod/" + path}), len(content),
                        hashlib.md5(content).hexdigest())
        return number

    def begin(self) -> None:
        for n in range(1, 11):
            self.insert("satuan_kerja", self.key("stk"), f"Dinas Nomor {n}")
            vendor = self.key("rkn")
            self.insert("rekanan", vendor, f"CV Karya {n}", 1 + n % 3)
            self.insert("ijin_usaha", self.key("ius"), vendor, self.attachment(None, "siup.pdf"))
        self.terms = self.attachment("all", "sskk baku.pdf")
        self.shared = self.needs.pop("all")

    def package(self, title: str, value: int) -> None:
        key, tender = self.key("pkt"), self.key("lls")
        name = f"paket/{key}"
        self.insert("paket", key, self.random.randrange(1, 11) * 1000 + 509, title, value, 1)
        self.insert("lelang_seleksi", tender, key, 1)
        shares = key % 3000 == 509
        self.insert("dok_persiapan", self.key("dp"), key, self.attachment(name, "spek.pdf"),
                    self.terms if shares else None)
        self.needs[name] |= self.shared if shares else set()
        for vendor in self.random.sample(range(1, 11), 2):
            bidder = self.key("psr")
            self.insert("peserta", bidder, tender, vendor * 1000 + 509, value - vendor * 10**6)
            self.insert("dok_penawaran", self.key("dok"), bidder, 2, self.attachment(name, "harga.rhs", "teknis.rhs"))


class Portal(Application):
    """Serial keys, and only some foreign keys. A table of its own joins bids and files. No column has the path: it is
    made of the day in Jakarta, the padded number and the name."""
    SCHEMA = """
    CREATE SCHEMA app;
    CREATE TABLE app.departments (id int PRIMARY KEY, name text);
    CREATE TABLE app.suppliers (id int PRIMARY KEY, name text, staff int, licence_upload_id int);
    CREATE TABLE app.tenders (id int PRIMARY KEY, department_id int REFERENCES app.departments, subject text,
                              budget numeric(16, 2), lot_count int, notice int);
    CREATE TABLE app.lots (id int PRIMARY KEY, tender_id int, position int, quantity int);
    CREATE TABLE app.offers (id int PRIMARY KEY, lot_id int REFERENCES app.lots, supplier_id int, price numeric);
    CREATE TABLE app.offer_uploads (offer_id int, upload_id int, PRIMARY KEY (offer_id, upload_id));
    CREATE TABLE app.uploads (id int PRIMARY KEY, stored_at timestamptz, original text, bytes int, digest bytea);
    CREATE TABLE app.holidays (id int PRIMARY KEY, month int, day int);
    """
    OUTSIDE = {"app.departments", "app.suppliers", "app.holidays"}

    def upload(self, package: str | None, name: str) -> int:
        number, content = self.next("upload"), self.content()
        self.store(f"store/{self.now:%Y-%m/%d}/{number:08}_{name}", content, package)
        self.insert("app.uploads", number, self.now, name, len(content), "\\x" + hashlib.sha256(content).hexdigest())
        return number

    def begin(self) -> None:
        for n in range(1, 9):
            self.insert("app.departments", n, f"Department {n}")
            self.insert("app.holidays", n, n, self.random.randrange(1, 9))
            self.insert("app.suppliers", n, f"Supplier {n}", self.random.randrange(1, 30), self.upload(None, "l.pdf"))

    def package(self, title: str, value: int) -> None:
        tender = self.next("tender")
        name = f"tenders/{tender}"
        self.insert("app.tenders", tender, self.random.randrange(1, 9), title, value, 2, self.upload(name, "n.pdf"))
        for position in (1, 2):
            lot, offer = self.next("lot"), self.next("offer")
            self.insert("app.lots", lot, tender, position, self.random.randrange(1, 20))
            self.insert("app.offers", offer, lot, self.random.randrange(1, 9), value // 3)
            for file in ("price list.xlsx", "drawing.dwg"):
                self.insert("app.offer_uploads", offer, self.upload(name, file))


class Opaque(Application):
    """No name says anything, and nothing is declared. Keys are UUIDs or have gaps, an array holds the numbers, and
    files are stored under their hash."""
    SCHEMA = """
    CREATE TABLE t01 (c1 uuid PRIMARY KEY, c2 text);
    CREATE TABLE t02 (c1 bigint PRIMARY KEY, c2 varchar(200), c3 bigint, c4 uuid);
    CREATE TABLE t03 (c1 uuid PRIMARY KEY, c2 bigint, c3 uuid, c4 int);
    CREATE TABLE t04 (c1 int PRIMARY KEY, c2 uuid, c3 text[]);
    CREATE TABLE t05 (c1 text PRIMARY KEY, c2 jsonb);
    CREATE TABLE t06 (c1 int PRIMARY KEY, c2 uuid, c3 text);
    """
    OUTSIDE = {"public.t01", "public.t06"}

    def blob(self, package: str | None) -> str:
        content, number = self.content(), self.token()[:13]
        digest = hashlib.sha1(content).hexdigest()
        self.store(f"{digest[:2]}/{digest[2:4]}/{digest}", content, package)
        self.insert("t05", number, json.dumps({"a": {"x": digest, "y": len(content)}, "b": 1}))
        return number

    def begin(self) -> None:
        self.firms = [self.token() for _ in range(6)]
        for n, firm in enumerate(self.firms):
            self.insert("t01", firm, f"PT Maju {n}")
            self.insert("t06", n + 1, firm, self.blob(None))

    def package(self, title: str, value: int) -> None:
        key = self.next("t02") * 100 + self.random.randrange(100)
        self.insert("t02", key, title, value, self.random.choice(self.firms))
        for firm in self.random.sample(self.firms, 2):
            bid = self.token()
            self.insert("t03", bid, key, firm, self.random.randrange(1, 9))
            self.insert("t04", self.next("t04"), bid, "{" + ",".join(self.blob(f"t02/{key}") for _ in "ab") + "}")


class Envelopes(Application):
    """The bid points at an envelope, and the files point at the envelope, too. Bids refer to a code, not to the key.
    The folder and the name are two columns, and the hash is in base64."""
    SCHEMA = """
    CREATE TABLE "Pengadaan" ("Id" serial PRIMARY KEY, "Kode" text UNIQUE, "Judul" text, "Nilai" bigint);
    CREATE TABLE "Penyedia" ("Id" serial PRIMARY KEY, "Nama" text, "SampulId" int);
    CREATE TABLE "Sampul" ("Id" serial PRIMARY KEY, "Dibuat" date);
    CREATE TABLE "Tawaran" ("Id" serial PRIMARY KEY, "Kode" text, "PenyediaId" int, "SampulId" int);
    CREATE TABLE "Isi" ("Id" serial PRIMARY KEY, "SampulId" int, "Folder" text, "Nama" text, "Sidik" text, "Byte" text);
    """
    OUTSIDE = {"public.Penyedia"}

    def envelope(self, package: str | None) -> int:
        number = self.next("envelope")
        self.insert('"Sampul"', number, self.now.date())
        folder = self.token()[:8]
        for name in ("surat penawaran.pdf", "jaminan.pdf"):
            content = self.content()
            self.store(f"arsip/{folder}/{name}", content, package)
            self.insert('"Isi"', self.next("file"), number, f"/mnt/lama/arsip/{folder}/", name,
                        base64.b64encode(hashlib.md5(content).digest()).decode(), len(content))
        return number

    def begin(self) -> None:
        for n in range(1, 6):
            self.insert('"Penyedia"', n, f"CV Sinar {n}", self.envelope(None))

    def package(self, title: str, value: int) -> None:
        key = self.next("package")
        code = f"027/{key:03}/2026"
        self.insert('"Pengadaan"', key, code, title, value)
        for vendor in self.random.sample(range(1, 6), 2):
            self.insert('"Tawaran"', self.next("bid"), code, vendor, self.envelope(f"Pengadaan/{key}"))


class TwoKinds(Application):
    """Two tables of packages in two schemas, whose keys overlap. There is no table of files: each row has its own
    path, if it has a file. One table is partitioned, and one has no key."""
    SCHEMA = """
    CREATE SCHEMA lelang; CREATE SCHEMA langsung;
    CREATE TABLE pegawai (id int PRIMARY KEY, nama text, foto text);
    CREATE TABLE lelang.pekerjaan (id int PRIMARY KEY, uraian text, hps numeric, id_pegawai int, kak text, kak_b int,
                                   kak_sum text);
    CREATE TABLE lelang.surat (id int PRIMARY KEY, id_pekerjaan int, lokasi text, besar int, cek char(40));
    CREATE TABLE lelang.catatan (id_surat int, isi text);
    CREATE TABLE langsung.pekerjaan (id int PRIMARY KEY, uraian text, hps numeric, id_pegawai int);
    CREATE TABLE langsung.nota (id int, id_pekerjaan int, tahun int, berkas json) PARTITION BY LIST (tahun);
    CREATE TABLE langsung.nota_2025 PARTITION OF langsung.nota (PRIMARY KEY (id)) FOR VALUES IN (2025);
    CREATE TABLE langsung.nota_2026 PARTITION OF langsung.nota (PRIMARY KEY (id)) FOR VALUES IN (2026);
    """
    OUTSIDE = {"public.pegawai"}

    def file(self, package: str | None, folder: str) -> tuple[str, int, str]:
        content, path = self.content(), f"{folder}/{self.token()[:10]}.pdf"
        self.store(path, content, package)
        return path, len(content), hashlib.sha1(content).hexdigest().upper()

    def begin(self) -> None:
        for n in range(1, 9):
            self.insert("pegawai", n, f"Pegawai Ke {n}", self.file(None, "foto")[0])

    def package(self, title: str, value: int) -> None:
        key, official = self.next("package"), self.random.randrange(1, 9)
        name = f"pekerjaan/{key}"
        self.insert("lelang.pekerjaan", key, title, value, official, *self.file(name, "kak"))
        for has_file in (True, False, True):
            letter = self.next("letter")
            self.insert("lelang.surat", letter, key, *(self.file(name, "surat") if has_file else [None] * 3))
            self.insert("lelang.catatan", letter, "diterima")
        self.insert("langsung.pekerjaan", key, title, value // 100, official)
        path, size, digest = self.file(f"langsung-{name}", "nota")
        self.insert("langsung.nota", self.next("note"), key, 2025 + key // 5,
                    json.dumps([{"url": path.removeprefix("nota/"), "size": size, "sum": digest}]))


class Messages(Application):
    """Each message has a folder, and no row names a file. The tenders have no amount, and are sorted into queues."""
    SCHEMA = """
    CREATE TABLE antrean (id int PRIMARY KEY, nama text);
    CREATE TABLE tiket (id int PRIMARY KEY, nomor text UNIQUE, judul text, antrean_id int REFERENCES antrean,
                        batas bigint);
    CREATE TABLE pesan (id int PRIMARY KEY, tiket_id int REFERENCES tiket, hal text, dibuat timestamp);
    CREATE TABLE riwayat (id int PRIMARY KEY, tiket_id int REFERENCES tiket, dibuat timestamp);
    """

    def begin(self) -> None:
        for name in ("Dinas PUPR", "Dinas Kesehatan"):
            self.insert("antrean", self.next("antrean"), name)

    def package(self, title: str, value: int) -> None:
        key = self.next("tiket")
        self.insert("tiket", key, f"2026{key:06}", title, key % 2 + 1, 0 if key == 1 else int(self.now.timestamp()))
        for ticket in (key, self.random.randint(1, key)):
            message = self.next("pesan")
            self.insert("pesan", message, ticket, title if ticket == key else "Jawaban", self.now)
            for _ in range(2):
                self.insert("riwayat", self.next("riwayat"), ticket, self.now)
            folder = f"{self.now:%Y/%m/%d}/{message}"
            for name in ["isi.txt", *(f"Dokumen Penawaran {message}-{n}.pdf" for n in range(message % 3))]:
                self.store(f"{folder}/{name}", self.content(), f"tiket/{ticket}")
