"""The manual's procedure moves a leader to a chosen standby, and no two leaders work at once."""

import subprocess

from harness import processes
from harness.examples import example
from harness.timing import wait_for

NAME = "services/scheduler"
#: Finishes a step after SIGTERM. The lock of a file shows an overlap.
LEADER = """
    exec 9> lock
    flock -n 9 || echo overlap >> events
    trap 'sleep 0.5; echo "stop $LEASE_HOLDER" >> events; exit 0' TERM
    echo "start $LEASE_HOLDER" >> events
    while :; do sleep 0.05; done"""


def test_chosen_standby_leads_after_the_old_leader_has_stopped(line, tmp_path):
    def lease():
        return line.value(None, "get", NAME, "--wide")

    def events():
        return (tmp_path / "events").read_text().splitlines()

    (tmp_path / "events").touch()
    runners = []
    for count, holder in enumerate(["old", "ahead", "chosen"]):
        words = [line.binary, "run", NAME, "--ttl", "3s", "--wait", "forever", "--holder", holder, "--", "bash", "-c", LEADER]
        runners.append(processes.start(words, cwd=tmp_path, env=line.environment, stderr=subprocess.DEVNULL))
        wait_for(lambda count=count: events() and len(lease()["queue"]) == count, 30, f"the claim of {holder}")
    script = example("move-leader").replace("leasehold", str(line.binary))
    status, _, error = processes.run(["sh", "-ec", script], 30, env=line.environment | {"standby": lease()["queue"][0]["claim"]})
    assert status == 0, error
    assert runners[0].wait(30) == 79
    wait_for(lambda: len(events()) >= 3, 30, "the next leader")
    assert events() == ["start old", "stop old", "start chosen"]
    wait_for(lambda: [waiter["holder"] for waiter in lease()["queue"]] == ["ahead"], 30, "the return of the other standby")
    for runner in runners[1:]:
        runner.terminate()
        runner.wait(30)
