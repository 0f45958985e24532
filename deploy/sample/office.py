#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
"""Runs the invented SPSE for the demo, and keeps the bidders' receipts. It knows nothing of Kembar.

Usage: office.py open|work|check|compare|resend DSN UPLOADS RECEIPTS [COUNT|TIME]
  open     makes the tables, the tenders and the first bids. Its last line has the package, the code and a file of
           one tender.
  work     is the application: it accepts bids until it is killed
  check    compares rows and files with the bidders' receipts, and fails unless COUNT tenders and bids differ
  compare  does the same after a takeover. All that is older than the recovery point TIME must be there. Its last
           line has the number of packages before, after and missing.
  resend   lets the bidders send again what the office lacks

Each bid follows from its number, so a receipt needs only that number and a time.
"""
import datetime
import itertools
import os
import subprocess
import sys
import time

from invented_spse import TENDERS, Bid, Entry, Spse, Tender, empty_office, inserts

FIRST_BIDS = 80
PAUSE_S = 0.4  # between two bids
# A bidder uploads his file first, and sends his bid some seconds later. The files come in bursts of this many: if
# uploads never pause, the agent waits 30 s before it takes a vanished file for deleted, and not for renamed.
UPLOADS_AHEAD = 10


def tender_of(entry: Tender | Bid) -> Tender:
    return entry.tender if isinstance(entry, Bid) else entry


def name_of(entry: Tender | Bid) -> str:
    tender = tender_of(entry)
    return f"{f'the bid of {entry.vendor} for ' if isinstance(entry, Bid) else ''}tender {tender.code}, {tender.title}"


def counted(count: int, thing: str) -> str:
    return f"{count} {thing}{'' if count == 1 else 's'}"


class Office:
    def __init__(self, dsn: str, uploads: str, receipts: str) -> None:
        self.psql, self.uploads, self.receipts = ["psql", "-XqAt", "-v", "ON_ERROR_STOP=1", dsn], uploads, receipts
        if not os.path.exists(receipts):
            self.give_receipt(1)  # its time is that of the opening
        self.spse = Spse(datetime.datetime.fromtimestamp(self.read_receipts()[0][1]))

    def bid(self, number: int) -> Bid:
        tenders = self.spse.tenders if number <= FIRST_BIDS else self.spse.open_tenders
        return self.spse.bid(number, tenders[number % len(tenders)])

    def sql(self, text: str) -> list[str]:
        return subprocess.run(self.psql, input=text, text=True, stdout=subprocess.PIPE, check=True).stdout.splitlines()

    def upload(self, entry: Entry) -> None:
        path = os.path.join(self.uploads, entry.file.path)
        os.makedirs(os.path.dirname(path), exist_ok=True)
        with open(path, "wb") as file:
            file.write(entry.file.content)

    def has_file(self, entry: Entry) -> bool:
        try:
            with open(os.path.join(self.uploads, entry.file.path), "rb") as file:
                return file.read() == entry.file.content
        except FileNotFoundError:
            return False

    def lacking(self, entries: list[Tender | Bid]) -> list[Tender | Bid]:
        """Those whose rows or files are not here, or differ in any byte."""
        tables = {table for entry in entries for table, _ in entry.rows}
        rows = set(self.sql("".join(f"SELECT '{table}', * FROM {table};" for table in tables)))
        return [entry for entry in entries if not self.has_file(entry) or
                any("|".join(map(str, (table, *row))) not in rows for table, row in entry.rows)]

    def give_receipt(self, number: int) -> None:
        with open(self.receipts, "a", encoding="ascii") as file:
            file.write(f"{number} {time.time()}\n")

    def read_receipts(self) -> list[tuple[int, float]]:
        with open(self.receipts, encoding="ascii") as file:
            return [(int(number), float(at)) for number, at in map(str.split, file)]

    def accepted(self) -> list[tuple[Bid, float]]:
        return [(self.bid(number), at) for number, at in self.read_receipts()]

    def open(self) -> None:
        entries = [*self.spse.tenders, *map(self.bid, range(1, FIRST_BIDS + 1))]
        for entry in entries:
            self.upload(entry)
        self.sql(f"BEGIN; {empty_office()} {inserts([row for entry in entries for row in entry.rows])} COMMIT;")
        for number in range(2, FIRST_BIDS + 1):
            self.give_receipt(number)
        print(f"{TENDERS} tenders and {FIRST_BIDS} bids are in SPSE's tables; their {len(entries)} files are uploaded")
        example = self.spse.tenders[6]
        print(example.package, example.code, example.file.path)

    def work(self) -> None:
        with subprocess.Popen(self.psql, stdin=subprocess.PIPE, stdout=subprocess.PIPE, text=True) as psql:
            assert psql.stdin and psql.stdout
            for number in itertools.count(FIRST_BIDS + 1):
                if (number - FIRST_BIDS) % UPLOADS_AHEAD == 1:
                    for coming in range(number, number + UPLOADS_AHEAD):
                        self.upload(self.bid(coming))
                if (sent := number - UPLOADS_AHEAD) > FIRST_BIDS:
                    print(self.bid(sent).sql(), r"\echo committed", file=psql.stdin, flush=True)
                    if not psql.stdout.readline():
                        sys.exit("error: the database has not accepted a bid")
                    self.give_receipt(sent)
                time.sleep(PAUSE_S)

    def check(self, expected: int) -> None:
        bids = [entry for entry, _ in self.accepted()]
        wrong = self.lacking([*self.spse.tenders, *bids])
        print(f"checked against the receipts: {TENDERS} tenders and {len(bids)} bids; "
              f"{len(wrong)} missing or different")
        if len(wrong) != expected:
            sys.exit(f"error: {expected} should differ, and these do: {[name_of(entry) for entry in wrong]}")

    def compare(self, recovery_point: datetime.datetime) -> None:
        accepted = self.accepted()
        early = [entry for entry, at in accepted if at <= recovery_point.timestamp()]
        late = [entry for entry, at in accepted if at > recovery_point.timestamp()]
        missing = self.lacking([*self.spse.tenders, *early])
        lost = self.lacking([*late])
        print(f"the takeover has promised all data up to {recovery_point.astimezone():%H:%M:%S}")
        print(f"up to that recovery point: {TENDERS} tenders and {len(early)} bids, {len(early) - FIRST_BIDS} of them "
              f"live; {len(missing)} missing or different")
        print(f"after it: {counted(len(late), 'bid')}; {len(late) - len(lost)} arrived, {len(lost)} did not")
        for entry in missing:
            print(f"MISSING: {name_of(entry)}")
        for entry in lost:
            print(f"must be sent again: {name_of(entry)}")
        print(TENDERS, self.sql("SELECT count(*) FROM paket")[0], len({tender_of(entry).code for entry in missing}))

    def resend(self) -> None:
        lost = self.lacking([entry for entry, _ in self.accepted()])
        for entry in lost:
            self.upload(entry)
            self.sql(entry.sql())
        print(f"the bidders have sent {counted(len(lost), 'bid')} again" if lost else "no bid must be sent again")


def main() -> None:
    match sys.argv[1:]:
        case ["open" | "work" | "resend" as what, dsn, uploads, receipts]:
            getattr(Office(dsn, uploads, receipts), what)()
        case ["check", dsn, uploads, receipts, count]:
            Office(dsn, uploads, receipts).check(int(count))
        case ["compare", dsn, uploads, receipts, recovery_point]:
            Office(dsn, uploads, receipts).compare(datetime.datetime.fromisoformat(recovery_point))
        case _:
            sys.exit(__doc__)


if __name__ == "__main__":
    try:
        main()
    except (OSError, subprocess.CalledProcessError) as error:
        sys.exit(f"error: {error}")
