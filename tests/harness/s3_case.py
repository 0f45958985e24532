# SPDX-License-Identifier: Apache-2.0
"""Runs the tests of tests/unit that need an S3 server."""
import os
import re

from cluster import free_port, program, run
from s3_faults import Faults
from s3_servers import ACCESS_KEY


def run_unit_tests(test, server, name, environment=None, only="Server/*"):
    """Runs the tests that exist only if a server is named. Returns how they ended; some must have run."""
    done = run(program(name), f"--gtest_filter={only}", "--gtest_brief=1", seconds=200, env={
        "KEMBAR_S3_ENDPOINT": server.endpoint, "KEMBAR_S3_ACCESS_KEY": ACCESS_KEY,
        "KEMBAR_S3_SECRET_FILE": server.secret_file, **(environment or {})})
    test.assertRegex(done.out, re.compile(r"^\[=+\] [1-9]\d* tests? from", re.M), str(done))
    return done


def check_client(test, server):
    """The suite of stores of objects, and the tests of the S3 client."""
    server.make_bucket("plain")
    server.make_bucket("locked", lock=True)
    for key in ("\x01a", "\x01b", "\x02c", "1", "1\x01a", "1\x01b", "2", "2 +%41", "3", "\ufffda", "\ufffdb"):
        test.assertEqual(server.request("PUT", "locked/strange/" + key, body=b"x")[0], 200)
    certificate = os.path.join(server.folder, "tls.pem")
    made = run("openssl", "req", "-x509", "-newkey", "ec", "-pkeyopt", "ec_paramgen_curve:P-256", "-nodes", "-subj",
               "/CN=s3", "-addext", "subjectAltName=IP:127.0.0.1", "-keyout", certificate, "-out", certificate)
    test.assertEqual(made.code, 0, str(made))
    faulty, encrypted = Faults(server), Faults(server, certificate)
    test.addCleanup(faulty.stop)
    test.addCleanup(encrypted.stop)
    # Nobody listens at this proxy, so every test fails if the client takes it from the environment.
    nobody = f"http://127.0.0.1:{free_port()}"
    done = run_unit_tests(test, server, "unit_objects", {
        "KEMBAR_S3_FAULTY": faulty.endpoint, "KEMBAR_S3_TLS": encrypted.endpoint, "KEMBAR_S3_AUTHORITIES": certificate,
        "http_proxy": nobody, "https_proxy": nobody, "no_proxy": "", "NO_PROXY": ""})
    test.assertEqual(done.code, 0, done.out[-6000:] + done.err[-2000:])


def check_packs(test, server):
    """The tests of packs in a bucket. They need the bucket that check_client makes."""
    done = run_unit_tests(test, server, "unit_chunks", only="Bucket*-*SixHundred*")
    test.assertEqual(done.code, 0, done.out[-6000:] + done.err[-2000:])
