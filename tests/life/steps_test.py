# SPDX-License-Identifier: Apache-2.0
# Tier: first
"""The drawing of plans. No program runs here."""
import unittest

from steps import KINDS, MENDING, MISTAKES, Plan, draw, draw_mistakes, shorter


class StepsTest(unittest.TestCase):
    def test_a_seed_and_a_file_give_the_same_plan_again(self):
        for seed in range(50):
            self.assertEqual(Plan.from_json(draw(seed).to_json()), draw(seed))
            self.assertEqual(Plan.from_json(draw_mistakes(seed).to_json()), draw_mistakes(seed))

    def test_all_kinds_of_step_and_of_ending_are_drawn(self):
        plans = [draw(seed) for seed in range(200)]
        self.assertEqual({step.kind for plan in plans for step in plan.steps}, set(KINDS))
        self.assertEqual(len({(plan.warm, plan.first_copy, plan.lost_at is None) for plan in plans}), 8)

    def test_mistakes_are_drawn_with_and_without_other_steps(self):
        for drawing in (draw, draw_mistakes):
            kinds = {step.kind for seed in range(100) for step in drawing(seed).mistakes}
            self.assertLessEqual({*MISTAKES, *MENDING}, kinds)

    def test_mistakes_are_shortened_too(self):
        plan = draw_mistakes(1)
        needed = (plan.mistakes[0], plan.mistakes[-1])
        while failing := [one for one in shorter(plan) if all(step in one.mistakes for step in needed)]:
            plan = failing[0]
        self.assertEqual(plan.mistakes, needed)

    def test_shortening_ends_with_the_steps_that_are_needed(self):
        plan = max(map(draw, range(20)), key=lambda one: len(one.steps))
        needed = (plan.steps[2], plan.steps[-2])
        while failing := [one for one in shorter(plan) if all(step in one.steps for step in needed)]:
            plan = failing[0]
        self.assertEqual(plan.steps, needed)


if __name__ == "__main__":
    unittest.main(verbosity=2)
