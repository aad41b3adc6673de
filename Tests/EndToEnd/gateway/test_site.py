"""The site of the manual in a real browser. It is in this folder for the fixtures of the live page."""

import functools
import http.server
import re
import threading

import pytest

from harness.deployment import succeed
from harness.paths import BUILD, TOP

#: The first build installs its tools.
pytestmark = [pytest.mark.nightly, pytest.mark.timeout(600)]

#: What people search for, and the first result that they must get.
SEARCHES = {
    "tls": "deploy/security.html",
    "timeout": "operate/troubleshooting.html",
    "unreachable": "operate/troubleshooting.html",
    "connection refused": "operate/troubleshooting.html",
    "network partition": "operate/troubleshooting.html",
    "split brain": "use/guarantees.html",
    "keepalive": "faq.html",
    "heartbeat": "faq.html",
    "hardware requirements": "deploy/sizing.html",
    "compaction": "deploy/sizing.html",
    "helm chart": "deploy/kubernetes.html",
    "try lock": "use/locks.html",
    "multiple locks": "use/locks.html",
    "unit test mock": "clients/libraries.html",
    "max value size": "reference/limits.html",
    "run": "use/running-commands.html",
    "--once-for": "reference/commands.html",
}
#: The same for phrases and whole questions, whose short words must not decide.
QUESTIONS = {
    "acquire a lock": "use/locks.html",
    "take a backup": "operate/backup-and-restore.html",
    "upgrade a cluster": "operate/upgrading.html",
    "run a job": "use/scheduled-jobs.html",
    "How do I elect a leader?": "use/leader-election.html",
    "How do I restore a backup?": "operate/backup-and-restore.html",
    "How can I replace a lost disk?": "operate/declared-nodes.html",
    "What is a fencing token?": "use/fencing.html",
    "Why did I lose my lease?": "operate/troubleshooting.html",
    "How do I renew a certificate?": "deploy/certificates.html",
    "how to add a node": "operate/declared-nodes.html",
    "How do I build a portable binary?": "installation.html",
    "extend a lease": "faq.html",
    "disk is full": "operate/troubleshooting.html",
    "does it run on Windows": "faq.html",
    "maximum TTL": "faq.html",
    "daylight saving time": "use/scheduled-jobs.html",
    "run the simulator": "testing.html",
    "attach metadata to a lock": "faq.html",
    "two data centers": "faq.html",
}
#: For each library, the pages to open from its reference, and words that the last one must show.
REFERENCES = {
    "Python": ([], ["Holds a lease during a", "The label that the holder has chosen"]),
    "Go": ([], ["Client.WithLease", "Package leaseholdtest"]),
    "TypeScript": (["Client.html"], ['from "leasehold"', "Holds a lease while the work runs"]),
}


@pytest.fixture(scope="module")
def site():
    """The address of the site, which is built afresh."""
    succeed([TOP / "Tools/scripts/documentation", "--manual"], 500)
    handler = functools.partial(http.server.SimpleHTTPRequestHandler, directory=BUILD / "documentation")
    with http.server.ThreadingHTTPServer(("127.0.0.1", 0), handler) as server:
        threading.Thread(target=server.serve_forever, daemon=True).start()
        yield f"http://127.0.0.1:{server.server_port}/"
        server.shutdown()


@pytest.fixture
def page(site, browser):
    page = browser.new_page()
    page.set_default_timeout(60_000)
    page.goto(site)
    return page


def first_result(page, words):
    field = page.get_by_role("textbox", name="Search")
    # The theme reads the field at each key, and only once its index is ready.
    field.click()
    field.clear()
    field.press("End")
    page.get_by_text("Type to start searching").wait_for()
    page.keyboard.insert_text(words)
    field.press("End")
    return page.locator(".md-search-result__link").first.get_attribute("href")


@pytest.mark.parametrize("searches", [SEARCHES, QUESTIONS], ids=["keywords", "questions"])
def test_search_finds_the_right_page_first(site, page, searches):
    assert {words: first_result(page, words).removeprefix(site).split("?")[0] for words in searches} == searches


def test_search_for_a_command_finds_its_section_first(site, page):
    commands = re.findall(r"^### (.+)", (TOP / "Tools/manual/reference/commands.md").read_text(), re.MULTILINE)
    assert "run" in commands
    for command in commands:
        assert first_result(page, f"leasehold {command}").startswith(f"{site}reference/commands.html"), command
        # The first link leads to the page, and the second to its best section.
        section = page.locator(".md-search-result__link").nth(1).get_attribute("href")
        assert section.endswith(f"#{command.replace(' ', '-')}"), command


def test_search_keeps_the_short_words_of_a_flag_and_of_an_unfinished_word(page):
    assert "+for" in page.evaluate("rewriteQuery('what is --once-for')")
    assert page.evaluate("rewriteQuery('do')") == "do"


@pytest.mark.parametrize("language", REFERENCES)
def test_home_page_leads_to_the_api_reference(page, language):
    links, texts = REFERENCES[language]
    page.locator("article").get_by_role("link", name=f"{language} API").click()
    for link in links:
        page.locator(f"a[href$='/{link}']:visible").first.click()
    for text in texts:
        page.get_by_text(text).locator("visible=true").first.wait_for()
