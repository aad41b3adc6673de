"""The reason with which a lease is released after its work."""

import asyncio
import builtins
import pickle
import subprocess
import unittest

from leasehold import LeaseholdError, LeaseLostError, Revocation
from leasehold._core.claim import JobOptions
from leasehold._core.cleanups import _reason_fields
from leasehold._core.hold import Hold
from leasehold._core.tenure import Ending
from leasehold._failures import failure_reason

from model import options_for

CLOSED, REVOKED = "the client was closed", Ending("revoked", True)


class FailureReasonTests(unittest.TestCase):
    def test_reasons_of_a_block_and_of_a_job(self):
        block, job = Hold(["a"], options_for("a")), Hold(["a"], options_for("a", job=JobOptions("once")))
        failed = "subprocess.CalledProcessError"
        cases = [
            (None, None, None, None, None),
            (KeyError("secret"), None, None, "KeyError", "KeyError"),
            (subprocess.CalledProcessError(1, "secret"), None, CLOSED, failed, failed),
            (SystemExit("secret"), None, None, "SystemExit", "SystemExit"),
            (SystemExit(0), None, None, None, "stopped: SystemExit"),
            (KeyboardInterrupt(), None, None, None, "stopped: KeyboardInterrupt"),
            (None, None, CLOSED, None, f"stopped: {CLOSED}"),
            (asyncio.CancelledError("secret"), None, CLOSED, None, f"stopped: {CLOSED}"),
            (LeaseholdError("stopped", "secret"), None, None, None, "stopped: the program has asked for it"),
            (LeaseLostError("a", "revoked"), REVOKED, None, None, "stopped: the lease was revoked"),
            (LeaseLostError("b", "revoked"), None, None, "leasehold.LeaseLostError", "leasehold.LeaseLostError"),
            (None, Ending("hung", True), None, "the work has hung", "the work has hung"),
        ]
        if group := getattr(builtins, "ExceptionGroup", None):
            cases.append((group("secret", [group("", [KeyError()])]), None, None, "KeyError", "KeyError"))
        for error, ending, stop, *expected in cases:
            with self.subTest(error=error, ending=ending, stop=stop):
                self.assertEqual([failure_reason(hold, error, ending, stop) for hold in (block, job)], expected)

    def test_reason_is_short_and_printable(self):
        fields = _reason_fields("Größe\r\n" + "x" * 200)
        self.assertEqual(fields, {"Leasehold-Failure-Reason": "Gr??e??" + "x" * 121})

    def test_revocation_survives_pickling(self):
        error = pickle.loads(pickle.dumps(LeaseLostError("a", "revoked", revocation=Revocation("ops", "INC-12"))))
        self.assertEqual(error.revocation, ("ops", "INC-12"))
        self.assertIn("revoked by ops: INC-12", str(error))
