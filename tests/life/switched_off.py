# SPDX-License-Identifier: Apache-2.0
"""What no seed draws for now, because it meets a known fault of Kembar. open/NAME.json is a life that shows the fault.

Who mends one deletes its entry, and moves its plan to found/.
"""
import dataclasses

OFF = {
    # After a renamed table and a damaged page, rows from before the moment are missing.
    "rename_and_damage": lambda plan: plan.without(lambda step: step.kind == "rename_table" and plan.has("zero_page")),
    # A renamed table in a reloaded dump opens an incident, although no row is lost.
    "rename_and_reload": lambda plan: plan.without(
        lambda step: step.kind == "rename_table" and plan.has("reload_dump")),
    # A resumed way home does not bring what SPSE has accepted meanwhile.
    "work_during_the_way_home": lambda plan: dataclasses.replace(plan, works_on=False),
}


def switch_off(plan):
    for change in OFF.values():
        plan = change(plan)
    return plan
