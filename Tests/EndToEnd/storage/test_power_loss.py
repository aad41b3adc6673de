"""Nodes on ext4 and XFS lose power, directly before chosen syncs and renames.

A cut shuts down the file systems, kills the processes, and mounts the volumes again. It tears no sector.
`harness/breakpoints.py` explains the patterns of calls. A test fails if a node does not make a call that its list names.
"""

import contextlib
import itertools
import os
import random
import re

import pytest

from harness import journal_files
from harness.ledger import Ledger
from harness.loop_volumes import LoopVolume
from harness.packages import system_program
from harness.power import PATIENCE, PowerCluster
from harness.timing import say, wait_for

pytestmark = [pytest.mark.nightly, pytest.mark.timeout(1200)]

one_and_three_nodes = pytest.mark.parametrize("nodes", [1, 3], ids=["one_node", "three_nodes"])
one_node = pytest.mark.parametrize("nodes", [1], ids=["one_node"])
three_nodes = pytest.mark.parametrize("nodes", [3], ids=["three_nodes"])

SYNC_BATCH = "sync journal/*.seg"
NEW_SEGMENT = ["sync journal/spare.tmp", "rename journal/spare.tmp journal/*.seg", "sync journal", SYNC_BATCH]
FIRST_START = ["sync ..", "sync journal/spare.tmp", "sync journal", "sync identity.tmp", "sync ."]
RECOVERY = ["sync journal/recovery.tmp", "rename journal/recovery.tmp journal/*.seg", "sync journal", SYNC_BATCH]
SNAPSHOT = [
    "sync journal/snapshot.tmp",
    "rename journal/snapshot.tmp journal/*.snap",
    "sync journal",
    SYNC_BATCH,
    "rename journal/*.snap journal/snapshot.tmp",
    "remove journal/*.seg",
    "sync journal",
]
INSTALLATION = [
    "sync journal/received.tmp",
    "rename journal/received.tmp journal/*.snap",
    "sync journal",
    SYNC_BATCH,
    "remove journal/*.seg",
    "sync journal",
]
#: The renames that commit a restore, and begin each of its later stages.
RESTORE = [
    "rename next.identity.tmp next.identity",
    "rename next.identity next.retiring",
    "rename next.retiring next.adopting",
    "rename next.adopting identity",
]
INIT_ADVICE = "run leasehold init once"


@pytest.fixture(params=["ext4", "xfs"])
def file_system(request):
    return request.param


@pytest.fixture(params=[False, True], ids=["log_lost", "log_flushed"])
def flushes_log(request):
    """Losing the file system's log can expose a missing sync of a directory, and flushing it a rename before a file's sync."""
    return request.param


@pytest.fixture
def cluster(stage, private_mounts, nodes, file_system, flushes_log):
    """Stopped nodes with empty volumes."""
    cluster = PowerCluster(stage, nodes, file_system, flushes_log)
    with contextlib.closing(cluster.calls):
        yield cluster


@pytest.fixture
def ledger(cluster):
    """Starts and initializes the cluster. Returns the ledger of its first writes."""
    return initialize(cluster)


def initialize(cluster):
    cluster.start_nodes()
    cluster.init()
    cluster.ready(PATIENCE)
    ledger = Ledger()
    ledger.write(cluster)
    return ledger


def prefixes(patterns):
    """The patterns of a breakpoint at each call of a list."""
    return [patterns[: index + 1] for index in range(len(patterns))]


@contextlib.contextmanager
def surviving(cluster, ledger):
    """Runs a block under load. Afterwards, the same nodes must start by themselves, with every acknowledged write."""
    identities = cluster.identities()
    with ledger.load(cluster):
        yield
        cluster.start_nodes()
        cluster.await_statuses()
    ledger.check(cluster)
    cluster.agree(PATIENCE)
    assert cluster.identities() == identities, "clusters, IDs and incarnations of the nodes"
    cluster.check_no_errors()


def stop_at(cluster, nodes, patterns):
    """Waits until running nodes have reached a breakpoint. Returns the call."""
    return cluster.await_breakpoint(cluster.calls.set_breakpoint(nodes, patterns))


def start_until(cluster, node, patterns):
    """Starts the stopped nodes, and waits until one of them has reached a breakpoint. Returns the call."""
    breakpoint = cluster.calls.set_breakpoint([node], patterns)
    cluster.start_nodes()
    return cluster.await_breakpoint(breakpoint)


def await_grants(ledger, count):
    goal = len(ledger.tokens) + count
    wait_for(lambda: len(ledger.tokens) >= goal, PATIENCE, f"{count} more grants")


# Running clusters


@one_and_three_nodes
def test_writes_survive_a_cut_under_load(cluster, ledger):
    with surviving(cluster, ledger):
        await_grants(ledger, random.randint(1, 50))
        cluster.cut_power("under load, without a breakpoint")
    with surviving(cluster, ledger):
        call = stop_at(cluster, cluster.all, [SYNC_BATCH] * random.randint(10, 100))
        cluster.cut_power(f"under load, before {call}")
    for patterns in prefixes(NEW_SEGMENT):
        with surviving(cluster, ledger):
            call = stop_at(cluster, [random.choice(cluster.all)], patterns)
            cluster.cut_power(f"at a new segment, before {call}")


@one_and_three_nodes
def test_writes_survive_a_cut_during_recovery(cluster, ledger):
    for patterns in prefixes(RECOVERY):
        with surviving(cluster, ledger):
            call = stop_at(cluster, cluster.all, [SYNC_BATCH] * 10)
            cluster.cut_power(f"under load, before {call}")
            call = start_until(cluster, random.choice(cluster.all), patterns)
            cluster.cut_power(f"during recovery, before {call}")
    # After a kill, recovery finds a batch that is only in the page cache. It must not rely on that batch without a sync.
    with surviving(cluster, ledger):
        stop_at(cluster, cluster.all, [SYNC_BATCH] * 10)
        cluster.kill()
        call = start_until(cluster, random.choice(cluster.all), [*RECOVERY, SYNC_BATCH])
        cluster.cut_power(f"during recovery from a kill, before {call}")


@one_and_three_nodes
def test_writes_survive_a_cut_during_a_snapshot(cluster, ledger):
    for patterns in prefixes(SNAPSHOT):
        with surviving(cluster, ledger):
            call = stop_at(cluster, [random.choice(cluster.all)], patterns)
            cluster.cut_power(f"during a snapshot, before {call}")


@three_nodes
def test_follower_survives_a_cut_during_the_installation_of_a_snapshot(cluster, ledger):
    """The others keep running, so the leader notices if the follower loses something that it has acknowledged."""
    for patterns in prefixes(INSTALLATION):
        with surviving(cluster, ledger):
            leader = cluster.leader(PATIENCE)
            follower = random.choice([node for node in cluster.all if node is not leader])
            follower.kill()
            await_compaction(cluster)
            call = start_until(cluster, follower, patterns)
            cluster.cut_power(f"during an installation, before {call}", [follower])


def await_compaction(cluster):
    """Waits until the running nodes have removed the entries that a stopped node needs next."""
    needed = max(status["last"] for status in wait_for(cluster.statuses, PATIENCE, "a status").values()) + 1

    def first_index(node):
        return int(os.path.basename(journal_files.segments(node.data)[0]).removesuffix(".seg"), 16)

    wait_for(lambda: all(first_index(node) > needed for node in cluster.running), PATIENCE, "the removal of the log")


# Initialization


def check_uninitialized(cluster):
    """Checks that the running nodes find each other, and then wait for `init`."""
    for node in cluster.all:
        node.await_log(INIT_ADVICE, PATIENCE)
    assert not has_entries(cluster), "a node has initialized itself"


def has_entries(cluster):
    """Whether the journal of any node contains a batch."""
    return any(journal_files.batches(path) for node in cluster.all for path in journal_files.segments(node.data))


@one_and_three_nodes
def test_empty_nodes_wait_for_init_after_a_cut_during_their_first_start(cluster):
    for patterns in prefixes(FIRST_START):
        cluster.erase()
        call = start_until(cluster, random.choice(cluster.all), patterns)
        cluster.cut_power(f"during the first start, before {call}")
        cluster.start_nodes()
        check_uninitialized(cluster)
        assert cluster.init()["initialized"]
        Ledger().check(cluster)


@one_and_three_nodes
def test_interrupted_init_has_taken_effect_or_can_be_repeated(cluster):
    outcomes = set()
    # The nodes work concurrently, so their calls have no fixed order. Cut at the first sync, then at the second, and so on.
    for count in itertools.count(1):
        cluster.erase()
        cluster.start_nodes()
        for node in cluster.all:
            node.await_log(" serving ", PATIENCE)
        breakpoint = cluster.calls.set_breakpoint(cluster.all, ["sync *"] * count)
        call = cluster.await_breakpoint(breakpoint, cluster.start_command("init", "--timeout", f"{PATIENCE}s"))
        cluster.cut_power(f"during init, before {call}" if call else "directly after init")

        has_taken_effect = has_entries(cluster)
        cluster.start_nodes()
        if has_taken_effect:
            cluster.ready(PATIENCE)
        else:
            assert call, "init has succeeded, but no node has kept the first entry"
            check_uninitialized(cluster)
        assert cluster.init()["initialized"] != has_taken_effect
        Ledger().check(cluster)
        cluster.agree(PATIENCE)
        cluster.check_no_errors()
        if not call:
            break
        outcomes.add(has_taken_effect)
    assert outcomes == {False, True}, "the cuts must land before and after the first entry is durable"


# Backups


def save_backup(cluster, path):
    cluster.line.value(None, "backup", "save", path, "--timeout", f"{PATIENCE}s", seconds=2 * PATIENCE)


def save_backup_and_cut(cluster):
    """Returns the path of the backup. It has its own volume, where no sync of a node can make it durable."""
    volume = LoopVolume(f"{cluster.directory}/backups", cluster.file_system)
    backup = f"{volume.path}/leases.backup"
    save_backup(cluster, backup)
    volume.shut_down(cluster.flushes_log)
    cluster.cut_power("directly after backup save")
    volume.remount()
    return backup


def restore_words(cluster, backup):
    return ["backup", "restore", backup, "--config", cluster.nodes[1].config, "--quarantine", "0s", "--force"]


def restore(cluster, backup):
    """Kills all nodes, restores the first, and starts all."""
    cluster.kill()
    cluster.line.value(None, *restore_words(cluster, backup), seconds=PATIENCE)
    cluster.start_nodes()


def trace_restore(cluster, backup):
    """Restores the first node, and starts it. Returns a pattern for each call of the command."""
    cluster.kill()
    trace = cluster.calls.set_breakpoint([cluster.nodes[1]], [])
    cluster.line.value(None, *restore_words(cluster, backup), seconds=PATIENCE)
    cluster.calls.clear_breakpoint()
    cluster.start_nodes()
    # The indexes in file names differ between restores, and the old node may not have had the time to make a spare segment.
    return [re.sub("[0-9a-f]{16}", "*", call) for call in trace.passed if "journal/spare.tmp" not in call]


def cut_restore(cluster, backup, patterns):
    """Cuts the power at a breakpoint in a restore of the first node. Without patterns, cuts it directly after the restore."""
    breakpoint = cluster.calls.set_breakpoint([cluster.nodes[1]], patterns or [])
    call = cluster.await_breakpoint(breakpoint, cluster.start_command(*restore_words(cluster, backup)))
    assert call or not patterns, f"the restore has not made the calls {breakpoint.remaining}"
    cluster.cut_power(f"during a restore, before {call}" if call else "directly after a restore")


def check_restored(cluster, saved, ledger):
    """Checks that the cluster has the state of the backup, and higher tokens than the old cluster. Returns its ledger."""
    restored = saved.copy()
    restored.tokens = ledger.tokens
    restored.check(cluster)
    cluster.check_no_errors()
    return restored


@one_and_three_nodes
def test_backup_survives_a_cut_directly_after_it_was_saved(cluster, ledger):
    backup = save_backup_and_cut(cluster)
    cluster.start_nodes()
    saved = ledger.copy()
    ledger.check(cluster)
    cluster.erase()
    restore(cluster, backup)
    check_restored(cluster, saved, ledger)


@one_node
def test_interrupted_restore_leaves_the_old_or_the_restored_data(cluster, ledger):
    backup, saved = f"{cluster.directory}/leases.backup", ledger.copy()
    save_backup(cluster, backup)
    # After two restores, the data directory and its folder `previous` have restored files. So later restores are alike.
    for _ in range(2):
        restore(cluster, backup)
        ledger = check_restored(cluster, saved, ledger)
    calls = trace_restore(cluster, backup)
    assert set(RESTORE) <= set(calls)
    ledger = check_restored(cluster, saved, ledger)

    # If the cut loses the file system's log, only a sync changes what survives.
    breakpoints = [patterns for patterns in prefixes(calls) if cluster.flushes_log or patterns[-1].startswith("sync ")]
    outcomes = set()
    for patterns in [*breakpoints, None]:
        old = cluster.identities()
        cluster.kill()
        cut_restore(cluster, backup, patterns)
        cluster.start_nodes()
        has_taken_effect = cluster.identities() != old
        if not has_taken_effect:
            assert patterns, "the restore has succeeded, but the node has its old data"
            ledger.check(cluster)
            restore(cluster, backup)
        ledger = check_restored(cluster, saved, ledger)
        outcomes.add(has_taken_effect)
    assert outcomes == {False, True}, "the cuts must land before and after the restore is committed"


@three_nodes
def test_empty_nodes_join_after_an_interrupted_restore(cluster, ledger):
    backup, saved = f"{cluster.directory}/leases.backup", ledger.copy()
    save_backup(cluster, backup)
    outcomes = set()
    for patterns in [RESTORE[:1], *([rename, "sync ."] for rename in RESTORE)]:
        cluster.erase()
        cut_restore(cluster, backup, patterns)
        cluster.start_nodes()
        first = cluster.nodes[1]
        wait_for(lambda: first.status() or INIT_ADVICE in first.said(), PATIENCE, "the start of the first node")
        has_taken_effect = INIT_ADVICE not in first.said()
        outcomes.add(has_taken_effect)
        if not has_taken_effect:
            check_uninitialized(cluster)
            restore(cluster, backup)
        ledger = check_restored(cluster, saved, ledger)
        cluster.agree(PATIENCE)
    assert outcomes == {False, True}, "the cuts must land before and after the restore is committed"


# Controls


def disable_syncs(cluster):
    cluster.prefix.append(system_program("eatmydata", "eatmydata"))


@one_and_three_nodes
def test_control_without_syncs_loses_acknowledged_writes(cluster):
    disable_syncs(cluster)
    ledger = initialize(cluster)
    # Otherwise the nodes would lose their whole directories.
    for volume in cluster.volumes.values():
        volume.sync()
    ledger.release(cluster.client(timeout=PATIENCE), next(iter(ledger.holders)))
    ledger.write(cluster)
    cluster.cut_power("without syncs")
    cluster.start_nodes()
    losses = ledger.losses(cluster)
    say(f"lost without syncs: { {kind: len(names) for kind, names in losses.items()} }")
    assert set(losses) == {"grants", "releases", "records"}


@one_node
def test_control_without_syncs_loses_a_saved_backup(cluster, ledger):
    disable_syncs(cluster)
    backup = save_backup_and_cut(cluster)
    assert os.path.exists(backup) == cluster.flushes_log
    if cluster.flushes_log:
        cluster.line.failure(65, "corrupt", "backup", "inspect", backup)
