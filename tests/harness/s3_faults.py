# SPDX-License-Identifier: Apache-2.0
"""Stands before a real S3 server, passes requests on, and injects errors.

A request whose key or prefix begins with "FAULT/N/" meets that fault the first N times, counted for each method.
"""
import collections
import http.client
import http.server
import re
import ssl
import threading
import urllib.parse

from cluster import free_port

MADE_UP = {
    "busy": (503, b"<Error><Code>SlowDown</Code></Error>"),
    "error-in-200": (200, b"  <?xml version='1.0'?><Error><Code>InternalError</Code></Error>"),
    "page-in-200": (200, b"<html>Please log in</html>"),
    "bare-404": (404, b"no such site"),
    "redirect": (307, b""),
    "bad-object": (500, b"<Error><Code>InternalError</Code></Error>"),
    "wants-host": (403, b"<Error><Code>SecondLevelDomainForbidden</Code></Error>"),
    "unknown": (501, b"<Error><Code>NotImplemented</Code></Error>"),
    "denied": (403, b"<Error><Code>AccessDenied</Code></Error>"),
}


class _Handler(http.server.BaseHTTPRequestHandler):
    protocol_version = "HTTP/1.1"
    disable_nagle_algorithm = True

    def do_GET(self):
        body = self.rfile.read(int(self.headers.get("Content-Length", 0)))
        fault = self.server.fault_for(self.command, self.path)
        if self.server.wants_host and self.headers["Host"].startswith("localhost"):
            fault = "wants-host"
        if fault in MADE_UP:
            return self._answer(*MADE_UP[fault], {"Location": self.path})
        if fault in ("stall", "hang-up"):
            self.close_connection = True
            return self.server.stopped.wait(None if fault == "stall" else 0)
        if fault == "flip" and body:
            body = bytes([body[0] ^ 1]) + body[1:]
        behind = http.client.HTTPConnection("127.0.0.1", self.server.behind)
        behind.request(self.command, self.path, body, dict(self.headers))
        answer = behind.getresponse()
        headers = {name: value for name, value in answer.getheaders()
                   if name.lower() not in ("content-length", "transfer-encoding", "connection")}
        content = answer.read()
        behind.close()
        return self._answer(200 if fault == "no-range" else answer.status, content, headers, fault)

    do_PUT = do_DELETE = do_GET

    def _answer(self, status, content, headers, fault=None):
        self.send_response_only(status)
        for name, value in {**headers, "Content-Length": len(content)}.items():
            self.send_header(name, value)
        self.end_headers()
        if fault == "half":
            content, self.close_connection = content[:len(content) // 2], True
        while fault == "drip" and content and not self.server.stopped.wait(0.1):
            self.wfile.write(content[:1])
            content = content[1:]
        self.wfile.write(content)

    def log_message(self, *_):
        pass


class Faults(http.server.ThreadingHTTPServer):
    """With `certificate`, a file that also holds the key, it speaks TLS."""

    def __init__(self, server, certificate=None):
        super().__init__(("127.0.0.1", free_port()), _Handler)
        self.behind, self.stopped, self.met = server.port, threading.Event(), collections.Counter()
        self.endpoint = f"{'https' if certificate else 'http'}://127.0.0.1:{self.server_port}"
        self.wants_host = False
        self.faults = {}  # each request whose "METHOD PATH" has such a pattern meets that fault
        if certificate:
            context = ssl.SSLContext(ssl.PROTOCOL_TLS_SERVER)
            context.load_cert_chain(certificate)
            self.socket = context.wrap_socket(self.socket, server_side=True)
        threading.Thread(target=self.serve_forever, args=(0.05,), daemon=True).start()

    def fault_for(self, method, path):
        named = re.search(r"[/=]([a-z0-9-]+)/(\d+)/", urllib.parse.unquote(path))
        self.met[method, path] += 1
        for pattern, fault in self.faults.items():
            if re.search(pattern, f"{method} {path}"):
                return fault
        return named[1] if named and self.met[method, path] <= int(named[2]) else None

    def stop(self):
        self.stopped.set()
        self.shutdown()
        self.server_close()
