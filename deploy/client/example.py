#!/usr/bin/python3
# SPDX-License-Identifier: Apache-2.0
"""Appends a text to a log, reads it back, and then prints each new record. See docs/reference/grpc.md.

Usage: example.py HOST:PORT LOG [CERTIFICATE AUTHORITIES] TEXT
Leave the two files out for a node without certificates, such as that of the demo.
"""
# mypy: disable-error-code="import"
import pathlib
import sys

import grpc
from kembar.v1 import log_pb2, log_pb2_grpc, record_pb2

SOURCE = "example"


def connect(address: str, files: list[str]) -> grpc.Channel:
    options = [("grpc.max_receive_message_length", -1), ("grpc.enable_http_proxy", 0)]
    if not files:
        return grpc.insecure_channel(address, options)
    own, authorities = (pathlib.Path(file).read_bytes() for file in files)
    credentials = grpc.ssl_channel_credentials(authorities, own, own)  # the certificate's file has the key too
    return grpc.secure_channel(address, credentials, [*options, ("grpc.ssl_target_name_override", "node.kembar")])


def main(address: str, log: str, files: list[str], text: str) -> None:
    node = log_pb2_grpc.LogStub(connect(address, files))

    last = node.SourcePosition(log_pb2.SourcePositionRequest(log=log, source=SOURCE), timeout=30).position
    draft = log_pb2.Draft(kind=record_pb2.RECORD_KIND_PUT, package="example/1", item="text", payload=text.encode())
    request = log_pb2.AppendRequest(log=log, source=SOURCE, after_position=last, position=last + 1, drafts=[draft])
    done = node.Append(request, timeout=30)
    print(f"appended record {done.index} at {done.sites} sites")

    for answer in node.Read(log_pb2.ReadRequest(log=log, to=done.index, **{"from": done.index}), timeout=30):
        for record in answer.records:
            print("read", record.payload.decode(), flush=True)

    for answer in node.Watch(log_pb2.ReadRequest(log=log, **{"from": done.index + 1})):
        for record in answer.records:
            print("new", record.index, record.package, record.item, flush=True)


if __name__ == "__main__":
    if len(sys.argv) not in (4, 6):
        sys.exit(__doc__)
    try:
        main(sys.argv[1], sys.argv[2], sys.argv[3:-1], sys.argv[-1])
    except (OSError, grpc.RpcError) as error:
        sys.exit(f"error: {error}")
