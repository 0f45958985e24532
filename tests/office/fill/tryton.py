# SPDX-License-Identifier: Apache-2.0
"""Fills Tryton through its own models. Writes, for each file, the rows to which Tryton ties it."""
import datetime
import decimal
import json
import random
import sys

from trytond.pool import Pool
from trytond.transaction import Transaction

DATABASE = sys.argv[1]
WORKS = ["Pembangunan jembatan", "Rehabilitasi sekolah", "Pengadaan obat", "Peningkatan jalan"]
chance, truth, pool = random.Random(1), {}, Pool(DATABASE)
pool.init()


def create(model, **values):
    return pool.get(model).create([values])[0]


def upload(owner, name, rows):
    made = create("ir.attachment", name=name, resource=str(owner), data=chance.randbytes(chance.randrange(500, 4000)))
    truth[f"{DATABASE}/{made.file_id[:2]}/{made.file_id[2:4]}/{made.file_id}"] = rows


with Transaction().start(DATABASE, 0):
    rupiah = create("currency.currency", name="Rupiah", code="IDR", symbol="Rp").id
    company = create("company.company", party=create("party.party", name="Kabupaten Tebo").id, currency=rupiah).id
    vendors = []
    for n in range(15):
        vendor = create("party.party", name=f"CV Karya {n}", addresses=[("create", [{"city": "Muara Tebo"}])])
        upload(vendor, f"Izin usaha {n}.pdf", [])
        vendors.append((vendor.id, vendor.addresses[0].id))
for n in range(40):
    with Transaction().start(DATABASE, 0, context={"company": company}):
        vendor, address = chance.choice(vendors)
        lines = [{"description": f"Bahan nomor {i}", "quantity": chance.randrange(1, 30),
                  "unit_price": decimal.Decimal(chance.randrange(1, 90) * 100_000)} for i in range(2)]
        purchase = create("purchase.purchase", party=vendor, invoice_address=address, invoice_method="manual",
                          description=f"{WORKS[n % 4]} desa {n + 1}", purchase_date=datetime.date.today(),
                          lines=[("create", lines)])
        rows = [f"purchase_purchase/{purchase.id}"]
        for i in range(chance.choice([0, 1, 2, 2, 3])):
            upload(purchase, f"Dokumen Penawaran {n}-{i}.pdf", rows)
        if n % 5 == 0:
            upload(purchase.lines[0], f"Brosur {n}.pdf", rows)
        purchase.quote([purchase])
        purchase.confirm([purchase])
with open("/media/truth.json", "w", encoding="utf-8") as file:
    json.dump(truth, file)
