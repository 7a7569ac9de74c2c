#!/usr/bin/python3
"""Uses the console in a real Chromium, as a person would: tests it, or takes a picture of it.

The language of this project is Swift. This file is the exception, because it drives a browser with Selenium. It runs
with the system's Python, which has Debian's packages. Tests/Harness/with-console.sh starts it and all that it needs.

The picture of the console also needs the Debian packages pngquant and fonts-inter:

    Tests/Harness/with-console.sh Tests/Judges/browser.py --picture docs/images/console.png
"""

import argparse
import contextlib
import json
import os
import re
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

ROOT = Path(__file__).resolve().parents[2]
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
    waiting = WebDriverWait(browser, seconds, 0.2, ignored_exceptions=[StaleElementReferenceException])
    return waiting.until(lambda _: condition(), f"not within {seconds} s: {what}")


def find(browser, selector):
    return browser.find_elements(By.CSS_SELECTOR, selector)


def see(browser, selector, words="", seconds=10):
    """Awaits that people see an element with these words."""
    script = """return [...document.querySelectorAll(arguments[0])].filter(one => one.checkVisibility())
        .map(one => one.innerText ?? one.textContent)"""

    def is_seen():
        return any(text and words.lower() in text.lower() for text in browser.execute_script(script, selector))
    wait(browser, f"'{words}' in {selector}", is_seen, seconds)


def click(browser, selector):
    """Clicks on the middle of an element, whatever lies on top of it."""
    def clicked():
        element = browser.find_element(By.CSS_SELECTOR, selector)
        browser.execute_script("arguments[0].scrollIntoView({block: 'center'})", element)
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
    see(browser, "#confirm:enabled", f"Kill node {node}")
    click(browser, "#confirm")
    see(browser, f'#map [data-target="{node}"]', "stopped")
    wait(browser, "the end of the dialog", lambda: not find(browser, "dialog[open]"))
    return node


def stop_bank(browser, bank):
    """Injects the outage of a bank with the buttons of the page."""
    enter(browser, f'#banks [data-bank="{bank}"]')
    see(browser, "#confirm:enabled", f"Stop bank {bank}")
    click(browser, "#confirm")
    see(browser, f'#banks [data-key="{bank}"]', "offline", 30)


def suanpan(*words):
    """What a command prints. This bypasses the console."""
    return subprocess.run([os.environ["SUANPAN"], *words], stdout=subprocess.PIPE, text=True, timeout=60).stdout


def nodes():
    return json.loads(suanpan("cluster", "status", "--json"))["nodes"]


def accepted():
    return sum(node["accepted"] or 0 for node in nodes())


def settle(browser):
    """Cuts off and settles the first window with the buttons of the page."""
    enter(browser, '[data-post="/cut-off"]')
    see(browser, "#clearing", "owes", 30)
    enter(browser, '[data-post="/settlement"]:enabled')
    see(browser, "#events", "1 is settled", 30)
    assert not re.search(r"\bowe", text(browser, "#clearing")), "somebody owes money after the settlement"


def require_one_screen(browser):
    """All that somebody watches during a kill is in sight without scrolling."""
    for words in ["Throughput", "End-to-end latency p50", "Uptime and availability"]:
        see(browser, "#charts h3", words)
    for part in ["#faults", "#health", "#map", "#charts", "#events"]:
        end = browser.execute_script("""scrollTo(0, 0);
            return document.querySelector(arguments[0]).getBoundingClientRect().bottom""", part)
        assert 0 < end <= 900, f"{part} ends at {end} pixels, and the screen at 900"


def text(browser, selector):
    return browser.execute_script("return document.querySelector(arguments[0])?.innerText ?? ''", selector)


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


def test_payments(browser):
    see(browser, "#clearing", "Settlement windows")
    enter(browser, "[data-pay]")
    see(browser, "#trace", "CNY 52.00")
    payment = browser.find_element(By.ID, "payment-id").get_attribute("value")
    # The simulated bank declines a few payments.
    outcome = text(browser, "#trace .lead").split()[1]
    assert outcome in suanpan("payment", payment), f"only the page says that {payment} is {outcome}"
    click(browser, "#traced [type=reset]")
    see(browser, f'#payments [data-key="{payment}"]', "Morewick Bank")
    enter(browser, f'[data-trace="{payment}"]')
    see(browser, "#trace", outcome)
    click(browser, "#traced [type=reset]")

    enter(browser, '[data-load="1000"]')
    see(browser, "#controls", "1,000 TPS")
    see(browser, "#rejections", "account insufficient funds AM04", 30)
    see(browser, '#banks [data-key="17"]', "online", 30)
    wait(browser, "that declines count as served",
         lambda: re.search(r"\b(\d+,\d+) of \1 offered payments served", text(browser, "#health")), 40)
    wait(browser, "the resources of six nodes", lambda: text(browser, "#nodes").count("MB/s") == 6)
    see(browser, "#health", "1 of 1 gateways running")
    settle(browser)
    stop_bank(browser, 17)
    see(browser, "#rejections", "debtor offline AB07")
    for width in [390, 800, 1440]:
        resize(browser, width, 900)
        wide = browser.execute_script("return document.documentElement.scrollWidth")
        assert wide <= width, f"in a window of {width} pixels, the page needs {wide}"


def change_nodes(browser, button, choice, effect, words):
    """Makes a choice in the dialog of a button under "Moves", awaits its preview, and confirms it."""
    enter(browser, f'#moves [data-key="{button}"]')
    click(browser, f"#choices label:nth-child({choice})")
    see(browser, "#preview", effect)
    see(browser, "#confirm:enabled", words)
    click(browser, "#confirm")
    wait(browser, "the end of the dialog", lambda: not find(browser, "dialog[open]"), 30)


def test_nodes(browser):
    change_nodes(browser, "Add a node", 1, "node 7 starts", "Add a node in")
    see(browser, '#map [data-target="7"]')
    see(browser, "#events", "node 7 has a new replica", 30)
    change_nodes(browser, "Decommission a node", 7, "from node 7", "Decommission node 7")
    see(browser, "#events", "node 7 has left", 60)
    assert not find(browser, '#map [data-target="7"]') and len(nodes()) == 6, "node 7 is still there"


def test_cluster_down(browser):
    """Without a quorum, the gauge has several reasons. The command among them must be in sight."""
    suanpan("fault", "kill", "1,2,3,4")
    see(browser, "#health", "suanpan cluster restart 1,2,3,4")
    hidden = browser.execute_script("""const gauge = document.querySelector('#health [data-key=Cluster]');
        return gauge.scrollHeight - gauge.clientHeight""")
    assert hidden == 0, f"{hidden} pixels of the cluster's reasons are cut off"
    suanpan("fault", "heal")
    see(browser, "#health", "replicas in sync", 30)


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

    test_payments(browser)
    node = kill_leader(browser)
    stopped = [one["id"] for one in nodes() if one["state"] == "stopped"]
    assert stopped == [int(node)], f"the page says that node {node} is stopped, but the cluster does not"
    wait(browser, "another leader of shard 1", lambda: leader(browser) not in [None, node])
    see(browser, "#events", "is elected to lead")
    require_one_screen(browser)

    enter(browser, '[data-heal="all"]')
    see(browser, "#health", "replicas in sync", 30)
    see(browser, '#banks [data-key="17"]', "online", 30)
    enter(browser, '[data-load="stop"]')
    see(browser, "#events", "Load ended")
    test_cluster_down(browser)
    test_nodes(browser)
    before = accepted()
    enter(browser, '[data-load="1000"]')
    wait(browser, "payments of the second load", lambda: accepted() > before + 500, 30)

    requested = requests(browser)
    foreign = [url for url in requested if not url.startswith((address.split("#")[0], "about:", "data:"))]
    assert requested and not foreign, f"the page sends requests to other servers: {foreign}"
    wrong = errors(browser)
    assert not wrong, f"something went wrong in the page: {wrong}"

    os.kill(int(os.environ["CONSOLE_PROCESS"]), signal.SIGTERM)
    see(browser, "#problem", "the console has ended")
    wait(browser, "the end of the console's load", lambda: accepted() == accepted() == accepted())
    print(f"The console works. Its page has {size / 1000:.0f} KB, and shows something after {paint:.0f} ms.")


@contextlib.contextmanager
def load(rate):
    """A load that is not the console's, so that the picture shows the buttons that start one."""
    command = [os.environ["SUANPAN"], "load", "--rate", rate, "--for", "3m"]
    with open(WORK / "load.log", "w") as log, subprocess.Popen(command, stdout=log, stderr=log) as process:
        try:
            yield
        finally:
            process.kill()


def take_picture(browser, address, file):
    def wait_until(seconds):
        wait(browser, "the clock", lambda: browser.execute_script("return performance.now()") > 1e3 * seconds, seconds)

    browser.get(address)
    # A headless machine has no font of a desktop.
    browser.execute_script("document.body.style.fontFamily = 'Inter'")
    wait_until(25)
    settle(browser)
    wait_until(40)
    kill_leader(browser)
    see(browser, "#events", "is elected to lead")
    wait_until(browser.execute_script("return performance.now()") / 1e3 + 12)
    # The mouse and the focus would leave marks on the picture.
    browser.execute_cdp_cmd("Input.dispatchMouseEvent", {"type": "mouseMoved", "x": 0, "y": 0})
    browser.execute_script("document.activeElement.blur()")
    require_one_screen(browser)
    Path(file).write_bytes(browser.get_screenshot_as_png())
    # The page has few colours, so 256 are enough, and keep the file small.
    subprocess.run(["pngquant", "--force", "--output", file, "256", file], check=True)


def main():
    parser = argparse.ArgumentParser(description="Tests the console. Run it with Tests/Harness/with-console.sh.")
    parser.add_argument("--picture", metavar="FILE", help="take a picture of the console instead")
    parser.add_argument("--width", type=int, default=1440)
    parser.add_argument("--rate", default="10000", help="the load in the picture, in TPS")
    parser.add_argument("--dark", action="store_true")
    options = parser.parse_args()
    address = os.environ["CONSOLE_ADDRESS"]
    # The browser must end too if somebody ends this program.
    signal.signal(signal.SIGTERM, lambda *_: sys.exit(130))
    with start_browser("dark" if options.dark else "light") as browser:
        try:
            resize(browser, options.width, 900)
            if options.picture:
                with load(options.rate):
                    take_picture(browser, address, options.picture)
            else:
                test(browser, address)
        except (AssertionError, WebDriverException, OSError) as failure:
            print(f"console: {getattr(failure, 'msg', failure)}", *errors(browser), sep="\n  ", file=sys.stderr)
            print(f"The page says:\n{find(browser, 'body')[0].text}", file=sys.stderr)
            browser.save_screenshot(str(WORK / "failure.png"))
            sys.exit(f"{WORK}/failure.png shows it.")


if __name__ == "__main__":
    main()
