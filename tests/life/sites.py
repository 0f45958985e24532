# SPDX-License-Identifier: Apache-2.0
"""The nodes of a life that ends on a new server. `kembarctl init` sets them up, with two institutions."""
import contextlib
import os
import pathlib
import re
import shutil
import tempfile
from unittest import mock

from chaos_faults import with_clock
from cluster import PATIENCE, RUN_S, program, run
from init_case import CODE, Server


def edit_config(node, pattern, text):
    path = pathlib.Path(node.config_path)
    changed, count = re.subn(pattern, text, path.read_text(encoding="utf-8"), count=1, flags=re.MULTILINE)
    assert count, f"{path} lacks {pattern}"
    path.write_text(changed, encoding="utf-8")


def server(name, folder, number):
    """`init` uses fixed ports too, so each server of each life has a loopback address of its own."""
    return Server(name, folder, f"127.{number}.{os.getpid() // 250 % 250}.{os.getpid() % 250 + 1}")


def sit_at(site):
    """The next commands are typed by the administrator of this site."""
    _, certificate, authorities = (option.partition("=")[2] for option in site.saved())
    os.environ.update(KEMBAR_TLS_CERT=certificate, KEMBAR_TLS_CA=authorities)


@contextlib.contextmanager
def certificates_of_yesterday():
    """An office is older than the seconds of a life. A node rightly refuses a certificate from its clock's future."""
    with tempfile.TemporaryDirectory(dir="/tmp") as folder:
        openssl = pathlib.Path(folder, "openssl")
        command = " ".join([*with_clock("-1d"), shutil.which("openssl")])
        openssl.write_text(f'#!/bin/sh\nexec {command} "$@"\n', encoding="utf-8")
        openssl.chmod(0o755)
        with mock.patch.dict(os.environ, PATH=f"{folder}:{os.environ['PATH']}"):
            yield


def join(cluster, line):
    """Leaves both nodes stopped. From then on, only Jambi dials, and it uses the line."""
    tebo, jambi = cluster
    with certificates_of_yesterday(), tebo.type("init", "--site", "tebo", "--code", CODE, *tebo.own) as first:
        try:
            shown = ""
            while CODE not in shown and (said := first.stderr.readline()):
                shown += said
            assert CODE in shown, shown
            joined = run(program("kembarctl"), "init", "--site", "jambi", "--code", CODE, "--join", tebo.address,
                         *jambi.own)
            assert joined.code == 0, str(joined)
            jambi.boot()
            tebo.boot()
            said = first.communicate(timeout=RUN_S * PATIENCE)[1]
            assert first.returncode == 0, said
        finally:
            first.kill()
    for node, peer, address in ((tebo, jambi, ""), (jambi, tebo, line.address)):
        node.terminate()
        edit_config(node, f'^address = "{peer.address}"', f'address = "{address}"')
    cluster.agent_tls = (f'[tls]\ncertificate = "{tebo.folder}/agent-spse.pem"\n'
                         f'authorities = "{tebo.folder}/authorities.pem"\n')
    sit_at(tebo)
