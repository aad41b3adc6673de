"""The live page in a real browser. It needs Chromium, and packages from PyPI, so `Tools/nightly` runs it."""

import functools
import shutil
import site
import time

import pytest

from harness import browser_security
from harness.access import new_token
from harness.cluster import Cluster
from harness.command_line import CommandLine
from harness.gateway import API, Caller
from harness.packages import install
from harness.ports import free_base
from harness.proxy import PREFIX, Proxy
from harness.timing import Timeout, say, wait_for
from harness.tls import create

PACKAGES = ["playwright==1.66.1", "axe-playwright-python==0.1.8"]
#: A name that is HTML, and one that reverses the text after it.
HOSTILE = ("jobs/<img src=x onerror=alert(1)>", "jobs/\u202egnp.exe")


@pytest.mark.timeout(180)
@pytest.mark.nightly
def test_live_page(stage):
    """A person reads leases, breaks one, and loses the leader and the node, without a reload."""
    site.addsitedir(str(install("browser", PACKAGES)))
    from playwright.sync_api import sync_playwright

    chromium = next(filter(None, map(shutil.which, ("chromium", "chromium-browser", "google-chrome"))), None)
    assert chromium, "a browser: install chromium"
    cluster = Cluster(stage, "page", http=True)
    cluster.start()
    client = cluster.client()
    for name in ("jobs/nightly", "services/web", *HOSTILE):
        client.acquire(name, 3600.0, holder="worker")
    with sync_playwright() as playwright:
        launch = functools.partial(playwright.chromium.launch, executable_path=chromium, args=browser_security.ARGUMENTS)
        browser = launch()
        page = new_page(browser)
        errors = []
        page.on("pageerror", lambda error: errors.append(str(error)))
        page.on("dialog", lambda dialog: errors.append(f"a dialog: {dialog.message}"))
        look(cluster, client, page)
        outages(cluster, page)
        assert errors == [], "errors of the script"
        accessible(cluster, browser)
        behind_proxy(stage, cluster, browser)
        hostile_text(cluster, browser)
        browser_security.foreign_pages(cluster.nodes[1].http_address, new_page(browser))
        login(stage, browser)
        browser.close()
        browser_security.certificates(stage, launch)


def login(stage, browser):
    """With TLS, the page needs a bearer token. It forgets the token at a reload."""
    folder = create(stage, "certs", "--nodes", "1")
    cluster = Cluster(stage, "secure", nodes=1, identity=f"{folder}/admin-ana", http=True, tls=f"{folder}/node-1")
    node = cluster.start()
    admin = CommandLine(stage.binary, cluster.endpoints, LEASE_TLS=cluster.identity)
    page = new_page(browser, ignore_https_errors=True)
    page.goto(f"https://{node.http_address}/")
    _, secret = new_token(admin)
    page.fill("#secret", secret)
    page.press("#secret", "Enter")
    # The page lists the leases after its event stream has begun.
    shows(page, "#leases", "Nobody holds a lease")
    admin.value(None, "acquire", "jobs/secure", "--ttl", "60s")
    shows(page, "#events", "jobs/secure")
    shows(page, "#rows", "secure")
    stored = page.evaluate("JSON.stringify([localStorage, sessionStorage, document.cookie, location.href])")
    assert secret not in stored, "the page has stored the bearer token"
    page.reload()
    page.wait_for_selector("#login")
    assert "jobs/" not in text(page, "body"), "the page shows leases before the login"
    say("with TLS, the page shows events after a login, and asks again after a reload")


def new_page(browser, **options):
    return browser.new_context(**options).new_page()


def text(page, place):
    return page.locator(place).inner_text()


def shows(page, place, words, seconds=10):
    """Waits until a part of the page contains the words."""
    try:
        wait_for(lambda: words in text(page, place), seconds, "")
    except Timeout:
        raise Timeout(f"{place} does not show {words!r} within {seconds} s, but {text(page, place)!r}") from None


def address(cluster, number):
    return f"http://127.0.0.1:{cluster.base + 200 + number}/"


def look(cluster, client, page):
    """Names are text, events appear, and a lease is broken with a reason."""
    page.goto(address(cluster, 1))
    shows(page, "#health", "Healthy")
    shows(page, "#rows", HOSTILE[0].removeprefix("jobs/"))
    assert "\u202e" not in text(page, "#rows"), "a character that reverses text is replaced"
    client.acquire("jobs/new", 3600.0, holder="somebody")
    shows(page, "#events", "jobs/new")
    shows(page, "#rows", "somebody")
    page.keyboard.press("/")
    page.keyboard.type("jobs/n")
    wait_for(lambda: page.locator(".row:visible").count() == 2, 5, "the leases with the prefix")
    page.locator("#leases").focus()
    page.keyboard.press("End")
    page.keyboard.press("Enter")
    shows(page, "#detail-name", "jobs/nightly")
    page.get_by_text("Revoke…").click()
    page.keyboard.type("a <b>reason</b>")
    page.locator("#now").check()
    page.locator("#ending-confirm").click()
    shows(page, "#detail-body", "a <b>reason</b>")
    assert client.get("jobs/nightly")["holders"] == [], "holders after revoke"
    say("leases and events appear as they happen, and a lease was revoked with a reason")


def behind_proxy(stage, cluster, browser):
    """Below a path prefix of nginx, the page shows events, and reads and revokes a lease with `//` in its name."""
    proxy = Proxy(stage, "nginx", free_base() + 1, changes={"127.0.0.1:7700": cluster.nodes[1].http_address})
    page, client, name = new_page(browser), cluster.client(), "crawl/https://example.com/a+b"
    page.goto(f"http://{proxy.address}{PREFIX}#prefix=crawl/")
    shows(page, "#leases", "Nobody holds a lease")
    client.acquire(name, 3600.0, holder="crawler")
    shows(page, "#events", name)
    page.locator(".row:visible", has_text="crawler").click()
    shows(page, "#detail-body", "crawler")
    page.get_by_text("Revoke…").click()
    page.keyboard.type("through nginx")
    page.locator("#now").check()
    page.locator("#ending-confirm").click()
    shows(page, "#detail-body", "through nginx")
    page.close()
    say("behind nginx and below a prefix, the page showed events and revoked a lease")


def hostile_text(cluster, browser):
    """Scripts in a name, label, value, note and record are text, even without the Content Security Policy."""
    name, label, value, note, record = (
        f"<img src=x onerror=alert('{kind}')>" for kind in ("name", "label", "value", "note", "record")
    )
    caller, page, dialogs = Caller(cluster.nodes[1].http_address), new_page(browser, bypass_csp=True), []
    page.on("dialog", lambda dialog: (dialogs.append(dialog.message), dialog.dismiss()))
    caller.post("acquire", name="hostile/first")
    page.goto(address(cluster, 1) + "#prefix=hostile/")
    shows(page, "#rows", "first")
    lease = {"name": f"hostile/{name}", "holder": label, "value": value, "ttl": "60s"}
    caller.post("acquire", **lease)
    caller.post("revoke", name=lease["name"], note=note, now=True)
    caller.post("acquire", **lease)
    for place, parts in (("#rows", (name, label)), ("#events", (name, label, note))):
        for part in parts:
            shows(page, place, part)
    page.locator(".row:visible", has_text="onerror").click()
    for part in (name, label, value, note):
        shows(page, "#detail", part)
    page.get_by_text("Break…").click()
    for part in (name, label):
        shows(page, "#ending", part)
    assert page.locator("img").count() == 0, "elements made from stored text"
    path = API + "records/hostile/a.html"
    caller.ask("PUT", path, record, If_None_Match="*", Content_Type="text/html")
    with page.expect_download() as download:
        page.evaluate("path => { location.href = path; }", path)
    assert record in download.value.path().read_text(), "the downloaded record has another content"
    assert dialogs == [], "scripts that were executed"
    page.close()
    say("scripts in a name, a label, a value and a note were shown as text, and a record was only downloaded")


def outages(cluster, page):
    """The page survives what happens to nodes, and says what it knows."""
    leader = cluster.leader()
    if leader.id == 1:
        # The page is served by node 1, which has to survive.
        wait_for(lambda: cluster.leader().id != 1 or move_leader(cluster), 10, "another leader")
        leader = cluster.leader()
    leader.kill()
    shows(page, "#nodes", "does not answer")
    shows(page, "#health", "2 of 3 nodes")
    [other] = [node for node in cluster.running if node.id != 1]
    other.kill()
    shows(page, "#health", "No leader", 15)
    shows(page, "#rows", "somebody")
    leader.start()
    other.start()
    shows(page, "#health", "Healthy", 20)
    cluster.nodes[1].kill()
    shows(page, "#health", "Disconnected")
    assert page.locator("#notice a").count() == 2, "links to the other nodes"
    cluster.nodes[1].start()
    shows(page, "#health", "Healthy", 20)
    client = cluster.client()
    client.acquire("jobs/north", 3600.0, holder="after the outages")
    shows(page, "#rows", "after the outages")
    say("without a reload, the page showed a lost leader, a lost majority, a lost node, and their return")


def move_leader(cluster):
    """Restarts node 1, so that another one leads."""
    cluster.nodes[1].kill()
    cluster.leader(other_than=1)
    cluster.nodes[1].start()
    cluster.ready()
    return True


def accessible(cluster, browser):
    """An automatic check of accessibility finds nothing, on any screen."""
    from axe_playwright_python.sync_playwright import Axe

    for size in ((1280, 800), (390, 844)):
        for scheme in ("light", "dark"):
            # The check adds a script of its own.
            page = new_page(browser, viewport={"width": size[0], "height": size[1]}, color_scheme=scheme, bypass_csp=True)
            page.goto(address(cluster, 2))
            shows(page, "#rows", "somebody")
            page.locator(".row:visible").first.click()
            time.sleep(0.5)
            found = [violation["id"] for violation in Axe().run(page).response["violations"]]
            assert found == [], f"violations at {size} {scheme}"
            page.close()
    say("axe found no problem, on a phone and a desktop, light and dark")
