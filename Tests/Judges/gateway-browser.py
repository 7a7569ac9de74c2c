#!/usr/bin/python3
"""Uses the gateway's page in a real Chromium, with a bank's .p12 file: tests it, or takes pictures of it.

Usage: Tests/Harness/with-gateway.sh Tests/Judges/gateway-browser.py [--pictures FOLDER]
"""

import argparse
import functools
import http.server
import json
import os
import shutil
import signal
import subprocess
import sys
import threading
from pathlib import Path

subprocess.run([Path(__file__).resolve().parents[2] / "scripts/build/prerequisites.sh",
                "chromium:chromium", "chromedriver:chromium-driver",
                "certutil:libnss3-tools", "/usr/lib/python3/dist-packages/selenium:python3-selenium"], check=True)
sys.dont_write_bytecode = True

from selenium import webdriver
from selenium.common.exceptions import WebDriverException
from selenium.webdriver.chrome.service import Service

from browser import click, errors, find, resize, see, wait

ADDRESS = os.environ["GATEWAY_ADDRESS"]
WORK = Path(os.environ["GATEWAY_WORK"]) / "browser"
HEADER = "date,reference,creditor,account,name,amountDecimal,text,debtorAccount,debtorName"
HOSTILE = "<img src=x onerror=document.title='hacked'>"


def run(*command):
    return subprocess.run(command, check=True, stdout=subprocess.PIPE, text=True, timeout=60).stdout


def curl(bank, path, *more):
    return run("curl", "-sS", "--fail-with-body", "-K", bank["curl"], f"{ADDRESS}/v1/{path}", *more)


def start_browser(bank):
    """The certificates are in a home of its own, so nothing stays on the machine."""
    home = WORK / f"home-{bank['participant']}"
    store = home / ".pki/nssdb"
    store.mkdir(parents=True)
    run("certutil", "-N", "--empty-password", "-d", f"sql:{store}")
    run("certutil", "-A", "-n", "cluster", "-t", "C,,", "-i", Path(bank["p12"]).with_name("ca.pem"),
        "-d", f"sql:{store}")
    run("pk12util", "-i", bank["p12"], "-w", bank["password"], "-d", f"sql:{store}")
    options = webdriver.ChromeOptions()
    for flag in ["headless=new", "no-sandbox", "disable-gpu", "disable-dev-shm-usage", "hide-scrollbars"]:
        options.add_argument(f"--{flag}")
    options.set_capability("goog:loggingPrefs", {"browser": "ALL", "performance": "ALL"})
    # The first setting does what the policy AutoSelectCertificateForUrls does, for this profile only.
    choice = {f"{ADDRESS},*": {"setting": {"filters": [{}]}}}
    options.add_experimental_option("prefs", {
        "profile.content_settings.exceptions.auto_select_certificate": choice,
        "profile.default_content_setting_values.automatic_downloads": 1,
        "download.default_directory": str(WORK)})
    service = Service(shutil.which("chromedriver"), env={**os.environ, "HOME": str(home)})
    browser = webdriver.Chrome(service=service, options=options)
    browser.set_page_load_timeout(30)
    return browser


def write(name, *rows):
    (WORK / name).write_text("\n".join([HEADER, *rows, ""]), encoding="utf-8")
    return WORK / name


def upload(browser, selector, file):
    wait(browser, selector, lambda: find(browser, f"{selector}:enabled"))[0].send_keys(str(file))


def download(browser, selector, name):
    click(browser, selector)
    wait(browser, f"the file {name}", lambda: (WORK / name).exists() and (WORK / name).stat().st_size)
    return (WORK / name).read_text(encoding="utf-8-sig")


def paid(bank):
    """The minor units that the bank has paid. This bypasses the page."""
    return sum(int(row["debits"]) for row in json.loads(curl(bank, f"positions/{bank['participant']}"))["windows"])


def receive(bank, row):
    other = json.loads(run("suanpan", "gateway", "add", "3002", "--json"))
    assert ",accepted," in curl(other, "batches", "--data-binary", f"@{write('other.csv', row)}")


def test(browser, bank, day):
    see(browser, "#position", "CNY 50,000.00")
    assert download(browser, "#template", "template.csv").startswith(f"{HEADER}\n{day},")

    good = f"{day},0042,3002,0012345678,王芳,52.00,=1+1,,"
    upload(browser, "#batch", write("wrong.csv", good, f"{day},b,3002,6.2E+18,Bo,1.00,,,"))
    see(browser, "#batch-result", "may have lost digits")
    (WORK / "excel.csv").write_text(f"{HEADER}\n{good}\n", encoding="gb18030")
    upload(browser, "#batch", WORK / "excel.csv")
    see(browser, "#batch-result", "choose it under 'Encoding of your files'")
    find(browser, "#encoding option[value=GB18030]")[0].click()
    browser.refresh()
    see(browser, "#position", "CNY 50,000.00")
    upload(browser, "#batch", WORK / "excel.csv")
    see(browser, "#batch-result", "王芳")
    find(browser, "#encoding option[value=UTF-8]")[0].click()
    upload(browser, "#batch", write("wages.csv", good, f"{day},large,3002,7,Bo,60000.00,,,"))
    see(browser, "#batch-result", "2 payments, CNY 60,052.00")
    see(browser, "#batch-result", "0012345678")
    see(browser, "#batch-result", "Only CNY 50,000.00 are available")
    assert paid(bank) == 0, "a wrong file or a preview has paid"
    click(browser, ".pay")
    see(browser, "#batch-result", "Accepted: 1 payment, CNY 52.00")
    see(browser, "#events", "insufficientFunds")
    assert "'=1+1" in download(browser, "[name=outcomes]", "wages-outcomes.csv")

    # The clerk corrects the rejected row. Sent as yet another attempt, it needs a confirmation.
    rejected = download(browser, "[name=rejected]", "wages-rejected.csv").replace("60000.00", "6.00")
    (WORK / "second.csv").write_text(rejected)
    upload(browser, "#batch", WORK / "second.csv")
    see(browser, ".pay", "Pay CNY 6.00")
    click(browser, ".pay")
    see(browser, "#batch-result", "Accepted: 1 payment, CNY 6.00")
    (WORK / "third.csv").write_text(rejected.replace(",2,insufficientFunds", ",3,"))
    upload(browser, "#batch", WORK / "third.csv")
    see(browser, "#batch-result", "were paid as")
    assert find(browser, ".pay:disabled")
    click(browser, "#batch-result [type=checkbox]")
    click(browser, ".pay")
    see(browser, "#batch-result", "Accepted: 1 payment, CNY 6.00")

    receive(bank, f"{day},<b>x</b>,{bank['participant']},1,Al,9.00,<script>alert(1)</script>,2,{HOSTILE}")
    see(browser, "#events", HOSTILE)
    assert not find(browser, "#events :is(img, b, script)") and browser.title == "Hillside Bank"
    see(browser, "#position", "CNY 49,945.00")

    window = json.loads(curl(bank, "windows"))["open"]
    run("suanpan", "window", "cut-off")
    wait(browser, "the closed window", lambda: find(browser, "#window")[0].get_attribute("value") == str(window))
    curl(bank, f"statements/{bank['participant']}/{window}", "--retry", "5", "--retry-all-errors")
    name = f"statement-{bank['participant']}-{window}.csv"
    assert len(download(browser, '[data-format="csv"]', name).splitlines()) == 5
    upload(browser, "#own", WORK / name)
    see(browser, "#statement-result", "no difference. The statement has 4 payments, the file 4")
    upload(browser, "#own", WORK / "wages-outcomes.csv")
    see(browser, "#statement-result", "3 differences")
    see(browser, "#statement-result", "Not compared: date, reference")
    click(browser, "#partial")
    upload(browser, "#own", WORK / "wages-outcomes.csv")
    see(browser, "#statement-result", "no difference")
    test_forms(browser, bank, day)
    wrong = [error for error in errors(browser) if "status of 422" not in error]
    assert not wrong, f"something went wrong in the page: {wrong}"

    attack(browser, day)
    assert paid(bank) == 6400 + 700 + 250 + 400, "a page of another origin has paid"
    test_deposit()
    print("The gateway's page works.")


def fill(browser, form, **fields):
    for name, text in fields.items():
        field = find(browser, f"#{form} [name={name}]")[0]
        field.clear()
        field.send_keys(text)
    click(browser, f"#{form} button")


def test_forms(browser, bank, day):
    (WORK / "cut.csv").write_text(f"{HEADER}\n{day},cut,3002,7,Bo,7.00,,,")
    for total, words in [("70.00", "add up to 7.00"), ("7.00", "Accepted: 1 payment")]:
        upload(browser, "#batch", WORK / "cut.csv")
        see(browser, "#batch-result", "it may be cut")
        assert find(browser, ".pay:disabled")
        find(browser, ".short")[0].send_keys(total)
        click(browser, ".pay")
        see(browser, "#batch-result", words)

    fill(browser, "single", creditor="3002", account="6222021234567890123", name='Li, "Wei"', amountDecimal="2.50",
         reference="one")
    see(browser, "#single-result", 'Li, "Wei"')
    click(browser, ".pay")
    see(browser, "#single-result", "Accepted: 1 payment, CNY 2.50")
    payment = json.loads(curl(bank, f"payments/{bank['participant']}-{bank['participant']}-{day}-one"))
    assert payment["creditor"]["account"] == "6222021234567890123", payment

    see(browser, "#events", 'Li, "Wei"')
    click(browser, "#events button")
    fill(browser, "refund", amount="4", reference="back")
    see(browser, "#refund-result", f"CNY 4.00 go back to {HOSTILE}")
    click(browser, ".pay")
    see(browser, "#refund-result", "Refunded: CNY 4.00")
    fill(browser, "refund", amount="4", reference="back")
    see(browser, "#refund-result", "has refunded CNY 4.00 already")

    other = json.loads(run("suanpan", "gateway", "add", "3002", "--json"))
    credit = find(browser, "#refund [name=original]")[0].get_property("value")
    recall = {"original": credit, "amount": "100", "currency": "CNY", "reason": "FRAD", "text": HOSTILE}
    curl(other, f"recalls/3002-3002-{day}-recall", "-X", "PUT", "--data", json.dumps(recall))
    see(browser, "#events", f"CNY 1.00 · FRAD · {HOSTILE}")
    click(browser, "[name=refuse]")
    click(browser, ".pay")
    see(browser, "#refund-result", "The refusal is sent")


def test_deposit():
    """Only a direct participant has deposits."""
    sponsor = json.loads(run("suanpan", "gateway", "add", "3001", "--json"))
    run("suanpan", "participants", "fund", "3001", "500.00")
    with start_browser(sponsor) as browser:
        browser.get(ADDRESS)
        see(browser, "#events", "+500.00")


def attack(browser, day):
    """A page of another origin sends a batch, with the browser's certificate, and tries to frame the page."""
    (WORK / "index.html").write_text(f'<iframe src="{ADDRESS}/"></iframe>')
    handler = functools.partial(http.server.SimpleHTTPRequestHandler, directory=WORK)
    handler.func.log_message = lambda *_: None
    server = http.server.ThreadingHTTPServer(("127.0.0.1", 0), handler)
    threading.Thread(target=server.serve_forever, daemon=True).start()
    browser.get(f"http://localhost:{server.server_port}/")
    browser.execute_async_script("""const [url, body, done] = arguments
        fetch(url, {method: 'POST', mode: 'no-cors', credentials: 'include', body}).then(() => done(), () => done())""",
                                 f"{ADDRESS}/v1/batches", f"{HEADER}\n{day},theft,3002,666,Eve,1.00,,,")
    # So the request has reached the gateway with a certificate, and the gateway itself has refused it.
    log = []
    wait(browser, "a refusal", lambda: log.extend(errors(browser)) or any("status of 403" in line for line in log))
    assert any("frame-ancestors" in line for line in log), f"another page can frame ours: {log}"


def take_pictures(browser, bank, day, folder):
    receive(bank, f"{day},INV-2291,{bank['participant']},1,Tea Growers,12840.00,Spring harvest,8830 1174,West Lake Tea")
    rows = [f"{day},wage-{number},3002,6222 0212 3456 {7890 + number},{name},{amount},Wages,0012345678,Tea Growers"
            for number, (name, amount) in enumerate([("Wang Fang", "5200.00"), ("Li Wei", "4875.50")], 1)]
    curl(bank, "batches", "--data-binary", f"@{write('wages.csv', *rows)}")
    run("suanpan", "window", "cut-off")
    upload(browser, "#batch", write("pensions.csv", *[
        f"{day},pension-{number},3002,6222 0212 3456 {1200 + number},{name},{1800 + 45 * number}.40,Pension,,"
        for number, name in enumerate(["Zhang Min", "Chen Jing", "Liu Yang"], 1)]))
    for selector, words in [(".pay", ""), ("#events", "Li Wei"), ("#statement", "")]:
        see(browser, selector, words)
    for name, scheme, width in [("gateway", "light", 1080), ("dark", "dark", 1080), ("narrow", "light", 390)]:
        features = [{"name": "prefers-color-scheme", "value": scheme}]
        browser.execute_cdp_cmd("Emulation.setEmulatedMedia", {"features": features})
        resize(browser, width, 100)
        resize(browser, width, browser.execute_script("return document.body.offsetHeight") - 56)
        browser.save_screenshot(f"{folder}/{name}.png")


def main():
    parser = argparse.ArgumentParser(description="Tests the gateway's page, under Tests/Harness/with-gateway.sh.")
    parser.add_argument("--pictures", metavar="FOLDER", help="take a light, a dark and a narrow picture instead")
    folder = parser.parse_args().pictures
    # The browser must end too if somebody ends this program.
    signal.signal(signal.SIGTERM, lambda *_: sys.exit(130))
    name = "Hill Rural Bank" if folder else "Hillside Bank"
    bank = json.loads(run("suanpan", "gateway", "add", name, "--sponsor", "17", "--net-debit-cap", "50000.00",
                          "--stand-in", "--json"))
    day = json.loads(curl(bank, "caller"))["day"]
    with start_browser(bank) as browser:
        try:
            resize(browser, 1080, 1400)
            browser.get(ADDRESS)
            see(browser, "#position")
            if folder:
                take_pictures(browser, bank, day, folder)
            else:
                test(browser, bank, day)
        except (AssertionError, WebDriverException, subprocess.SubprocessError) as failure:
            print(f"gateway: {getattr(failure, 'msg', failure)}", *errors(browser), sep="\n  ", file=sys.stderr)
            print(f"The page says:\n{find(browser, 'body')[0].text}", file=sys.stderr)
            browser.save_screenshot(str(WORK / "failure.png"))
            sys.exit(f"{WORK}/failure.png shows it.")


if __name__ == "__main__":
    main()
