# SPDX-License-Identifier: Apache-2.0
"""Which alarms each kind of trouble calls for. Any other alarm is a fault."""
import collections

# One of `must` has to come if the trouble is due, and has to name what it is about. Those of `may` can come with it.
# All end with their trouble, but for those of `lasting`, which wait for a person.
Alarms = collections.namedtuple("Alarms", "must may lasting")
ENDS_WITHIN_S = 60  # after the moment has passed the trouble; an agent reports every 30 s


def alarms(must="", may="", lasting=""):
    return Alarms(set(must.split()), set(may.split()), set(lasting.split()))


BEHIND = "behind catching-up being-filled not-cosigned capture-behind packages-incomplete standby-behind "
APART = BEHIND + "stalled no-primary lag-unknown capture-fails sink-fails "
SILENT = "node-silent needed-node-silent "
NO_ROOM = APART + "no-room peer-trouble "
INCIDENT = "rows-vanished rows-lost database-made-anew standby-at-last-good"
CALLED_FOR = {
    "first copy": alarms(may=BEHIND + "first-copy no-documents no-database standby-filling standby-empty "
                                      "sink-fails"),
    "init": alarms("no-notifier", lasting="no-notifier"),  # nobody has entered receivers
    "thin line": alarms(may=BEHIND),
    "cut line": alarms("stalled no-primary", APART),
    "frozen node": alarms(SILENT, APART),
    "killed node": alarms(SILENT, APART),
    "frozen agent": alarms(may="capture-behind packages-incomplete"),
    "killed agent": alarms(may="capture-behind packages-incomplete"),
    "reloaded agent": alarms(),
    "stopped database": alarms(may="capture-fails"),
    "warm copy": alarms(may="sink-fails standby-behind standby-filling standby-incomplete standby-silent"),
    "wrong clock": alarms("clocks-far-apart", "clocks-apart source-stale source-silent standby-silent"),
    "full disk": alarms("disk-full documents-refused", NO_ROOM + "disk-nearly-full"),
    "full quota": alarms("quota-full", NO_ROOM + "quota-near"),
    "release": alarms(may="release-pending"),
    "open transaction": alarms(may="copy-waits"),
    "lost slot": alarms("history-gap", "capture-fails", "history-gap"),
    "reset": alarms(may="capture-fails", lasting="history-gap"),
    "set back": alarms(may="database-set-back capture-blocked standby-at-last-good"),
    "accepted database": alarms(),
    "damage": alarms("rows-vanished", lasting="rows-vanished standby-at-last-good"),
    "many rows deleted": alarms(lasting="rows-lost standby-at-last-good"),
    "write with the old time": alarms(),
    "mapped table gone": alarms(lasting="mapping-mistaken"),
    "lost site": alarms("left-out one-copy solo " + SILENT, APART + "primary-changed loss-accepted loss-by-one-person"),
    "takeover": alarms(may=APART + "first-copy primary-changed writer-stopped writer-replaced sink-stopped quarantine"),
    "fill": alarms("old-files-coming"),
    "earlier chapter": alarms(may=INCIDENT + " history-gap upload-damaged"),
}
# Commits that wait for both sites may stand still during these.
HOLD_COMMITS = {"thin line", "cut line", "frozen node", "killed node", "frozen agent", "killed agent",
                "stopped database", "full disk", "full quota"}


def tells_of(cause, status):
    """Whether the status has the alarm of this trouble. A status that fails tells of a silent node, too."""
    must = CALLED_FOR[cause.kind].must
    if status is None:
        return "node-silent" in must
    return any(alarm["id"] in must and cause.about in f"{alarm['text']} {alarm['nodes']} {alarm['subjects']}"
               for alarm in status["alarms"])
