"""The volumes of the power-loss tests: what a shutdown loses, what it refuses to touch, and that nothing stays behind."""

import os
import pathlib
import sys

import pytest

from harness import processes
from harness.loop_volumes import ForeignFileSystem, LoopVolume
from harness.paths import TESTS
from harness.timing import wait_for

pytestmark = [pytest.mark.nightly, pytest.mark.usefixtures("private_mounts")]


@pytest.mark.parametrize("flushes_log", [False, True], ids=["log_lost", "log_flushed"])
@pytest.mark.parametrize("file_system", ["ext4", "xfs"])
def test_shutdown_loses_what_was_not_synced(stage, file_system, flushes_log):
    volume = LoopVolume(f"{stage.directory}/volume", file_system)
    synced, renamed = pathlib.Path(volume.path, "synced"), pathlib.Path(volume.path, "renamed")
    synced.write_text("kept")
    volume.sync()
    temporary = pathlib.Path(volume.path, "temporary")
    temporary.write_text("lost")
    temporary.rename(renamed)
    volume.shut_down(flushes_log)
    volume.remount()
    assert synced.read_text() == "kept"
    if flushes_log:
        assert renamed.read_text().strip("\0") == ""
    else:
        assert not renamed.exists()


@pytest.mark.parametrize("found", ["parent", "other_image", "tmpfs"])
def test_shutdown_refuses_a_file_system_that_is_not_in_its_image(stage, found):
    """Everything lies in an outer volume. So even a broken check could shut down only a volume of this test."""
    outer = LoopVolume(f"{stage.directory}/outer")
    volume = LoopVolume(f"{outer.path}/inner")
    if found == "parent":
        volume.unmount()
    else:
        source = ["-t", "tmpfs", "tmpfs"] if found == "tmpfs" else ["--bind", LoopVolume(f"{outer.path}/other").path]
        assert processes.run(["mount", *source, volume.path], 60)[0] == 0
    with pytest.raises(ForeignFileSystem):
        volume.shut_down(flushes_log=False)
    # This fails on a file system that was shut down.
    pathlib.Path(volume.path, "file").write_text("written")


def test_killed_test_leaves_no_loop_device(stage):
    path = f"{stage.directory}/volume"
    script = f"""
import signal
from harness.loop_volumes import LoopVolume, private_mounts
with private_mounts():
    LoopVolume({path!r})
    open({path!r} + ".mounted", "x")
    signal.pause()
"""

    def loop_devices():
        status, output, error = processes.run(["losetup", "--associated", f"{path}.image"], 60)
        assert status == 0, error
        return output

    process = processes.start([sys.executable, "-B", "-c", script], cwd=TESTS)
    wait_for(lambda: os.path.exists(f"{path}.mounted"), 60, "the volume")
    assert loop_devices() and not os.path.ismount(path)
    process.kill()
    wait_for(lambda: not loop_devices(), 60, "the release of the loop device", interval=0.1)
