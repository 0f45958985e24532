# SPDX-License-Identifier: Apache-2.0
"""The office of the recovery scenarios: 60 packages, each with three bids and their files."""
from application import UPLOADS, USER, Application

SCHEMA = """
CREATE TABLE satuan_kerja (stk_id int PRIMARY KEY, stk_nama text NOT NULL);
CREATE TABLE paket (pkt_id int PRIMARY KEY, pkt_nama text NOT NULL, pkt_pagu numeric(20, 2), kgr_id int);
CREATE TABLE paket_satker (pks_id int PRIMARY KEY, pkt_id int REFERENCES paket ON DELETE CASCADE,
                           stk_id int REFERENCES satuan_kerja);
CREATE TABLE lelang_seleksi (lls_id bigint PRIMARY KEY, pkt_id int REFERENCES paket ON DELETE CASCADE);
CREATE TABLE peserta (psr_id int PRIMARY KEY, lls_id bigint REFERENCES lelang_seleksi ON DELETE CASCADE);
CREATE TABLE content (ctn_id int PRIMARY KEY, blb_path text, blb_nama_file text, blb_ukuran int);
CREATE TABLE dok_penawaran (dok_id int PRIMARY KEY, psr_id int REFERENCES peserta ON DELETE CASCADE,
                            ctn_id int REFERENCES content);
INSERT INTO satuan_kerja VALUES (31, 'Dinas PUPR'), (47, 'Dinas Pendidikan');
INSERT INTO paket SELECT 4701 + n,
  (ARRAY['Jembatan', 'Jalan desa', 'Irigasi', 'Gedung sekolah', 'Puskesmas'])[n % 5 + 1]
  || ' ' || (ARRAY['Rimbo Bujang', 'Tebo Ilir', 'Sumay', 'Tebo Ulu', 'Muara Tabir', 'Serai Serumpun', 'Rimbo Ulu',
                   'Tebo Tengah', 'Rimbo Ilir', 'Tengah Ilir', 'VII Koto', 'VII Koto Ilir'])[n / 5 + 1],
  (n * 37 % 60 + 15) * 25000000::numeric, 2 FROM generate_series(0, 59) n;
INSERT INTO paket_satker SELECT pkt_id + 20000, pkt_id,
  CASE WHEN pkt_nama LIKE 'Gedung%' THEN 47 ELSE 31 END FROM paket;
INSERT INTO lelang_seleksi SELECT 10069680000 + pkt_id * 1000, pkt_id FROM paket;
INSERT INTO peserta SELECT pkt_id * 10 + n, lls_id FROM lelang_seleksi, generate_series(1, 3) n;
INSERT INTO content SELECT psr_id * 7, '2026/07/' || psr_id * 7 || '.pdf',
  'Penawaran ' || (ARRAY['CV Maju', 'PT Karya', 'CV Tebo Jaya'])[psr_id % 10] || '.pdf', 20000 + psr_id * 311 % 50000
  FROM peserta;
INSERT INTO dok_penawaran SELECT psr_id + 500000, psr_id, psr_id * 7 FROM peserta;
"""


class Tenders(Application):
    """It writes only when a test tells it to."""

    def fill(self):
        self.sql(SCHEMA)
        files = self.as_postgres("SELECT blb_path || ' ' || blb_ukuran FROM content", "epns_prod")
        self.server.shell(f"umask 077; cd {UPLOADS}; mkdir -p 2026/07; while read -r path size; do"
                          f" head -c $size /dev/urandom >$path; done <<'END'\n{files}END", USER)

    def start(self):
        pass
