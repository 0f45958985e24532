# SPDX-License-Identifier: Apache-2.0
"""Checks that the page, its history, the outage report, `doctor` and `check` agree with `status` and with the receipts.

The views are read at slightly different times. So a contradiction counts only if several readings in a row have it.
"""
import contextlib
import dataclasses
import datetime
import html
import http.client
import re
import time
from concurrent.futures import ThreadPoolExecutor

from cluster import PATIENCE, say

PAGE_PORT, READINGS, PAUSE_S, ROUNDING_S = 7481, 4, 4 * PATIENCE, 2
EXIT_CODES = {"Safe": 0, "Warning": 1, "Critical": 2, "Unknown": 3}
RANKS = {"Safe": 0, "Warning": 1, "Unknown": 1, "Critical": 2}
RECORDING, NETWORK = "Recording of SPSE", "Network between the sites"
ALL_CLEAR, OWN_ALARMS_ONLY = "There is nothing to do.", "does not show the alarms of other sites"
ONLY_THE_PAST = re.compile("no trouble|last trouble")  # such a row says nothing against the present


def seconds(json_time):
    return datetime.datetime.fromisoformat(json_time).timestamp()


def verdict_of(text):
    found = re.match(rf"({'|'.join(RANKS)}): ", text)
    return found and found[1]


@dataclasses.dataclass
class Views:
    """What one site shows. A view that could not be read is empty."""
    site: str
    status: dict
    status_text: str = ""
    check: int | None = None
    doctor: str = ""
    page: str = ""
    report: dict = dataclasses.field(default_factory=dict)

    def history(self, row):
        return html.unescape(re.search(rf"{row}<small[^>]*>([^<]*)", self.page)[1])

    def page_verdict(self):
        found = re.search(r'(?s)class="verdict .*?(\w+)</span>\n<h2>(.*?)</h2>', self.page)
        return found[1], re.sub("<[^>]*>", "", found[2])

    def page_sites(self):
        """Whether each is drawn as silent, its name, and its role."""
        drawn = re.findall(r'<div class="(ok|bad)[^"]*"><svg.*?<b>(.*?)</b><small>([^<,]*)', self.page)
        return [(look == "bad", name, role) for look, name, role in drawn]

    def stale_captures(self):
        """Their recovery points. Only while the sites are in step do they all know the same reports."""
        evidence = self.status["evidence"] if self.status.get("state") == "protected" else []
        return {one["name"]: one["time"] for one in evidence
                if one["name"].startswith("capture/") and not one["ok"] and one["time"]}

    def in_doubt(self):
        return any(alarm["id"] == "source-in-doubt" for alarm in self.status["alarms"])

    def has_only_a_backlog(self):
        return bool((self.status.get("backlog") or {}).get("cause")) and not self.in_doubt()


def read_page(server):
    """Empty: the node is down, or does not have the log."""
    try:
        with contextlib.closing(http.client.HTTPConnection("127.0.0.1", PAGE_PORT)) as connection:
            connection.sock = server.connect(PAGE_PORT)
            connection.request("GET", "/?lang=en")
            page = connection.getresponse().read().decode()
    except (OSError, http.client.HTTPException):
        return ""
    return page if RECORDING in page else ""


def read_views(server):
    """All at once, because each command may wait for a lost site."""
    def answer(done, key):
        return done.json() if done.out.lstrip().startswith("{") and key in done.json() else {}

    commands = ("--output json status", "status", "check", "doctor", f"--output json report --at {server.host}")
    with ThreadPoolExecutor(len(commands)) as pool:
        running = pool.map(lambda words: server.try_shell(f"kembarctl {words}"), commands)
        page = read_page(server)
        status, text, check, doctor, report = running
    return Views(server.host, answer(status, "evidence"), text.out, check.code, doctor.out, page,
                 answer(report, "statement").get("statement", {}))


# Each rule yields a name that is the same in every reading, and a sentence that quotes both sides.

def judge_commands(views):
    verdict, doctor = verdict_of(views.status_text), verdict_of(views.doctor)
    said = f"status says `{views.status_text.splitlines()[0]}`"
    if views.check != EXIT_CODES[verdict]:
        yield "check", f"{said}, but check exits with {views.check}"
    if doctor and RANKS[doctor] < RANKS[verdict]:
        yield "doctor", f"{said}, but doctor begins with `{views.doctor.splitlines()[0]}`"
    for name, view in (("doctor", doctor), ("the page", views.page), ("the report", views.report)):
        if verdict == "Safe" and not view:
            yield f"{name} is absent", f"{said}, but {name} cannot be read"
    mirrors = re.findall(r"(?m)^ *(\w+)  +mirror site", views.status_text)
    if views.page and len(mirrors) > 1 and not all(node["reachable"] for node in views.status["nodes"]):
        yield "role", f"only one site responds, but status calls both {mirrors} a mirror site"
    captures = [one["time"] for one in views.status["evidence"] if one["name"].startswith("capture/")]
    if views.status["state"] == "stalled" and captures and all(captures) and "initial sync is not" in views.doctor \
            and "initial sync" not in views.status_text:
        yield "initial sync", f"status has the recovery points {captures}, but doctor speaks of an initial sync"


def judge_page(views):
    """A page knows only the alarms of its own site. So it may be Safe beside another site's alarm, if it says so."""
    verdict, (shown, sentence) = verdict_of(views.status_text), views.page_verdict()
    said = f"the page says `{shown}: {sentence}`"
    if verdict == "Safe" and shown != "Safe":
        yield "page", f"status says Safe, but {said}"
    if shown == "Safe" and verdict != "Safe" and (ALL_CLEAR in views.page or OWN_ALARMS_ONLY not in views.page):
        yield "all clear", f"status says {verdict}, but {said}, and does not say that it lacks other sites' alarms"
    notes = {note["id"] for note in views.status["notes"]}
    for alarm in views.status["alarms"]:
        rank = min(RANKS[alarm["severity"].title()], RANKS[verdict])
        if views.site in alarm["nodes"] and alarm["id"] not in notes and RANKS[shown] < rank:
            yield "page", f"status has this site's {alarm['severity']} alarm {alarm['id']}, but {said}"
    names = [name for _, name, _ in views.page_sites()]
    if len(names) != len(set(names)):
        yield "sites", f"the page draws the sites {names}"


def judge_history(views):
    recording, network = views.history(RECORDING), views.history(NETWORK)
    said, stale = f"the history says `{RECORDING}: {recording}`", views.stale_captures()
    if stale and views.has_only_a_backlog():
        if "backlog" not in recording:
            yield "backlog", f"status has the backlog {views.status['backlog']}, but {said}"
    elif stale and ONLY_THE_PAST.match(recording):
        yield "recording", f"status has the old recovery points {stale}, but {said}"
    doubted = re.search(r"Nothing shows that [^<]* is recorded now", views.page)
    if doubted and ONLY_THE_PAST.match(recording):
        yield "evidence", f"the page says `{doubted[0]}`, but {said}"
    silent = [name for is_silent, name, _ in views.page_sites() if is_silent]
    if silent and ONLY_THE_PAST.match(network):
        yield "network", f"the page draws {silent[0]} as silent, but the history says `{NETWORK}: {network}`"


def judge_report(views):
    report, stale = views.report, views.stale_captures()
    lasts = report["cause"] != "none" and report["end"] is None
    unrecorded = lasts and report["cause"] == "not-recorded"
    said = "the report has the cause {cause}, the start {start} and the end {end}".format(**report)
    if views.status["safe"] and lasts:
        yield "report", f"status says Safe, but {said}"
    if stale and views.has_only_a_backlog():
        if unrecorded:
            yield "backlog as outage", f"status has only the backlog {views.status['backlog']}, but {said}"
    elif stale and not lasts:
        yield "no outage", f"status has the old recovery points {stale}, but {said}"
    for name, point in stale.items():
        may_follow_backlog = name.startswith("capture/documents/") and not views.in_doubt()
        if unrecorded and not may_follow_backlog and seconds(report["start"]) > seconds(point) + ROUNDING_S:
            yield "late outage", f"status says that {name} is recorded only up to {point}, but {said}"
    has_records = any(node["name"] == views.site and node["commit_index"] for node in views.status["nodes"])
    for is_silent, name, role in views.page_sites():
        if is_silent and role.endswith(" site") and has_records and not lasts:
            yield "silent site", f"the page draws the {role} {name} as silent, but {said}"


def contradictions(views):
    """By their names. If `status` itself fails, there is no verdict to contradict."""
    if not views.status or not verdict_of(views.status_text):
        return {}
    rules = [judge_commands, *([judge_page, judge_history] if views.page else []),
             *([judge_report] if views.report else [])]
    return {name: f"in {views.site}, {text}" for rule in rules for name, text in rule(views)}


def against_receipts(views, whole, unnamed, destroyed):
    """`whole` are the accepted bids that SPSE has in the end. `unnamed` are those that it lacks without a warning."""
    point = views.report.get("safe_until")
    if point and destroyed and seconds(point) < destroyed:
        yield from (f"in {views.site}, the report called all data up to {point} safe, but {bid} is lost"
                    for bid in unnamed if bid.accepted < seconds(point))
    for name, view in (("status", views.status), ("the report", views.report)):
        account = view.get("recovery") or {}
        if destroyed and views.status.get("safe"):  # a server that has survived may bring the file later
            yield from (f"in {views.site}, {name} lists {bid.path} as missing, but SPSE has that bid whole"
                        for bid in whole if f"'{bid.path}'" in str(account))


class ViewJudge:
    """It collects its findings, so that one run of a scenario shows them all."""

    def __init__(self):
        self.readings, self._found = [], {}

    def inspect(self, servers):
        with ThreadPoolExecutor() as pool:
            list(pool.map(self._inspect, servers))

    def _inspect(self, server):
        began, views = time.monotonic(), read_views(server)
        lasting = {name: text for name, text in contradictions(views).items() if (server.host, name) not in self._found}
        for _ in range(READINGS - 1):
            if not lasting:
                break
            time.sleep(PAUSE_S)
            views = read_views(server)
            lasting = {name: text for name, text in contradictions(views).items() if name in lasting}
        self.readings.append(views)
        self._found.update({(server.host, name): text for name, text in lasting.items()})
        page = views.page and (views.page_verdict()[0], views.history(RECORDING), views.history(NETWORK))
        say(f"The views in {server.host}, read in {time.monotonic() - began:.0f} s: "
            f"status {verdict_of(views.status_text)}, doctor {verdict_of(views.doctor)}, check {views.check}, "
            f"page {page}, report {[views.report.get(key) for key in ('cause', 'start', 'end')]}"
            + "".join(f"\nContradiction: {text}" for text in lasting.values()))

    def wrongs(self, whole, unnamed, destroyed):
        by_receipts = [text for views in self.readings for text in against_receipts(views, whole, unnamed, destroyed)]
        return [*self._found.values(), *dict.fromkeys(by_receipts)]
