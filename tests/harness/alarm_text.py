# SPDX-License-Identifier: Apache-2.0
"""The text of an alarm, as status shows it."""


def alarm_text(cluster, name):
    """The text of an open alarm, or None."""
    status = cluster.status() or {"alarms": []}
    return next((alarm["text"] for alarm in status["alarms"] if alarm["id"] == name), None)
