#!/usr/bin/env python3
"""Uses the console in a real Chromium, as a person would: tests it, or takes a picture of it.

The language of this project is Swift. This file is the exception, because it drives a browser in a test. It needs
Python 3.10 and no packages. scripts/with-console.sh runs it, and starts the console and all that belongs to it.
"""

import argparse
import base64
import json
import os
import select
import signal
import subprocess
import sys
import tempfile
import time
from pathlib import Path

ROOT = Path(__file__).resolve().parent.parent
WORK = ROOT / ".build/console"


class Failure(Exception):
    """Says what did not happen, or what is wrong."""


def require(fact, otherwise):
    if not fact:
        raise Failure(otherwise)


def wait(what, condition, seconds=10):
    """Awaits a result that counts as true, and returns it."""
    deadline = time.monotonic() + seconds
    while not (result := condition()):
        require(time.monotonic() < deadline, f"not within {seconds} s: {what}")
        time.sleep(0.05)
    return result


class Browser:
    """A Chromium with one page.

    It speaks the DevTools protocol over two pipes: JSON, with a zero byte after each message.
    https://chromedevtools.github.io/devtools-protocol/ describes the commands and events.
    """

    FLAGS = [
        "--headless=new", "--remote-debugging-pipe", "--no-sandbox", "--disable-gpu", "--disable-dev-shm-usage",
        "--disable-background-networking", "--disable-component-update", "--no-first-run", "--hide-scrollbars",
    ]

    def __init__(self):
        self.profile = tempfile.TemporaryDirectory(dir=WORK, prefix="profile-", ignore_cleanup_errors=True)
        # Chromium reads from descriptor 3 and writes to descriptor 4. The shell puts the pipes there.
        shell = ["sh", "-c", 'exec "$@" 3<&0 4>&1 </dev/null >&2', "sh"]
        chromium = ["chromium", *self.FLAGS, f"--user-data-dir={self.profile.name}", "about:blank"]
        with open(WORK / "chromium.log", "w") as log:
            self.process = subprocess.Popen(
                shell + chromium, stdin=subprocess.PIPE, stdout=subprocess.PIPE, stderr=log, bufsize=0)
        self.received = b""
        self.commands = 0
        self.session = {}
        # The addresses that the page has requested, and what went wrong in it.
        self.requests = []
        self.errors = []

    def __enter__(self):
        return self

    def __exit__(self, *_):
        # Chromium ends when its pipes close.
        self.process.stdin.close()
        self.process.stdout.close()
        try:
            self.process.wait(5)
        except subprocess.TimeoutExpired:
            self.process.kill()
            self.process.wait()
        self.profile.cleanup()

    # The protocol

    def call(self, method, **parameters):
        """Sends a command, and returns its result."""
        self.commands += 1
        command = {"id": self.commands, "method": method, "params": parameters} | self.session
        self.process.stdin.write(json.dumps(command).encode() + b"\0")
        deadline = time.monotonic() + 30
        while (reply := self.receive(deadline)).get("id") != self.commands:
            self.note(reply)
        require("error" not in reply, f"{method}: {reply.get('error')}")
        return reply["result"]

    def receive(self, deadline):
        while b"\0" not in self.received:
            rest = deadline - time.monotonic()
            ready = rest > 0 and select.select([self.process.stdout], [], [], rest)[0]
            require(ready, "Chromium does not respond")
            part = self.process.stdout.read(1 << 20)
            require(part, f"Chromium has ended. {WORK}/chromium.log may say why")
            self.received += part
        message, _, self.received = self.received.partition(b"\0")
        return json.loads(message)

    def note(self, event):
        match event:
            case {"method": "Network.requestWillBeSent", "params": {"request": {"url": address}}}:
                self.requests.append(address)
            # Chromium also logs each request that fails.
            case {"method": "Log.entryAdded", "params": {"entry": {"level": "error", "text": text, **more}}}:
                self.errors.append(f"{text} {more.get('url', '')}")
            case {"method": "Runtime.exceptionThrown", "params": {"exceptionDetails": {"text": text, **more}}}:
                self.errors.append(f"{text} {more.get('exception', {}).get('description', '')}")
            case {"method": "Runtime.consoleAPICalled", "params": {"args": arguments}}:
                self.errors.append(" ".join(str(argument.get("value")) for argument in arguments))

    # The page

    def create_page(self, scheme):
        target = self.call("Target.createTarget", url="about:blank")["targetId"]
        self.session = {"sessionId": self.call("Target.attachToTarget", targetId=target, flatten=True)["sessionId"]}
        for domain in ["Network", "Log", "Runtime"]:
            self.call(f"{domain}.enable")
        self.call("Emulation.setEmulatedMedia", features=[{"name": "prefers-color-scheme", "value": scheme}])

    def resize(self, width, height):
        size = {"width": width, "height": height, "deviceScaleFactor": 1, "mobile": False}
        self.call("Emulation.setDeviceMetricsOverride", **size)

    def open(self, address):
        """Loads a page anew."""
        # Without this step, the browser would stay on a page that has the same address already.
        self.call("Page.navigate", url="about:blank")
        error = self.call("Page.navigate", url=address).get("errorText")
        require(not error, f"cannot open {address}: {error}")

    def run(self, function, *arguments):
        """Calls a JavaScript function in the page, and returns its result."""
        expression = f"({function})(...{json.dumps(arguments)})"
        reply = self.call("Runtime.evaluate", expression=expression, returnByValue=True)
        require("exceptionDetails" not in reply, f"{expression}: {reply.get('exceptionDetails')}")
        return reply["result"].get("value")

    def see(self, selector, words="", seconds=10):
        """Awaits that people see an element with these words."""
        find = """(selector, words) => [...document.querySelectorAll(selector)]
            .filter(element => element.checkVisibility()).map(element => element.textContent)
            .find(text => text && text.includes(words))"""
        return wait(f"'{words}' in {selector}", lambda: self.run(find, selector, words), seconds)

    def click(self, selector):
        """Clicks on the middle of an element."""
        middle = self.run("""selector => {
            const element = document.querySelector(selector);
            element.scrollIntoView({block: 'center'});
            const {x, y, width, height} = element.getBoundingClientRect();
            return {x: x + width / 2, y: y + height / 2};
        }""", selector)
        for event in ["mousePressed", "mouseReleased"]:
            self.call("Input.dispatchMouseEvent", type=event, button="left", clickCount=1, **middle)

    def enter(self, selector, text=""):
        """Uses the keyboard: goes to an element, types a text if there is one, and presses Enter."""
        self.run("selector => document.querySelector(selector).focus()", selector)
        if text:
            self.call("Input.insertText", text=text)
        key = {"key": "Enter", "code": "Enter", "windowsVirtualKeyCode": 13}
        self.call("Input.dispatchKeyEvent", type="keyDown", text="\r", **key)
        self.call("Input.dispatchKeyEvent", type="keyUp", **key)

    def capture(self, file):
        Path(file).write_bytes(base64.b64decode(self.call("Page.captureScreenshot")["data"]))


def leader(browser):
    """The node that leads shard 1, as the page shows it. `None` = no node."""
    title = browser.run("""() => document.querySelector('#shards [data-key="1"] [title$=" leader"]')?.title""")
    return title and title.split()[1]


def kill(browser, node):
    """Kills a node with the buttons of the page."""
    browser.click(f'#map [data-target="{node}"] .disc')
    browser.see("#preview", "another leader")
    browser.see("#inject:enabled", f"Kill node {node}")
    browser.click("#inject")
    browser.see(f'#map [data-target="{node}"]', "stopped")
    wait("the end of the dialog", lambda: browser.run("() => !document.querySelector('dialog[open]')"))


def stopped_nodes():
    """The nodes whose processes are gone. This bypasses the console."""
    command = [ROOT / ".build/release/suanpan", "cluster", "status", "--json"]
    status = subprocess.run(command, stdout=subprocess.PIPE, timeout=20)
    return [node["id"] for node in json.loads(status.stdout)["nodes"] if node["state"] == "stopped"]


def accepted_payment():
    """The first accepted payment in the load's journal. `None` = the load has not written any yet."""
    with open(WORK / "journal") as journal:
        return next((json.loads(line)["id"] for line in journal if '"outcome":"accepted"' in line), None)


def first_paint(browser, address):
    """Loads the page. Returns the milliseconds until it shows anything."""
    browser.open(address)
    find = "() => performance.getEntriesByName('first-contentful-paint')[0]?.startTime"
    return wait("the first paint", lambda: browser.run(find))


def test(browser, address):
    # It depends on how busy the machine is, so it is only reported.
    paint = min(first_paint(browser, address) for _ in range(3))
    browser.see("#health", "replicas in sync")
    for node in range(1, 7):
        browser.see(f'#map [data-target="{node}"]')
    for shard in range(1, 13):
        browser.see(f'#shards [data-key="{shard}"]')
    size = browser.run("""() => performance.getEntries()
        .filter(entry => ['navigation', 'link', 'script', 'css', 'img'].includes(entry.initiatorType))
        .reduce((sum, entry) => sum + entry.decodedBodySize, 0)""")
    require(0 < size < 150_000, f"the page and its files have {size} bytes, and 150000 is the limit")

    node = wait("a leader of shard 1", lambda: leader(browser))
    kill(browser, node)
    require(stopped_nodes() == [int(node)], f"the page says that node {node} is stopped, but the cluster does not")
    wait("another leader of shard 1", lambda: leader(browser) not in [None, node])

    browser.enter("#payment-id", wait("an accepted payment in the load's journal", accepted_payment, 20))
    browser.see("#trace", "accepted")

    browser.enter('[data-heal="all"]')
    browser.see("#health", "replicas in sync", 30)

    own = (address.split("#")[0], "about:", "data:", "blob:")
    foreign = [request for request in browser.requests if not request.startswith(own)]
    require(not foreign, f"the page sends requests to other servers: {foreign}")
    require(not browser.errors, "something went wrong in the page")

    os.kill(int(os.environ["CONSOLE_PROCESS"]), signal.SIGTERM)
    browser.see("#problem", "the console has ended")
    print(f"The console works. Its page has {size / 1000:.0f} KB, and shows something after {paint:.0f} ms.")


def take_picture(browser, address, width, file):
    browser.open(address)
    browser.see("#health", "replicas in sync")
    wait("half a minute in the charts", lambda: browser.run("() => performance.now() > 30_000"), 40)
    kill(browser, wait("a leader of shard 1", lambda: leader(browser)))
    browser.see("#health", "failed over")
    # The mouse and the focus would leave marks on the picture.
    browser.call("Input.dispatchMouseEvent", type="mouseMoved", x=0, y=0)
    end = browser.run("""() => {
        document.activeElement.blur();
        scrollTo(0, 0);
        return Math.ceil(document.querySelector('.desk').getBoundingClientRect().bottom);
    }""")
    browser.resize(width, end + 16)
    browser.capture(file)
    # The page has few colours, so 256 are enough, and keep the file small.
    subprocess.run(["pngquant", "--force", "--output", file, "256", file], check=True)


def explain(browser, failure):
    print(f"console: {failure}", *browser.errors, sep="\n  ", file=sys.stderr)
    try:
        print(f"The page says:\n{browser.run('() => document.body.innerText')}", file=sys.stderr)
        browser.capture(WORK / "failure.png")
        print(f"{WORK}/failure.png shows it.", file=sys.stderr)
    except (Failure, OSError) as error:
        print(error, file=sys.stderr)


def main():
    parser = argparse.ArgumentParser(description="Tests the console. scripts/with-console.sh has to run this program.")
    parser.add_argument("--picture", metavar="FILE", help="take a picture of the console instead")
    parser.add_argument("--width", type=int, default=1400)
    parser.add_argument("--dark", action="store_true")
    options = parser.parse_args()
    address = os.environ["CONSOLE_ADDRESS"]
    with Browser() as browser:
        try:
            browser.create_page("dark" if options.dark else "light")
            browser.resize(options.width, 900)
            if options.picture:
                take_picture(browser, address, options.width, options.picture)
            else:
                test(browser, address)
        except (Failure, OSError) as failure:
            explain(browser, failure)
            return 1
    return 0


if __name__ == "__main__":
    sys.exit(main())
