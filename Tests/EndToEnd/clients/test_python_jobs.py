"""A Python program that is interrupted while it tries to record the success of a job. The conformance suite has the rest."""

import signal
import sys
import time

import pytest

from harness.gateway import start_http
from harness.manual import TIMEOUT, Program

pytestmark = pytest.mark.nightly

#: The work pauses the node, whose process ID is the argument.
PRELUDE = """
import asyncio, os, signal, sys, threading
import leasehold

options = {"once_for": "once", "ttl": 600}

def work(_):
    os.kill(int(sys.argv[1]), signal.SIGSTOP)

async def async_work(lease):
    work(lease)
"""
CALLS = {
    "main_thread": 'leasehold.Client().run_job("job", work, **options)',
    "task": 'asyncio.run(leasehold.AsyncClient().run_job("job", async_work, **options))',
    "daemon_thread": """
threading.Thread(target=leasehold.Client().run_job, args=["job", work], kwargs=options, daemon=True).start()
threading.Event().wait()
""",
}


@pytest.mark.parametrize("caller", CALLS)
def test_ctrl_c_ends_the_wait_for_a_success_with_a_warning(stage, caller):
    cluster = start_http(stage)
    node = cluster.nodes[1].process
    program = Program([sys.executable, "-Bc", PRELUDE + CALLS[caller], str(node.pid)], stage, cluster)
    try:
        program.wait_for("still trying")
        began = time.monotonic()
        program.process.send_signal(signal.SIGINT)
        program.process.wait(TIMEOUT)
        # The rule allows 2 s, and the rest is for a busy machine.
        assert time.monotonic() - began < 4
    finally:
        node.send_signal(signal.SIGCONT)
    assert program.output.count("may run again") == 1, program.output
