# SPDX-License-Identifier: Apache-2.0
"""Computes the figures of `kembar-bench deadline` from what was observed. It starts nothing and reads no clock."""
import dataclasses
import heapq
import itertools
import math
import statistics
from typing import Any, NamedTuple

from commit_times import Commit
from deadline_load import Submission
from line import HEADER_BYTES, PACKET_BYTES

Row = dict[str, Any]
Times = dict[Submission, float]

SMALL_BID_BYTES = 5_000_000
PICK_UP_S = 3  # a new file does not wait for the link yet: the agent first lets it settle for two seconds


class Sample(NamedTuple):
    time: float
    sent_bytes: int        # towards the mirror so far, with the headers of the packets
    recovery_point: float  # as the primary states it, rounded down to a second; 0: none
    safe: bool
    commit_index: int      # it is read after the recovery point
    alarms: frozenset[str]


def in_order_of_receipt(receipts: Times, bytes_per_s: float) -> Times:
    """When each submission is whole on an ideal link. No other order lets the recovery point pass one sooner."""
    ends, free_at = {}, -math.inf
    for submission, receipt in receipts.items():
        ends[submission] = free_at = max(free_at, receipt) + submission.size / bytes_per_s
    return ends


def shortest_first(receipts: Times, bytes_per_s: float) -> Times:
    """The same if the one with the fewest remaining bytes is sent first. No other order has a lower mean."""
    ends = {}
    queue: list[tuple[float, int, Submission]] = []
    for submission, (now, next_receipt) in zip(receipts, itertools.pairwise([*receipts.values(), math.inf])):
        heapq.heappush(queue, (submission.size / bytes_per_s, submission.id, submission))
        while queue:
            remaining_s, _, sending = heapq.heappop(queue)
            now += remaining_s
            if now > next_receipt:
                heapq.heappush(queue, (now - next_receipt, sending.id, sending))
                break
            ends[sending] = now
    return ends


@dataclasses.dataclass
class Observations:
    """Each submission has been committed, and the recovery point of the last sample has passed each bid."""
    mbit: float
    start: float
    bids: list[Submission]
    receipts: Times                  # of the bids and the small uploads, in their order
    whole: dict[Submission, Commit]  # the last record of each
    samples: list[Sample]

    def bid_rows(self) -> list[Row]:
        """All times but the first are seconds after the bid's receipt."""
        payload_rate = self.mbit * 125_000 * (1 - HEADER_BYTES / PACKET_BYTES)
        columns = {"whole_s": {bid: self.whole[bid].time for bid in self.bids},
                   "ideal_whole_s": shortest_first(self.receipts, payload_rate),
                   "stated_point_s": {one: sample.time for one, sample in self._passing_samples().items()},
                   "true_point_s": self._truly_passed(),
                   "ideal_point_s": in_order_of_receipt(self.receipts, payload_rate)}
        return [{"bid": bid.id, "mb": round(bid.size / 1e6, 2), "receipt_s": round(self.receipts[bid] - self.start, 1),
                 **{name: round(times[bid] - self.receipts[bid], 1) for name, times in columns.items()}}
                for bid in self.bids]

    def alarms(self) -> dict[str, Row]:
        seen: dict[str, Row] = {}
        for sample in self.samples:
            seconds = round(sample.time - self.start)
            for alarm in sorted(sample.alarms):
                seen.setdefault(alarm, {"first_s": seconds})["last_s"] = seconds
        return seen

    def passed_too_early(self) -> list[Submission]:
        """Compares indices instead of times, so a late reader of the log cannot cause a finding."""
        return [one for one, sample in self._passing_samples().items() if sample.commit_index < self.whole[one].record]

    def summary(self) -> Row:
        rows, truly = self.bid_rows(), self._truly_passed()
        trails = [sample.time - truly[one] for one, sample in self._passing_samples().items()]
        small = [row["whole_s"] for bid, row in zip(self.bids, rows) if bid.size < SMALL_BID_BYTES]
        return {"bids_mb": round(sum(bid.size for bid in self.bids) / 1e6, 1),
                "small_uploads": len(self.receipts) - len(self.bids),
                "seconds": round(self.samples[-1].time - self.start),
                "not_safe_s": round(sum(b.time - a.time for a, b in itertools.pairwise(self.samples) if not a.safe)),
                "alarms": len(self.alarms()),
                "link_use_while_a_bid_waits": self._link_use(),
                **{f"median_{key}": round(statistics.median(row[key] for row in rows), 1)
                   for key in ("whole_s", "ideal_whole_s", "stated_point_s", "ideal_point_s")},
                "slowest_bid_s": max(row["whole_s"] for row in rows),
                "slowest_bid_below_5_mb_s": max(small, default=None),
                "recovery_point_trails_median_s": round(statistics.median(trails), 1),
                "recovery_point_trails_worst_s": round(max(trails), 1),
                "recovery_point_ahead_of_uploads": len(self.passed_too_early())}

    def _truly_passed(self) -> Times:
        """When all submissions were whole, up to the end of each one's second. The recovery point has whole seconds."""
        whole = itertools.accumulate((self.whole[one].time for one in self.receipts), max)
        by_second = dict(zip(map(math.ceil, self.receipts.values()), whole))
        return {one: by_second[math.ceil(receipt)] for one, receipt in self.receipts.items()}

    def _passing_samples(self) -> dict[Submission, Sample]:
        """The first sample whose recovery point covers each submission. The last small uploads have none."""
        first = {one: next((sample for sample in self.samples if sample.recovery_point >= receipt), None)
                 for one, receipt in self.receipts.items()}
        return {one: sample for one, sample in first.items() if sample}

    def _link_use(self) -> float | None:
        """None: no bid has waited from one sample to the next."""
        waits = [(self.receipts[bid] + PICK_UP_S, self.whole[bid].time) for bid in self.bids]
        sent = capacity = 0.0
        for earlier, later in itertools.pairwise(self.samples):
            if any(begin <= earlier.time and later.time <= end for begin, end in waits):
                sent += later.sent_bytes - earlier.sent_bytes
                capacity += (later.time - earlier.time) * self.mbit * 125_000
        return round(sent / capacity, 3) if capacity else None
