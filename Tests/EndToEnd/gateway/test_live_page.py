"""The live page in a real browser. It needs Chromium, and packages from PyPI, so `Tools/scripts/nightly` runs it."""

import re
import subprocess
import time
from typing import Any

import pytest

from harness.access import new_credential, set_rules
from harness.cluster import Cluster, Node
from harness.gateway import API, Caller, SecureCluster, followers, reachable, start_http
from harness.ports import free_base
from harness.processes import next_level_program
from harness.proxy import PREFIX, Proxy
from harness.timing import Timeout, wait_for

pytestmark = pytest.mark.nightly

#: A name that is HTML, and one that reverses the text after it.
HOSTILE = ("jobs/<img src=x onerror=alert(1)>", "jobs/\u202egnp.exe")


def new_page(browser, **options):
    return browser.new_context(**options).new_page()


def text(page, place):
    return page.locator(place).inner_text()


def shows(page, place, words, seconds=20):
    """Waits until a part of the page contains the words."""
    try:
        wait_for(lambda: words in text(page, place), seconds, "")
    except Timeout:
        raise Timeout(f"{place} does not show {words!r} within {seconds} s, but {text(page, place)!r}") from None


def url(node):
    return f"http://{node.http_address}/"


@pytest.fixture
def client(cluster):
    """A client that holds a few leases."""
    client = cluster.client()
    for name in ("jobs/nightly", "jobs/new", "services/web", *HOSTILE):
        client.acquire(name, 3600.0, holder="worker")
    return client


@pytest.fixture
def node(cluster):
    """The follower that serves the page."""
    return followers(cluster)[0]


@pytest.fixture
def page(browser, client, node):
    """The open page. Its script must neither fail nor open a dialog."""
    page, errors = new_page(browser), []
    page.on("pageerror", lambda error: errors.append(str(error)))
    page.on("dialog", lambda dialog: errors.append(f"a dialog: {dialog.message}"))
    page.goto(url(node))
    shows(page, "#health", "Healthy")
    shows(page, "#rows", "nightly")
    yield page
    assert errors == [], "errors of the script"


def revoke_now(page, reason):
    """Revokes the selected lease, and waits until its history shows the reason."""
    page.get_by_text("Revoke…").click()
    page.keyboard.type(reason)
    page.locator("#now").check()
    page.locator("#ending-confirm").click()
    shows(page, "#detail-body", reason)


def test_names_are_shown_as_text(page):
    shows(page, "#rows", HOSTILE[0].removeprefix("jobs/"))
    assert "\u202e" not in text(page, "#rows"), "a character that reverses text is replaced"


def test_tokens_of_16_digits_are_shown_in_full(page):
    cells = page.locator("#rows .token").evaluate_all(
        "all => all.map(one => [one.textContent, one.scrollWidth <= one.clientWidth])"
    )
    assert {(len(token), fits) for token, fits in cells if token} == {(16, True)}


def test_new_lease_appears_without_a_reload(page, client):
    client.acquire("jobs/later", 3600.0, holder="somebody")
    shows(page, "#events", "jobs/later")
    shows(page, "#rows", "somebody")


def test_lease_can_be_found_with_the_keyboard_and_revoked_with_a_reason(page, client):
    page.keyboard.press("/")
    page.keyboard.type("jobs/n")
    wait_for(lambda: page.locator(".row:visible").count() == 2, 20, "the leases that match")
    page.locator("#leases").focus()
    page.keyboard.press("End")
    page.keyboard.press("Enter")
    shows(page, "#detail-name", "jobs/nightly")
    revoke_now(page, "a <b>reason</b>")
    assert client.get("jobs/nightly")["holders"] == [], "holders after revoke"


def test_lock_delay_is_shown_and_can_be_ended(page, node):
    caller = Caller(node.http_address)
    caller.post("acquire", name="blocked", ttl="1s", holder="dead", lock_delay="1h")
    page.locator(".row:visible", has_text="lock-delay of dead").click()
    page.get_by_text("End lock-delay…").click()
    page.keyboard.type("its machine is off")
    page.locator("#ending-confirm").click()
    wait_for(lambda: "lock-delay" not in text(page, "#rows") + text(page, "#detail-body"), 20, "the end of the lock-delay")
    caller.post("acquire", name="blocked", ttl="15s")


def test_details_show_the_capacities_of_holders_and_waiters(page, node):
    caller = Caller(node.http_address)
    for capacity in ("shared", 2):
        caller.post("acquire", name="catalog", ttl="1h", holder="reader", capacity=capacity)
    caller.post("acquire", 202, name="catalog", ttl="1h", capacity=7, wait="forever", block=False)
    page.locator(".row:visible", has_text="catalog").click()
    for words in ("· shared", "· capacity 2", "· capacity 7"):
        shows(page, "#detail-body", words)


def test_nodes_show_their_addresses_versions_and_levels(cluster, node, page):
    version = wait_for(lambda: text(page, "#version"), 20, "the version")
    assert version in subprocess.check_output([cluster.binary, "--version"], text=True)
    for member in cluster.running:
        for words in (member.client_address, f"version {version}", "feature level 3"):
            shows(page, f"#nodes li:nth-child({member.id})", words)
    upgraded = next(other for other in followers(cluster) if other is not node)
    upgraded.kill()
    shows(page, "#events", f"Node {upgraded.id} does not answer")
    cluster.binary = next_level_program(cluster.binary, cluster.directory)
    upgraded.start()
    shows(page, "#events", f"Node {upgraded.id} runs version {version} (test+next-level)")
    shows(page, f"#nodes li:nth-child({upgraded.id})", "feature level 3, supports 4")


def test_scheduled_jobs_are_listed_with_failures_first(node, page):
    caller = Caller(node.http_address)
    assert not page.locator("#schedule").is_visible(), "the section without jobs"
    for name, succeeded in (("cron/backup", True), (HOSTILE[0] + "/job", False)):
        claim = caller.post("acquire", name=name, ttl="15s", holder="<b>host</b>", occurrence="<i>Q4</i>", period="31d")["claim"]
        caller.post("release", name=name, claim=claim, succeeded=succeeded)
    shows(page, "#job-count", "2 · 1 failing")
    for words in (HOSTILE[0], "31 days", "for <i>Q4</i> · failed · <b>host</b>"):
        shows(page, "#job-rows tr:first-child", words)
    page.locator("#job-rows button", has_text="cron/backup").click()
    shows(page, "#detail-body", "<b>host</b>")


def test_jobs_that_need_attention_come_first_and_are_all_in_view(node: Node, page: Any) -> None:
    page.set_viewport_size({"width": 1440, "height": 900})
    caller = Caller(node.http_address)
    for number in range(14):
        run = {"name": f"jobs/billing/report-{number}", "occurrence": "2027-01-09T03:00+01:00", "period": "1d"}
        claim = caller.post("acquire", ttl="1m", holder="worker-1.prod.example.com:41234", **run)["claim"]
        caller.post("release", name=run["name"], claim=claim, succeeded=number % 2 == 0)
    shows(page, "#job-count", "14 · 7 failing")
    last = page.locator("#job-rows tr:nth-child(7)")
    row, panel = last.bounding_box(), page.locator("#job-list").bounding_box()
    assert "failing" in last.inner_text() and row["y"] + row["height"] <= panel["y"] + panel["height"]
    assert page.evaluate("document.body.scrollHeight <= innerHeight"), "the leases have left the window"


def test_job_shows_its_next_run(node, page):
    run = {"name": "cron/report", "ttl": "1h", "occurrence": "1", "period": "366d"}
    Caller(node.http_address).ask("POST", API + "acquire", run, Leasehold_Next_Run="800d")
    shows(page, "#job-rows td:nth-child(4)", str(time.localtime(time.time() + 800 * 86_400).tm_year))


def test_details_show_since_when_a_lease_is_held_and_its_revocation_before_and_after_the_release(node, page):
    caller = Caller(node.http_address)
    claim = caller.post("acquire", name="cron/sync", ttl="1h", holder="first", occurrence="Q4")["claim"]
    caller.post("acquire", 202, name="cron/sync", ttl="1h", holder="second", wait="forever", block=False)
    row = page.locator(".row:visible", has_text="sync")
    row.click()
    wait_for(lambda: re.fullmatch(r"\d+ s", row.locator(".held").inner_text()), 20, "how long the lease is held")
    wait_for(lambda: re.search(r"since .+ \(\d+ s\)\s+occurrence Q4", text(page, ".holding")), 20, "the time of the grant")
    shows(page, ".past", "still held")
    page.get_by_text("Revoke…").evaluate("button => { window.first = button; }")
    wait_for(lambda: re.search(r"has waited ([6-9]|\d\d) s", text(page, "ol.queue")), 30, "a growing wait")
    assert page.evaluate("window.first.isConnected"), "the passing time alone has replaced the button"
    caller.post("revoke", name="cron/sync", by="ana", note="INC-12")
    for place in (".holding", "#job-rows"):
        shows(page, place, "revoked by ana: INC-12")
    shows(page, "#rows", "revoked")
    caller.post("release", name="cron/sync", claim=claim)
    for words in ("first", "revoked, failed", "occurrence Q4", "revoked by ana: INC-12"):
        shows(page, ".past li:last-child", words)
    for words in ("second", "still held"):
        shows(page, ".past li:first-child", words)
    shows(page, "#job-rows td:nth-child(6)", "revoked by ana: INC-12")


def test_job_shows_its_first_run_its_reason_and_the_occurrence_to_repair(node, page):
    caller = Caller(node.http_address)

    def fail(claim, reason):
        release = {"name": "cron/report", "claim": claim}
        caller.ask("POST", API + "release", release, Leasehold_Failure_Reason=reason)

    claim = caller.post("acquire", name="cron/report", ttl="1h", holder="web-1", occurrence="today", period="1d")["claim"]
    shows(page, "#job-count", "1 · 1 running")
    shows(page, "#job-rows td:nth-child(7)", "for today · web-1")
    fail(claim, "disk full")
    shows(page, "#job-rows td:nth-child(6)", "disk full")
    assert text(page, "#job-rows td:nth-child(2)") == "failing"
    fail(caller.post("acquire", name="cron/report", ttl="15s", occurrence="yesterday")["claim"], "no input")
    shows(page, "#job-rows td:nth-child(2)", "to repair: today, yesterday")
    page.locator("#job-rows button").click()
    for words in ("released, failed", "occurrence today", "disk full"):
        shows(page, ".past li:last-child", words)


def test_pause_is_shown_for_the_cluster_its_leases_and_its_jobs_until_it_ends(node, page, line):
    caller = Caller(node.http_address)
    claim = caller.post("acquire", name="jobs/a", ttl="15s", occurrence="1")["claim"]
    caller.post("release", name="jobs/a", claim=claim, succeeded=True)
    page.locator(".row:visible", has_text="nightly").click()
    line.value(None, "pause", "jobs/", "--note", "new database")
    line.value(None, "pause", "other/", "--for", "2h")
    for words in ("jobs/ is paused until it is resumed, by ", ": new database · since", "for another 1 h 59 min"):
        shows(page, "#pauses", words)
    shows(page, "#detail-body", ": new database")
    shows(page, "#job-rows td:nth-child(2)", "paused")
    wait_for(lambda: page.locator(".row:visible", has_text="nightly").locator(".paused").inner_text(), 20, "the mark")
    assert "paused" not in page.locator(".row:visible", has_text="web").inner_text(), "a lease outside the prefix"
    for prefix in ("jobs/", "other/"):
        line.value(None, "resume", prefix)
    wait_for(lambda: "paused" not in text(page, "body"), 20, "the end of the pauses")


def test_partition_groups_show_owners_moves_and_partitions_without_an_owner(node, page):
    caller = Caller(node.http_address)
    assert not page.locator("#groups").is_visible(), "the section without groups"
    old, new = ({"worker": str(worker), "partition_count": 8, "ttl": "10m"} for worker in (1, 2))
    member = caller.post("acquire", name="orders/workers", capacity="unlimited", holder="<b>old</b>", **old)
    for number in range(7):
        caller.post("acquire", name=f"orders/{number}", holder="<b>old</b>", **old)
    caller.post("acquire", name="orders/workers", capacity="unlimited", holder="new", **new)
    shows(page, "#group-rows", "new \u00d70 (waiting)")
    caller.post("renew", name="orders/workers", claim=member["claim"])
    shows(page, "#group-count", "1 · 3 moving · 1 without an owner")
    for words in ("<b>old</b> \u00d77, new \u00d70", "4\u20136: <b>old</b> → new, 7: nobody → new"):
        shows(page, "#group-rows", words)
    caller.post("update", name="orders/workers", claim=member["claim"], value="80")
    shows(page, "#group-count", "1 · 3 moving · 1 failing")
    for words in ("(declines 1)", "7: failing → new"):
        shows(page, "#group-rows", words)
    page.locator("#group-rows button").click()
    shows(page, "#shown", "8 in orders/")


def test_search_finds_any_part_of_a_name_or_holder(page, client):
    client.acquire("partitions/7", 3600.0, holder="Host-A (eu)")
    for words, count, name in (("IGHT", 1, "nightly"), ("a (eu", 1, "partitions"), ("s/", 6, "web")):
        page.fill("#search", words)
        wait_for(
            lambda words=words: page.evaluate("new URLSearchParams(location.hash.slice(1)).get('search')") == words, 20, words
        )
        shows(page, "#shown", f"{count} of 6")
        shows(page, "#rows", name)
    page.fill("#search", "host-b")
    shows(page, "#leases", "No name or holder contains")
    client.acquire("partitions/8", 3600.0, holder="host-b")
    shows(page, "#rows", "host-b")
    page.reload()
    shows(page, "#shown", "1 of 7")


@pytest.mark.timeout(240)
def test_search_in_many_leases_reads_only_its_rows_again_and_can_load_the_rest(stage, browser):
    cluster = start_http(stage)
    load = ["acquire", "many/", "--count", "51000", "--ttl", "1h"]
    subprocess.run([cluster.binary, "bench", "--endpoints", cluster.endpoints, *load], check=True, timeout=150)
    page, client = new_page(browser), cluster.client()
    for number in range(150):
        client.acquire(f"between/{number}", 3600.0)
    for name in ("a/first", "c/second", "z/last"):
        client.acquire(name, 3600.0, holder="needle")
    page.goto(url(cluster.nodes[1]))
    page.fill("#search", "needle")
    shows(page, "#shown", "2 of the first 50,000", seconds=60)
    requests = []
    page.on("request", lambda request: "/leases?" in request.url and requests.append(request.url))
    # Playwright reports requests only during one of its calls.
    wait_for(lambda: text(page, "#rows") and sum("limit=1&" in url for url in requests) >= 4, 20, "two refreshes of both rows")
    assert any("after=between" in url for url in requests) and not any("limit=1000" in url for url in requests)
    page.get_by_text("Load the next leases").click()
    shows(page, "#shown", "1 of 1,153 further leases", seconds=60)
    shows(page, "#rows", "last")
    page.get_by_text("Load the first leases").click()
    shows(page, "#shown", "2 of the first 50,000", seconds=60)
    page.fill("#search", "z/")
    page.get_by_text("Load names that begin with z/").click()
    shows(page, "#rows", "last")


def test_restricted_client_sees_its_own_prefixes(stage, browser):
    cluster = SecureCluster(stage)
    set_rules(stage, cluster.admin, "client/worker hold jobs/\nclient/worker read services/\n")
    for name in ("jobs/nightly", "services/web", "secret/plan"):
        cluster.admin.value(None, "acquire", name, "--ttl", "10m")
    page = new_page(browser, ignore_https_errors=True)
    page.goto(f"https://{cluster.nodes[1].http_address}/")
    _, secret = new_credential(cluster.admin)
    page.fill("#secret", secret)
    page.press("#secret", "Enter")
    shows(page, "#rows", "nightly")
    assert [name.strip() for name in page.locator("#folders button").all_inner_texts()] == ["jobs/", "services/"]
    page.locator("#folders button", has_text="services/").click()
    shows(page, "#rows", "web")
    cluster.admin.value(None, "acquire", "services/api", "--ttl", "10m")
    shows(page, "#events", "services/api")
    assert "secret/" not in text(page, "body")
    # The address now names a readable prefix, so the list is not denied.
    page.reload()
    page.fill("#secret", secret)
    page.press("#secret", "Enter")
    shows(page, "#rows", "web")
    shows(page, "#folders", "jobs/")


def test_page_shows_a_lost_leader_a_lost_majority_and_their_return(cluster, node, page):
    first, second = sorted(
        (other for other in cluster.running if other is not node), key=lambda other: other is not cluster.leader()
    )
    first.kill()
    shows(page, "#nodes", "does not answer")
    shows(page, "#health", "2 of 3 nodes")
    shows(page, "#events", f"Node {first.id} does not answer")
    shows(page, "#events", f"Node {cluster.leader().id} leads")
    second.kill()
    shows(page, "#health", "No leader")
    shows(page, "#rows", "worker")
    shows(page, "#events", "The cluster has no leader")
    shows(page, "#nodes", first.client_address)
    first.start()
    second.start()
    shows(page, "#health", "Healthy")
    shows(page, "#events", f"Node {first.id} answers again")
    assert "removed" not in text(page, "#events"), "a node that is down is still a member"
    client = cluster.client()
    for number in range(400):
        client.acquire(f"busy/{number}", 60.0)
    shows(page, "#events", "busy/399")
    assert f"Node {first.id} does not answer" in text(page, "#events"), "busy leases have displaced the failure"
    assert page.locator("#events li").count() <= 180, "events on the page"


def test_page_names_init_before_the_cluster_is_initialized(stage, browser):
    cluster, page = Cluster(stage, "new", http=True), new_page(browser)
    for node in cluster.nodes.values():
        node.start()
    wait_for(lambda: reachable(cluster.nodes[1].http_address), 30, "the node to listen")
    page.goto(url(cluster.nodes[1]))
    shows(page, "#notice", "leasehold init")
    shows(page, "#health", "Not ready")
    for words in ("does not answer", "Nobody holds a lease", "old data"):
        assert words not in text(page, "body")
    cluster.init()
    shows(page, "#health", "Healthy")
    shows(page, "#leases", "Nobody holds a lease")
    assert page.locator("#notice").is_hidden()


def test_page_keeps_its_data_without_a_majority_and_marks_it_as_old(cluster, node, page, browser):
    page.locator(".row:visible", has_text="nightly").click()
    caller, worker = Caller(node.http_address), {"worker": "1", "partition_count": 2, "ttl": "1h", "holder": "owner"}
    caller.post("acquire", name="orders/workers", capacity="unlimited", **worker)
    caller.post("acquire", name="orders/0", **worker)
    caller.post("release", name="cron/a", claim=caller.post("acquire", name="cron/a", ttl="15s", occurrence="1")["claim"])
    caller.post("acquire", 202, name="jobs/nightly", ttl="1h", holder="standby", wait="forever", block=False)
    kept = {"#group-rows": "owner", "#job-rows": "cron/a", "#detail-body": "standby", "#rows": "nightly"}
    for place, words in kept.items():
        shows(page, place, words)
    assert page.locator(".old:visible").count() == 0, "marks in a healthy cluster"

    others = [other for other in cluster.running if other is not node]
    for other in others:
        other.kill()
    outage = wait_for(lambda: caller.get(f"{API}cluster").get("outage"), 20, "the node to name the outage")
    shows(page, "#notice", outage[1:])
    # Each section has tried to read again by then.
    wait_for(lambda: re.search(r"from \d\d s ago", text(page, "#leases-age")), 40, "an age of 10 s")
    for place, words in kept.items():
        assert words in text(page, place)
    for section in ("groups", "jobs", "detail"):
        shows(page, f"#{section}-age", "old data, from")
    assert page.locator("#nodes-age").is_hidden(), "the status of the nodes is current"
    assert set(page.locator(".row:visible:not(.free) .time").all_inner_texts()) == {"unknown"}
    assert text(page, "#detail-body").count("time left unknown") == 2, "times of the holder and the waiter"

    late = new_page(browser)
    late.goto(url(node))
    shows(late, "#rows", "unknown")
    shows(late, "#leases-age", "old data, from")

    for other in others:
        other.start()
    shows(page, "#health", "Healthy")
    wait_for(lambda: page.locator(".old:visible").count() == 0, 20, "the marks to disappear")
    wait_for(lambda: "unknown" not in text(page, "#main"), 20, "the times to return")


def test_page_lists_problems_until_they_end(node, page):
    with open(node.config, "a", encoding="utf-8") as file:
        file.write("<b>typo</b> = 1\n")
    shows(page, "#problems", f"Node {node.id}: its configuration is rejected")
    shows(page, "#problems", "<b>typo</b>")
    shows(page, "#health", "1 problem")
    node.declare(1, 2, 3)
    shows(page, "#health", "Healthy")
    assert page.locator("#problems").is_hidden()


def test_page_links_to_other_nodes_while_its_own_is_down_and_then_continues(cluster, node, page):
    node.kill()
    shows(page, "#health", "Disconnected")
    assert page.locator("#notice a").count() == 2, "links to the other nodes"
    shows(page, "#events", "lost its connection")
    for section in ("nodes", "leases"):
        shows(page, f"#{section}-age", "old data, from")
    node.start()
    shows(page, "#events", "connected again")
    shows(page, "#health", "Healthy")
    cluster.client().acquire("jobs/north", 3600.0, holder="after the outage")
    shows(page, "#rows", "after the outage")


def test_page_with_tls_needs_a_credential_and_forgets_it_at_a_reload(stage, browser):
    cluster = SecureCluster(stage)
    node, admin = cluster.nodes[1], cluster.admin
    page = new_page(browser, ignore_https_errors=True)
    page.goto(f"https://{node.http_address}/")
    _, secret = new_credential(admin)
    page.fill("#secret", secret)
    page.press("#secret", "Enter")
    # The page lists the leases after its event stream has begun.
    shows(page, "#leases", "Nobody holds a lease")
    admin.value(None, "acquire", "jobs/secure", "--ttl", "60s")
    shows(page, "#events", "jobs/secure")
    shows(page, "#rows", "secure")
    page.locator(".row:visible", has_text="secure").click()
    shows(page, "#detail-body", f"identity {admin.value(None, 'get', 'jobs/secure')['holders'][0]['identity']}")
    stored = page.evaluate("JSON.stringify([localStorage, sessionStorage, document.cookie, location.href])")
    assert secret not in stored, "the page has stored the credential"
    page.reload()
    page.wait_for_selector("#login")
    assert "jobs/" not in text(page, "body"), "the page shows leases before the login"


def test_page_works_below_the_prefix_of_a_proxy(stage, cluster, browser):
    """Below a path prefix of nginx, the page shows events, and reads and revokes a lease with `//` in its name."""
    proxy = Proxy(stage, "nginx", free_base() + 1, changes={"127.0.0.1:7700": cluster.nodes[1].http_address})
    page, client, name = new_page(browser), cluster.client(), "crawl/https://example.com/a+b"
    page.goto(f"http://{proxy.address}{PREFIX}#prefix=crawl/")
    shows(page, "#leases", "Nobody holds a lease")
    client.acquire(name, 3600.0, holder="crawler")
    shows(page, "#events", name)
    page.locator(".row:visible", has_text="crawler").click()
    shows(page, "#detail-body", "crawler")
    revoke_now(page, "through nginx")


def test_stored_scripts_are_never_executed(cluster, browser):
    """Scripts in a name, label, value, note and record are text, even without the Content Security Policy."""
    name, label, value, note, record = (
        f"<img src=x onerror=alert('{kind}')>" for kind in ("name", "label", "value", "note", "record")
    )
    caller, page, dialogs = Caller(cluster.nodes[1].http_address), new_page(browser, bypass_csp=True), []
    page.on("dialog", lambda dialog: (dialogs.append(dialog.message), dialog.dismiss()))
    caller.post("acquire", name="hostile/first", ttl="10m")
    page.goto(url(cluster.nodes[1]) + "#prefix=hostile/")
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
    page.get_by_text("Revoke…").click()
    for part in (name, label):
        shows(page, "#ending", part)
    assert page.locator("img").count() == 0, "elements made from stored text"
    path = API + "record/hostile/a.html"
    caller.ask("PUT", path, record, If_None_Match="*", Content_Type="text/html")
    with page.expect_download() as download:
        page.evaluate("path => { location.href = path; }", path)
    assert record in download.value.path().read_text(), "the downloaded record has another content"
    assert dialogs == [], "scripts that were executed"


def test_occurrences_reasons_revocations_and_pauses_are_text(cluster, line, browser):
    occurrence, reason, author, note, prefix, pause_note = (f"<img src={number}>" for number in range(6))
    caller, page = Caller(cluster.nodes[1].http_address), new_page(browser, bypass_csp=True)
    job = {"name": f"{prefix}/job"}
    claim = caller.post("acquire", **job, occurrence=occurrence, ttl="15s")["claim"]
    caller.ask("POST", API + "release", job | {"claim": claim}, Leasehold_Failure_Reason=reason)
    caller.post("acquire", **job, occurrence=occurrence, ttl="1h")
    caller.post("revoke", **job, by=author, note=note)
    line.value(None, "pause", prefix, "--note", pause_note)
    page.goto(url(cluster.nodes[1]))
    page.locator("#job-rows button").click()
    of_runs, of_pause = (occurrence, reason, author, note), (prefix, pause_note)
    for place, parts in (("#job-rows", of_runs), ("#pauses", of_pause), ("#detail-body", of_runs + of_pause)):
        for part in parts:
            shows(page, place, part)
    assert page.locator("img").count() == 0, "elements made from stored text"


@pytest.mark.parametrize("scheme", ["light", "dark"])
@pytest.mark.parametrize("width, height", [(1280, 800), (390, 844)], ids=["desktop", "phone"])
def test_axe_finds_no_problem_of_accessibility(browser, client, node, line, width, height, scheme):
    from axe_playwright_python.sync_playwright import Axe

    caller = Caller(node.http_address)
    caller.post("release", name="cron/a", claim=caller.post("acquire", name="cron/a", ttl="15s", occurrence="1")["claim"])
    line.value(None, "revoke", HOSTILE[0], "--note", "stuck")
    line.value(None, "pause", "jobs/", "--note", "maintenance")
    # The check adds a script of its own.
    page = new_page(browser, viewport={"width": width, "height": height}, color_scheme=scheme, bypass_csp=True)
    page.goto(url(node))
    shows(page, "#rows", "worker")
    shows(page, "#job-count", "1 failing")
    page.locator(".row:visible").first.click()
    time.sleep(0.5)
    found = [violation["id"] for violation in Axe().run(page).response["violations"]]
    assert found == [], f"violations at {width} x {height} {scheme}"
