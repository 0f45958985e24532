# SPDX-License-Identifier: Apache-2.0
"""A mail server on port 25 of the network that it is started in. It prints each message as a line of JSON."""
import email
import email.policy
import json
import socketserver


class Session(socketserver.StreamRequestHandler):
    def handle(self):
        self.wfile.write(b"220 ready\r\n")
        for line in self.rfile:
            word = line[:4].upper()
            if word == b"QUIT":
                self.wfile.write(b"221 bye\r\n")
                return
            if word == b"DATA":
                self.wfile.write(b"354 go on\r\n")
                # The sender doubles a dot at the start of a line.
                data = b"".join(one.removeprefix(b".") for one in iter(self.rfile.readline, b".\r\n"))
                message = email.message_from_bytes(data, policy=email.policy.default)
                print(json.dumps({"to": message["To"], "text": message.get_content()}), flush=True)
            self.wfile.write(b"250 ok\r\n")


if __name__ == "__main__":
    socketserver.TCPServer.allow_reuse_address = True  # a test may start it again
    with socketserver.TCPServer(("127.0.0.1", 25), Session) as server:
        server.serve_forever()
