"""The browser of page.sh. It speaks the DevTools protocol over a pipe.

    page.py URL PICTURES PROFILE OTHER-NODE-PID OWN-NODE-PID
"""
import base64
import json
import os
import signal
import subprocess
import sys
from pathlib import Path

from harness.waiting import eventually

URL, PICTURES, PROFILE, OTHER_NODE, OWN_NODE = sys.argv[1:]


class Browser:
    def __init__(self):
        options = "--headless --no-sandbox --disable-gpu --disable-dev-shm-usage --no-proxy-server --no-first-run"
        options += " --disable-background-networking --disable-component-update --hide-scrollbars"
        options += " --remote-debugging-pipe"
        command = f'exec chromium {options} --user-data-dir="$0" 3<&0 4>&1 > /dev/null 2>&1'
        self.process = subprocess.Popen(["sh", "-c", command, PROFILE], stdin=subprocess.PIPE, stdout=subprocess.PIPE)
        self.unread, self.events, self.session = b"", [], {}
        target = self.call("Target.createTarget", url="about:blank")
        self.session = self.call("Target.attachToTarget", flatten=True, **target)

    def call(self, method, **params):
        self.process.stdin.write(json.dumps({"id": 1, "method": method, "params": params, **self.session}).encode())
        self.process.stdin.write(b"\0")
        self.process.stdin.flush()
        while True:
            while b"\0" not in self.unread:
                part = self.process.stdout.read1(1 << 20)
                assert part, "the browser has ended"
                self.unread += part
            text, self.unread = self.unread.split(b"\0", 1)
            message = json.loads(text)
            if "id" in message:
                assert "result" in message, message
                return message["result"]
            self.events.append(message)

    def value(self, expression):
        return self.call("Runtime.evaluate", expression=expression, returnByValue=True)["result"].get("value")

    def await_text(self, selector, text):
        def shown():
            return self.value(f"document.querySelector('{selector}')?.innerText") or ""

        eventually(lambda: text in shown(), lambda: f"{selector} to show {text!r} instead of {shown()!r}", 90, 0.2)

    def show(self, width, scheme):
        self.call("Emulation.setDeviceMetricsOverride", width=width, height=844, deviceScaleFactor=1, mobile=False)
        self.call("Emulation.setEmulatedMedia", features=[{"name": "prefers-color-scheme", "value": scheme}])

    def photograph(self, name):
        picture = self.call("Page.captureScreenshot", captureBeyondViewport=True)["data"]
        Path(PICTURES, name + ".png").write_bytes(base64.b64decode(picture))


def check_layouts(browser):
    for width in 1280, 390:
        for scheme in "light", "dark":
            browser.show(width, scheme)
            browser.photograph(f"problem-{width}-{scheme}")
            assert browser.value("document.documentElement.scrollWidth") <= width, "the page scrolls sideways"
            assert browser.value("document.querySelector('#findings li').getBoundingClientRect().bottom") < 300
            red = browser.value("parseInt(getComputedStyle(document.body).backgroundColor.slice(4))")
            assert (red < 128) == (scheme == "dark")


def check_page(browser):
    for part in "Network", "Runtime":
        browser.call(part + ".enable")
    browser.show(1280, "light")
    browser.call("Page.navigate", url=URL)
    browser.await_text("#verdict", "The cluster is healthy")
    browser.await_text("#waits", '<script>document.title = "ran"</script>')
    browser.await_text("#waits", "<img src=x>/longlong")
    assert browser.value("document.querySelectorAll('main script, main img').length") == 0
    browser.await_text("#steps", "Wait for a majority")
    browser.photograph("healthy")

    os.kill(int(OTHER_NODE), signal.SIGKILL)
    browser.await_text("#findings", "Problem: Node 3")
    browser.await_text("#steps", "Wait for a majority")
    check_layouts(browser)

    os.kill(int(OWN_NODE), signal.SIGKILL)
    browser.await_text("#verdict", "This node does not answer")
    browser.photograph("silent")
    assert any(event["method"] == "Network.requestWillBeSent" for event in browser.events), "no request was seen"
    for event in browser.events:
        assert event["method"] != "Runtime.exceptionThrown", event
        if event["method"] == "Network.requestWillBeSent":
            assert event["params"]["request"]["url"].startswith((URL, "data:")), event


chromium = Browser()
try:
    check_page(chromium)
finally:
    chromium.process.terminate()
    chromium.process.wait()
