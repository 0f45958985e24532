# SPDX-License-Identifier: Apache-2.0
"""What no seed draws for now, because it meets a known fault of Kembar. open/NAME.json is a life that shows the fault.

Who mends one deletes its entry, and moves its plan to found/.
"""

OFF = {}


def switch_off(plan):
    for change in OFF.values():
        plan = change(plan)
    return plan
