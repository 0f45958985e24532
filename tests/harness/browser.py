# SPDX-License-Identifier: Apache-2.0
"""Debian's Chromium without a window. It is driven through a pipe with the DevTools protocol.

    browser = Browser(folder)
    browser.size(390, 844)
    browser.open("http://127.0.0.1:7402/")
    browser.ask("document.title")
    browser.troubles                       # script errors, and requests for anything else
    browser.close()
"""
import base64
import json
import os
import shutil
import subprocess

from cluster import die_with_parent

CHROMIUM = shutil.which("chromium")
# Chromium refuses to run as root with its sandbox. The test opens pages of its own nodes only.
OPTIONS = ["--headless", "--no-sandbox", "--disable-gpu", "--disable-dev-shm-usage", "--no-first-run",
           "--disable-background-networking", "--disable-component-update", "--hide-scrollbars",
           "--remote-debugging-pipe"]


class Browser:
    def __init__(self, folder):
        to_read, to_write = os.pipe(), os.pipe()  # Chromium reads from 3 and writes to 4

        def in_child():
            die_with_parent()
            ends = os.dup(to_read[0]), os.dup(to_write[1])  # neither is 3 or 4 before both are copied
            os.dup2(ends[0], 3)
            os.dup2(ends[1], 4)

        self.process = subprocess.Popen(
            [CHROMIUM, *OPTIONS, f"--user-data-dir={folder}/chromium", "about:blank"], preexec_fn=in_child,
            close_fds=False, stdin=subprocess.DEVNULL, stdout=subprocess.DEVNULL, stderr=subprocess.DEVNULL,
            env={**os.environ, "HOME": folder})
        os.close(to_read[0])
        os.close(to_write[1])
        self.writes, self.reads, self.received = to_read[1], to_write[0], b""
        self.number, self.session, self.events, self.troubles = 0, None, [], []
        self.url = ""
        target = next(t for t in self.call("Target.getTargets")["targetInfos"] if t["type"] == "page")
        self.session = self.call("Target.attachToTarget", targetId=target["targetId"], flatten=True)["sessionId"]
        for domain in ("Page", "Runtime", "Network", "Log"):
            self.call(f"{domain}.enable")

    def close(self):
        self.process.kill()
        self.process.wait()
        os.close(self.writes)
        os.close(self.reads)

    def call(self, method, **params):
        self.number += 1
        message = {"id": self.number, "method": method, "params": params}
        if self.session:
            message["sessionId"] = self.session
        os.write(self.writes, json.dumps(message).encode() + b"\0")
        while True:
            answer = self._next()
            if answer.get("id") == self.number:
                assert "error" not in answer, f"{method}: {answer['error']}"
                return answer["result"]

    def _next(self):
        while b"\0" not in self.received:
            part = os.read(self.reads, 1 << 16)
            assert part, f"chromium ended with {self.process.wait()}"
            self.received += part
        text, self.received = self.received.split(b"\0", 1)
        message = json.loads(text)
        if "method" in message:
            self.events.append(message["method"])
            self._judge(message["method"], message["params"])
        return message

    def _judge(self, method, params):
        if method == "Runtime.exceptionThrown":
            self.troubles.append(params["exceptionDetails"]["text"])
        elif method == "Log.entryAdded" and params["entry"]["level"] == "error":
            self.troubles.append(params["entry"]["text"])
        elif method == "Network.requestWillBeSent" and params["request"]["url"] != self.url:
            # The icon of a field for dates is a part of the browser.
            if (self.url or params["type"] != "Document") and not params["request"]["url"].startswith("data:"):
                self.troubles.append("request for " + params["request"]["url"])

    def size(self, width, height, dark=False):
        self.call("Emulation.setDeviceMetricsOverride", width=width, height=height, deviceScaleFactor=1,
                  mobile=width < 600)
        self.call("Emulation.setEmulatedMedia", features=[
            {"name": "prefers-color-scheme", "value": "dark" if dark else "light"}])

    def open(self, url):
        """Waits until the page is loaded. `troubles` begins anew."""
        self.url, self.events, self.troubles = url, [], []
        self.call("Page.navigate", url=url)
        while "Page.loadEventFired" not in self.events:
            self._next()

    def type(self, selector, text):
        """Replaces the text of a field."""
        self.ask(f"(field => {{ field.focus(); field.select(); }})(document.querySelector({json.dumps(selector)}))")
        self.call("Input.insertText", text=text)

    def press(self, text):
        """Presses the first link or button with this text, where it is on the screen."""
        x, y = self.ask(f"""(() => {{
            const it = [...document.querySelectorAll('a, button')].find(e => e.innerText == {json.dumps(text)});
            it.scrollIntoView({{block: 'center'}});
            const box = it.getClientRects()[0];
            return [box.x + box.width / 2, box.y + box.height / 2]; }})()""")
        for kind in ("mousePressed", "mouseReleased"):
            self.call("Input.dispatchMouseEvent", type=kind, x=x, y=y, button="left", clickCount=1)

    def follow(self, text):
        """Presses, and waits until the next page is loaded."""
        self.url, self.events, self.troubles = "", [], []
        self.press(text)
        while "Page.loadEventFired" not in self.events:
            self._next()

    def ask(self, expression):
        """The value of a JavaScript expression in the page."""
        answer = self.call("Runtime.evaluate", expression=expression, returnByValue=True)
        assert "exceptionDetails" not in answer, answer
        return answer["result"].get("value")

    def picture(self, path):
        """The whole page, as PNG."""
        shot = self.call("Page.captureScreenshot", captureBeyondViewport=True)
        with open(path, "wb") as file:
            file.write(base64.b64decode(shot["data"]))
