#!/usr/bin/python3
"""Builds the documentation's site, and checks in a real Chromium the parts that scripts draw: the search, the HTTP API
and the reference of the client library. None of them may load anything from another host.
"""

import functools
import http.server
import json
import subprocess
import sys
import threading
from pathlib import Path

ROOT = Path(__file__).resolve().parents[2]
subprocess.run([ROOT / "scripts/build/prerequisites.sh", "chromium:chromium", "chromedriver:chromium-driver",
                "/usr/lib/python3/dist-packages/selenium:python3-selenium"], check=True)
sys.dont_write_bytecode = True

from browser import click, find, resize, see, start_browser, wait

SECONDS = 60


class QuietHandler(http.server.SimpleHTTPRequestHandler):
    def log_message(self, *_):
        pass


def serve():
    handler = functools.partial(QuietHandler, directory=ROOT / ".build/site")
    server = http.server.ThreadingHTTPServer(("127.0.0.1", 0), handler)
    threading.Thread(target=server.serve_forever, daemon=True).start()
    return f"http://127.0.0.1:{server.server_port}/"


def search_finds_a_page(browser, site):
    browser.get(site)
    click(browser, ".md-search__input")
    see(browser, ".md-search-result__meta", "Type to start", SECONDS)
    find(browser, ".md-search__input")[0].send_keys("decommission")
    see(browser, '.md-search-result a[href*="operating/growth/"]', "decommission", SECONDS)


def http_api_shows_an_operation(browser, site):
    browser.get(site)
    click(browser, 'article a[href$="openapi/"]')
    browser.switch_to.frame(wait(browser, "the frame of Swagger UI", lambda: find(browser, "iframe"), SECONDS)[0])
    see(browser, ".opblock-put", "Pay an account", SECONDS)
    click(browser, ".opblock-put .opblock-summary-control")
    see(browser, ".opblock-body", "creditor", SECONDS)


def swift_api_shows_doc_comments(browser, site):
    browser.get(f"{site}reference/client/")
    click(browser, '.md-nav a[href*="/swift/"]')
    # The library re-exports this type from another module.
    see(browser, "main a", "TransactionID", SECONDS)
    click(browser, 'main a[href$="/suanpanclient/suanpanclient"]')
    see(browser, "main", "Declines an authorisation request", SECONDS)


def all_comes_from_the_site(browser, site):
    events = [json.loads(entry["message"])["message"] for entry in browser.get_log("performance")]
    urls = {event["params"]["request"]["url"] for event in events if event["method"] == "Network.requestWillBeSent"}
    assert f"{site}reference/openapi.yaml" in urls, urls
    foreign = [url for url in urls if url.startswith("http") and not url.startswith(site)]
    assert not foreign, foreign
    errors = [entry["message"] for entry in browser.get_log("browser") if entry["level"] == "SEVERE"]
    assert not errors, errors


def main():
    subprocess.run([ROOT / "scripts/docs/docs.sh"], check=True)
    site = serve()
    checks = [search_finds_a_page, http_api_shows_an_operation, swift_api_shows_doc_comments, all_comes_from_the_site]
    with start_browser("light") as browser:
        resize(browser, 1440, 900)
        for check in checks:
            check(browser, site)
            print(f"passed: {check.__name__.replace('_', ' ')}")


if __name__ == "__main__":
    main()
