# SPDX-License-Identifier: Apache-2.0
"""An invented SPSE, for the demo and the tests. It knows nothing of Kembar.

All values are invented, but they have the shapes of a real regency's year: a tender's code differs from its package's
key, and both have eleven digits. Titles have 20 to 120 characters, and most share their first words. One work unit
buys most. Some tenders were repeated, and have two codes. A row refers to a file only by a number.

Each tender and each bid follows from its number, which counts from 1, and from the time at which the office opened.
"""
import datetime
import random
from dataclasses import dataclass

from make_sample import PLACES, UNITS

Row = tuple[str | int, ...]

# The publicly known names of SPSE's tables and columns. We have chosen the types.
SCHEMA = """
CREATE TABLE satuan_kerja (stk_id numeric PRIMARY KEY, stk_nama text NOT NULL);
CREATE TABLE tahapan (thp_id numeric PRIMARY KEY, thp_name text);
CREATE TABLE rekanan (rkn_id numeric PRIMARY KEY, rkn_nama text NOT NULL);
CREATE TABLE content (ctn_id_content numeric, ctn_versi integer, blb_path text NOT NULL, blb_nama_file text,
                      blb_ukuran bigint, PRIMARY KEY (ctn_id_content, ctn_versi));
CREATE TABLE paket (pkt_id numeric PRIMARY KEY, pkt_nama text NOT NULL, pkt_pagu numeric, kgr_id numeric);
CREATE TABLE paket_satker (pkt_id numeric REFERENCES paket ON DELETE CASCADE, stk_id numeric REFERENCES satuan_kerja,
                           PRIMARY KEY (pkt_id, stk_id));
CREATE TABLE lelang_seleksi (lls_id numeric PRIMARY KEY, pkt_id numeric NOT NULL REFERENCES paket ON DELETE CASCADE,
                             lls_versi_lelang integer NOT NULL);
CREATE TABLE jadwal (dtj_id numeric PRIMARY KEY, lls_id numeric NOT NULL REFERENCES lelang_seleksi ON DELETE CASCADE,
                     thp_id numeric REFERENCES tahapan, dtj_tglawal timestamp, dtj_tglakhir timestamp);
CREATE TABLE dok_lelang (dll_id numeric PRIMARY KEY,
                         lls_id numeric NOT NULL REFERENCES lelang_seleksi ON DELETE CASCADE,
                         dll_id_attachment numeric);
CREATE TABLE peserta (psr_id numeric PRIMARY KEY, lls_id numeric NOT NULL REFERENCES lelang_seleksi ON DELETE CASCADE,
                      rkn_id numeric NOT NULL REFERENCES rekanan ON DELETE CASCADE, psr_harga numeric);
CREATE TABLE dok_penawaran (dok_id numeric PRIMARY KEY, psr_id numeric NOT NULL REFERENCES peserta ON DELETE CASCADE,
                            dok_id_attachment numeric);
"""
EDUCATION, HEALTH, HOSPITAL, PUBLIC_WORKS = range(4)  # positions in UNITS
GOODS, CONSTRUCTION, CONSULTING = 0, 2, 5  # kgr_id
# The title, the work unit, the category, and the highest budget in million rupiah.
WORKS = [
    ("Belanja Modal Peningkatan Jalan Desa {village} Kecamatan {place}", PUBLIC_WORKS, CONSTRUCTION, 16_000),
    ("Pembangunan Gedung Puskesmas {place}", HEALTH, CONSTRUCTION, 7_000),
    ("Pengawasan Pembangunan Jembatan {village}", PUBLIC_WORKS, CONSULTING, 500),
    ("Rehabilitasi Ruang Kelas SD Negeri {number} Desa {village} Kecamatan {place} (DAK Fisik)", EDUCATION,
     CONSTRUCTION, 900),
    ("Pembangunan IPAL {place}", PUBLIC_WORKS, CONSTRUCTION, 1_500),
    ("Belanja Modal Alat Kesehatan Rawat Inap Tahap {number}", HOSPITAL, GOODS, 4_000),
    ("Rehabilitasi Jaringan Irigasi Desa {village}", PUBLIC_WORKS, CONSTRUCTION, 3_000),
    ("Pembangunan Jembatan Gantung Desa {village} Kec. {place}", PUBLIC_WORKS, CONSTRUCTION, 5_000),
    ("Belanja Modal Pembangunan Sistem Penyediaan Air Minum Jaringan Perpipaan Desa {village} Kecamatan {place}",
     PUBLIC_WORKS, CONSTRUCTION, 2_500),
    ("Pembangunan Drainase {village}", PUBLIC_WORKS, CONSTRUCTION, 900),
    ("Pengawasan Pembangunan Gedung Kantor Camat {place}", PUBLIC_WORKS, CONSULTING, 400)]
VILLAGES = ["Sumber Sari", "Teluk Kuali", "Suka Damai", "Pulau Temiang", "Sido Rukun", "Muara Kilis", "Giri Purno"]
VENDORS = [f"{form} {name} {word}" for form, word in (("CV", "Jaya"), ("PT", "Karya"), ("CV", "Mandiri"))
           for name in ("Batanghari", "Sumay", "Rimbo", "Tabir", "Serai", "Langsisip", "Alai")]
# The key and the name of a stage, and its start and end in hours from the deadline for bids.
STAGES = [(18807, "Pengumuman Pascakualifikasi", -216, -96), (18833, "Upload Dokumen Penawaran", -96, 0),
          (18798, "Pembukaan Dokumen Penawaran", 0, 24), (18804, "Penetapan Pemenang", 24, 168),
          (18789, "Masa Sanggah", 168, 288), (18803, "Penandatanganan Kontrak", 288, 408)]
TENDERS, CLOSED_TENDERS = 40, 28  # the first ones are past their deadline


@dataclass
class File:
    path: str  # in the uploads folder
    name: str  # what people call it
    content: bytes


@dataclass
class Entry:
    """What one transaction of SPSE writes: rows with their tables, and the file that was uploaded before."""
    rows: list[tuple[str, Row]]
    file: File

    def sql(self) -> str:
        return f"BEGIN; {inserts(self.rows)} COMMIT;\n"


@dataclass
class Tender(Entry):
    package: str  # paket/KEY
    code: int
    title: str
    unit: str
    budget: int
    deadline: datetime.datetime  # without a zone, as in SPSE


@dataclass
class Bid(Entry):
    tender: Tender
    vendor: str


def inserts(rows: list[tuple[str, Row]]) -> str:
    """No invented text has a quote or a backslash, so Python's notation is also SQL's."""
    return " ".join(f"INSERT INTO {table} VALUES {row!r} ON CONFLICT DO NOTHING;" for table, row in rows)


def title(number: int) -> str:
    return WORKS[number % len(WORKS)][0].format(number=number, place=PLACES[number * 5 % len(PLACES)],
                                                village=VILLAGES[number % len(VILLAGES)])


def empty_office() -> str:
    """The SQL for the tables, and for the rows that belong to no tender."""
    return SCHEMA + inserts([*(("satuan_kerja", row) for row in enumerate(UNITS, 101)),
                             *(("tahapan", stage[:2]) for stage in STAGES),
                             *(("rekanan", row) for row in enumerate(VENDORS, 1))])


class Spse:
    def __init__(self, opened: datetime.datetime, folder: str = "") -> None:
        """`opened` is the time on the clock of SPSE's server. The next deadline is two to three hours later.
        The files are in `folder`, by default that of the month."""
        self.folder = folder or f"{opened:%Y/%m}"
        self.opened = opened.replace(minute=0, second=0, microsecond=0, tzinfo=None)
        self.tenders = [self._tender(number) for number in range(1, TENDERS + 1)]
        self.open_tenders = self.tenders[CLOSED_TENDERS:]  # they take bids; the first three close next

    def bid(self, number: int, tender: Tender | None = None, size: int | None = None) -> Bid:
        """By default the bids go round the tenders, and have small files."""
        rng = random.Random(-number * 1_000)
        tender = tender or self.tenders[(number - 1) % TENDERS]
        key, vendor = 20_310_000_000 + number * 1_000, number % len(VENDORS)
        file, row = self._file(key + 1, f"Penawaran {VENDORS[vendor]}.pdf",
                               rng.randbytes(size or rng.randint(5_000, 60_000)))
        rows: list[tuple[str, Row]] = [
            ("peserta", (key, tender.code, vendor + 1, tender.budget * rng.randint(80, 99) // 100)),
            ("content", row), ("dok_penawaran", (key + 2, key, row[0]))]
        return Bid(rows, file, tender, VENDORS[vendor])

    def _file(self, number: int, name: str, content: bytes) -> tuple[File, Row]:
        path = f"{self.folder}/{number}.pdf"
        return File(path, name, content), (number, 1, path, name, len(content))

    def _deadline(self, number: int) -> datetime.datetime:
        turn = number - CLOSED_TENDERS - 1
        if 0 <= turn < 3:
            return self.opened + datetime.timedelta(hours=3)
        days = turn * 4 if turn < 0 else turn // 3
        return self.opened.replace(hour=(8, 10, 15)[number % 3]) + datetime.timedelta(days=days)

    def _tender(self, number: int) -> Tender:
        rng = random.Random(number)
        _, unit, category, most = WORKS[number % len(WORKS)]
        # The thousands of a key are even, and those of a code odd, so no number is both.
        key = (10_024_000 + number * 74) * 1_000
        code = key + (231 + number * 18) * 1_000
        codes = [code - 120_000, code] if number % 9 == 0 else [code]
        budget, deadline = rng.randint(most // 4, most) * 1_000_000, self._deadline(number)
        file, row = self._file(20_170_000_000 + number * 1_000, "Dokumen Pemilihan.pdf",
                               rng.randbytes(rng.randint(20_000, 200_000)))
        rows: list[tuple[str, Row]] = [("paket", (key, title(number), budget, category)),
                                       ("paket_satker", (key, 101 + unit))]
        rows += [("lelang_seleksi", (one, key, version)) for version, one in enumerate(codes, 1)]
        rows += [("jadwal", (code + turn, code, stage, *(str(deadline + datetime.timedelta(hours=h)) for h in hours)))
                 for turn, (stage, _, *hours) in enumerate(STAGES, 1)]
        rows += [("content", row), ("dok_lelang", (code + 100, code, row[0]))]
        return Tender(rows, file, f"paket/{key}", code, title(number), UNITS[unit], budget, deadline)
