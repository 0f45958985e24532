# SPDX-License-Identifier: Apache-2.0
"""Holds what the operator has read against the ledger. It starts no program."""
import datetime
import re

from person import flat


def packages_in(pattern, text):
    return {int(number) for number in re.findall(pattern, text)}


def named_packages(typed):
    """Those that came too late, those whose files a takeover asks for again, and those whose gap he was to accept."""
    named, listed = set(), set()
    for one in typed:
        named |= packages_in(r"paket/(\d+): \d+ (?:row|file)", one.shown)
        for asked in re.findall(r"Ask again for the files that are missing in ([^.]*)", flat(one.shown)):
            named |= packages_in(r"paket/(\d+)", asked)
        if "package list" in one.line:
            listed = packages_in(r"paket/(\d+)", one.shown)
        if "--id packages-incomplete" in one.line:
            named |= listed
    return named


def stated_moment(typed, moments, destroyed):
    """That of the first takeover. Without one, it is the last that `status` has stated before the loss."""
    for one in typed:
        if found := re.search(r"what they sent after (?:\d+ \w+ \d+ )?(\d+):(\d+):(\d+) UTC", flat(one.shown)):
            second = int(found[1]) * 3600 + int(found[2]) * 60 + int(found[3])
            return second + round((destroyed - second) / 86400) * 86400
    stated = [datetime.datetime.fromisoformat(moment).timestamp() for _, moment in moments]
    return max(moment for moment in stated if moment < destroyed)


def differences(there, restored):
    """Between the bids that SPSE reads and those that the other site has restored, after `status` has said Safe."""
    return [f"status says Safe, but the restore {what} {len(bids)} bids, such as {min(bid.path for bid in bids)}"
            for what, bids in (("lacks", there - restored), ("adds", restored - there)) if bids]


def wrongs(spse, there, typed, moments, destroyed):
    """`there` are the bids in SPSE. `destroyed` is when the office's own disk has lost data; None: it has not."""
    named, lacking = named_packages(typed), [bid for bid in spse.accepted if bid not in there]
    moment = destroyed and stated_moment(typed, moments, destroyed)
    found = [f"{bid} is lost, and was not named" for bid in lacking
             if bid.package not in named and not (destroyed and moment < bid.accepted <= destroyed)]
    # A bid whose answer was cut off may have reached the database.
    harmed = {bid.package for bid in [*lacking, *spse.refused] if bid not in there}
    found += [f"paket/{package} was called lost, but is whole" for package in sorted(named - harmed)]
    found += [f"`{one.line}` names a loss, but no bid is lacking" for one in typed
              if not harmed and re.search(r"is left out\. That concerns [^.]*in [1-9]\d* package", flat(one.shown))]
    return found
