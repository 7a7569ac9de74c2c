#!/usr/bin/python3
"""Uses the console in a real Chromium, as a person would: tests it, or takes a picture of it.

The language of this project is Swift. This file is the exception, because it drives a browser with Selenium. It runs
with the system's Python, which has Debian's packages. scripts/with-console.sh runs it, and starts all that it needs.
"""

import argparse
import json
import os
import shutil
import signal
import subprocess
import sys
from pathlib import Path

from selenium import webdriver
from selenium.common.exceptions import StaleElementReferenceException, WebDriverException
from selenium.webdriver.chrome.service import Service
from selenium.webdriver.common.by import By
from selenium.webdriver.common.keys import Keys
from selenium.webdriver.support.wait import WebDriverWait

ROOT = Path(__file__).resolve().parent.parent
WORK = ROOT / ".build/console"


def start_browser(scheme):
    options = webdriver.ChromeOptions()
    for flag in ["headless=new", "no-sandbox", "disable-gpu", "disable-dev-shm-usage", "hide-scrollbars"]:
        options.add_argument(f"--{flag}")
    options.set_capability("goog:loggingPrefs", {"browser": "ALL", "performance": "ALL"})
    # With the path of the driver, Selenium does not try to download one.
    browser = webdriver.Chrome(service=Service(shutil.which("chromedriver")), options=options)
    features = [{"name": "prefers-color-scheme", "value": scheme}]
    browser.execute_cdp_cmd("Emulation.setEmulatedMedia", {"features": features})
    return browser


def resize(browser, width, height):
    size = {"width": width, "height": height, "deviceScaleFactor": 1, "mobile": False}
    browser.execute_cdp_cmd("Emulation.setDeviceMetricsOverride", size)


def wait(browser, what, condition, seconds=10):
    """Awaits a result that counts as true, and returns it. The page may replace an element at any time."""
    waiting = WebDriverWait(browser, seconds, 0.05, ignored_exceptions=[StaleElementReferenceException])
    return waiting.until(lambda _: condition(), f"not within {seconds} s: {what}")


def find(browser, selector):
    return browser.find_elements(By.CSS_SELECTOR, selector)


def see(browser, selector, words="", seconds=10):
    """Awaits that people see an element with these words."""
    def is_seen():
        return any(element.text and words in element.text for element in find(browser, selector))
    wait(browser, f"'{words}' in {selector}", is_seen, seconds)


def click(browser, selector):
    """Clicks on the middle of an element, whatever lies on top of it."""
    def clicked():
        element = browser.find_element(By.CSS_SELECTOR, selector)
        webdriver.ActionChains(browser, duration=0).click(element).perform()
        return True
    wait(browser, f"a click on {selector}", clicked)


def enter(browser, selector, text=""):
    """Uses the keyboard: goes to an element, types a text if there is one, and presses Enter."""
    wait(browser, selector, lambda: browser.find_element(By.CSS_SELECTOR, selector).send_keys(text, Keys.ENTER) or True)


def leader(browser):
    """The node that leads shard 1, as the page shows it. `None` = no node."""
    cells = find(browser, '#shards [data-key="1"] [title$=" leader"]')
    return cells[0].get_attribute("title").split()[1] if cells else None


def kill_leader(browser):
    """Kills the leader of shard 1 with the buttons of the page, and returns its id."""
    node = wait(browser, "a leader of shard 1", lambda: leader(browser))
    click(browser, f'#map [data-target="{node}"] .disc')
    see(browser, "#preview", "another leader")
    see(browser, "#inject:enabled", f"Kill node {node}")
    click(browser, "#inject")
    see(browser, f'#map [data-target="{node}"]', "stopped")
    wait(browser, "the end of the dialog", lambda: not find(browser, "dialog[open]"))
    return node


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
    """Loads the page anew. Returns the milliseconds until it shows anything."""
    # Without this step, the browser would stay on a page that has the same address already.
    browser.get("about:blank")
    browser.get(address)
    script = "return performance.getEntriesByName('first-contentful-paint')[0]?.startTime"
    return wait(browser, "the first paint", lambda: browser.execute_script(script))


def requests(browser):
    """The addresses that the page has requested."""
    events = [json.loads(entry["message"])["message"] for entry in browser.get_log("performance")]
    return [event["params"]["request"]["url"] for event in events if event["method"] == "Network.requestWillBeSent"]


def errors(browser):
    """What went wrong in the page, also each request that failed, and whatever its script has printed."""
    log = browser.get_log("browser")
    return [entry["message"] for entry in log if entry["level"] == "SEVERE" or entry["source"] == "console-api"]


def test(browser, address):
    # Chromium's own start page has made requests too.
    browser.get("about:blank")
    requests(browser)
    # It depends on how busy the machine is, so it is only reported.
    paint = min(first_paint(browser, address) for _ in range(3))
    see(browser, "#health", "replicas in sync")
    for node in range(1, 7):
        see(browser, f'#map [data-target="{node}"]')
    for shard in range(1, 13):
        see(browser, f'#shards [data-key="{shard}"]')
    size = browser.execute_script("""return performance.getEntries()
        .filter(entry => ['navigation', 'link', 'script', 'css', 'img'].includes(entry.initiatorType))
        .reduce((sum, entry) => sum + entry.decodedBodySize, 0)""")
    assert 0 < size < 150_000, f"the page and its files have {size} bytes, and 150000 is the limit"

    node = kill_leader(browser)
    assert stopped_nodes() == [int(node)], f"the page says that node {node} is stopped, but the cluster does not"
    wait(browser, "another leader of shard 1", lambda: leader(browser) not in [None, node])

    enter(browser, "#payment-id", wait(browser, "an accepted payment in the load's journal", accepted_payment, 20))
    see(browser, "#trace", "accepted")

    enter(browser, '[data-heal="all"]')
    see(browser, "#health", "replicas in sync", 30)

    requested = requests(browser)
    foreign = [url for url in requested if not url.startswith((address.split("#")[0], "about:", "data:"))]
    assert requested and not foreign, f"the page sends requests to other servers: {foreign}"
    wrong = errors(browser)
    assert not wrong, f"something went wrong in the page: {wrong}"

    os.kill(int(os.environ["CONSOLE_PROCESS"]), signal.SIGTERM)
    see(browser, "#problem", "the console has ended")
    print(f"The console works. Its page has {size / 1000:.0f} KB, and shows something after {paint:.0f} ms.")


def take_picture(browser, address, width, file):
    browser.get(address)
    see(browser, "#health", "replicas in sync")
    wait(browser, "half a minute in the charts", lambda: browser.execute_script("return performance.now() > 30e3"), 40)
    kill_leader(browser)
    see(browser, "#health", "failed over")
    # The mouse and the focus would leave marks on the picture.
    browser.execute_cdp_cmd("Input.dispatchMouseEvent", {"type": "mouseMoved", "x": 0, "y": 0})
    end = browser.execute_script("""document.activeElement.blur();
        scrollTo(0, 0);
        return Math.ceil(document.querySelector('.desk').getBoundingClientRect().bottom)""")
    resize(browser, width, end + 16)
    Path(file).write_bytes(browser.get_screenshot_as_png())
    # The page has few colours, so 256 are enough, and keep the file small.
    subprocess.run(["pngquant", "--force", "--output", file, "256", file], check=True)


def main():
    parser = argparse.ArgumentParser(description="Tests the console. scripts/with-console.sh has to run this program.")
    parser.add_argument("--picture", metavar="FILE", help="take a picture of the console instead")
    parser.add_argument("--width", type=int, default=1400)
    parser.add_argument("--dark", action="store_true")
    options = parser.parse_args()
    address = os.environ["CONSOLE_ADDRESS"]
    # The browser must end too if somebody ends this program.
    signal.signal(signal.SIGTERM, lambda *_: sys.exit(130))
    with start_browser("dark" if options.dark else "light") as browser:
        try:
            resize(browser, options.width, 900)
            if options.picture:
                take_picture(browser, address, options.width, options.picture)
            else:
                test(browser, address)
        except (AssertionError, WebDriverException, OSError) as failure:
            print(f"console: {getattr(failure, 'msg', failure)}", *errors(browser), sep="\n  ", file=sys.stderr)
            print(f"The page says:\n{find(browser, 'body')[0].text}", file=sys.stderr)
            browser.save_screenshot(str(WORK / "failure.png"))
            sys.exit(f"{WORK}/failure.png shows it.")


if __name__ == "__main__":
    main()
