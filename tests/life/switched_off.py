# SPDX-License-Identifier: Apache-2.0
"""What no seed draws for now, because it meets a known fault of Kembar. open/NAME.json is a life that shows the fault.

Who mends one deletes its entry, and moves its plan to found/.
"""
import dataclasses


def undo_doubles_moved_files(plan):
    """The undo of a deleted package also brings its files back to the paths from which they were moved shortly before.
    So such a package is restored instead."""
    steps, moved, doubles = [], False, False
    for step in plan.mistakes:
        moved |= step.kind == "move"
        doubles |= moved and step.kind == "delete_package"
        if step.kind == "mend" and doubles and step.arguments["by"] == "undo":
            step = dataclasses.replace(step, arguments=step.arguments | {"by": "package"})
        doubles &= step.kind != "mend"
        steps.append(step)
    return dataclasses.replace(plan, mistakes=tuple(steps))


OFF = {"undo_doubles_moved_files": undo_doubles_moved_files}


def switch_off(plan):
    for change in OFF.values():
        plan = change(plan)
    return plan
