"""The command of `consul lock`. It has the output of `elector.go`, and ends with its parent."""

import os
import signal
import time


def report(event):
    print(f"{event} {time.time():.6f}", flush=True)


parent = os.getppid()
signal.pthread_sigmask(signal.SIG_BLOCK, [signal.SIGTERM])
report("started")
while os.getppid() == parent and not signal.sigtimedwait([signal.SIGTERM], 0.2):
    pass
report("stopped")
