#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
# Tier: first
"""An agent takes over a changed configuration while it runs. Only the sections that have changed start anew, which
their counters show: they begin at 0 again. A wrong file changes nothing."""
import os

from cluster import main, wait_for
from documents_case import MAPPING, DocumentsAgent, DocumentsCase, read

NO_CANARY = "canary_every_s = 0"


class AgentReloadTest(DocumentsCase):
    def test_only_what_has_changed_starts_anew(self):
        cluster = self.start_cluster("tebo", "jambi")
        agent = self.start_agent(cluster, NO_CANARY)
        warm = self.path("warm")
        os.mkdir(warm)
        sink = f'[documents_sink]\ndir = "{warm}"\n'

        def reload(documents=NO_CANARY, **options):
            return agent.write_config(cluster, self.uploads, documents, **options).reload()

        def counters():
            return agent.documents("recorded_total"), agent.documents("sink_written_total")

        def capture(path, expected):
            """The file appears complete, so that it is recorded once."""
            os.rename(self.path("new", b"isi"), os.path.join(self.uploads, path))
            wait_for(f"the counters to be {expected}", lambda: counters() == expected, 60)

        capture("a.pdf", (1, None))

        self.assertIn("read again", reload(postgres=sink))  # a new section
        wait_for("the sink to write the file", lambda: counters() == (1, 1), 60)
        self.assertEqual(read(os.path.join(warm, "a.pdf")), b"isi")

        self.assertIn("read again", reload(postgres=sink))  # nothing has changed
        self.assertIn("stays as it was", reload("naem = 1"))
        self.assertIn("stays as it was", agent.write_config(cluster, self.path("salah"), NO_CANARY).reload())
        self.assertEqual(counters(), (1, 1))

        mapping = MAPPING + "# only this file has changed\n"
        self.assertIn("read again", reload(postgres=sink, mapping=mapping))
        self.assertEqual(counters(), (0, 1))
        capture("b.pdf", (1, 2))

        self.assertIn("read again", reload(postgres=sink + "lag_warn_s = 61\n", mapping=mapping))
        self.assertEqual(counters(), (1, 0))

        self.assertIn("read again", reload(mapping=mapping))  # a section is gone
        capture("c.pdf", (2, None))
        self.assertEqual(agent.terminate(), 0)

    def test_a_sink_that_was_alone_does_not_end_a_new_capture(self):
        cluster = self.start_cluster("tebo", "jambi")
        agent = DocumentsAgent("uji", self.path("agent"))
        self.agents.append(agent)
        self.write("a.pdf", b"isi")
        sink = f'[documents_sink]\ndir = "{self.uploads}"\n'  # a mistake: this directory is not empty
        agent.write_sections(cluster, sink).start()
        self.assertIn("read again", agent.write_config(cluster, self.uploads, NO_CANARY, postgres=sink).reload())
        wait_for("the sink to stop", lambda: agent.labelled("kembar_agent_documents_sink_state", state="stopped"), 60)
        self.write("b.pdf", b"isi")
        wait_for("the capture to go on", lambda: (agent.documents("recorded_total") or 0) >= 2, 60)


if __name__ == "__main__":
    main()
