"""Real file systems in image files, which a test can freeze or shut down."""

import contextlib
import ctypes
import fcntl
import os
import struct

from harness import processes
from harness.packages import system_program

_CLONE_FS, _CLONE_NEWNS = 0x200, 0x20000
_LOOP_MAJOR = 7
_LOOP_GET_STATUS64, _LOOP_INFO64_BYTES = 0x4C05, 232
#: EXT4_IOC_SHUTDOWN and XFS_IOC_GOINGDOWN have the same number and the same flags.
_SHUTDOWN, _LOG_FLUSH, _NO_LOG_FLUSH = 0x8004587D, 1, 2
#: XFS needs 300 MB. The images are sparse.
_IMAGE_BYTES = 320 << 20
_PACKAGES = {"ext4": "e2fsprogs", "xfs": "xfsprogs"}
#: By default, ext4 commits its log every 5 s, and writes a file's data when the file replaces another. Both hide missing syncs.
_MOUNT_OPTIONS = {"ext4": "loop,commit=600,noauto_da_alloc", "xfs": "loop"}

_library = ctypes.CDLL(None, use_errno=True)


def _run(*command):
    status, output, error = processes.run(list(command), 120)
    assert status == 0, f"{' '.join(command)} failed: {error}"
    return output


def _check(result, what):
    assert result == 0, f"{what} failed: {os.strerror(ctypes.get_errno())}"


def is_available():
    """Whether this user can mount loop devices in a mount namespace."""
    return os.access("/dev/loop-control", os.W_OK) and processes.run(["unshare", "--mount", "true"], 20)[0] == 0


@contextlib.contextmanager
def private_mounts():
    """Moves this thread into a new mount namespace, together with the threads and processes that it starts.

    When the last of them has left, the kernel unmounts the volumes and frees their loop devices, even after SIGKILL.
    In a container, the namespace has no /dev/shm, so the test's stage must be on disk.
    """
    original, directory = os.open("/proc/thread-self/ns/mnt", os.O_RDONLY), os.getcwd()
    try:
        _check(_library.unshare(_CLONE_NEWNS), "creating a mount namespace")
        _run("mount", "--make-rprivate", "/")
        # A container's /dev lacks the loop devices that the kernel adds after the container's start.
        if _run("findmnt", "--noheadings", "--output", "FSTYPE", "/dev").split()[-1] != "devtmpfs":
            _run("mount", "-t", "devtmpfs", "devtmpfs", "/dev")
        yield
    finally:
        # setns refuses a thread that shares its working directory with other threads, and it resets that directory.
        _check(_library.unshare(_CLONE_FS), "unsharing the working directory")
        _check(_library.setns(original, _CLONE_NEWNS), "leaving the mount namespace")
        os.chdir(directory)
        os.close(original)


class ForeignFileSystem(Exception):
    """The file system at a volume's path is not the one in its image."""


class LoopVolume:
    """A new ext4 or XFS file system, mounted at `path`. Create it inside `private_mounts()`."""

    def __init__(self, path, file_system="ext4"):
        self.path, self.image, self.file_system = path, f"{path}.image", file_system
        os.mkdir(path)
        with open(self.image, "xb") as image:
            image.truncate(_IMAGE_BYTES)
        _run(system_program(f"mkfs.{file_system}", _PACKAGES[file_system]), "-q", self.image)
        self.mount()

    def mount(self):
        _run("mount", "-t", self.file_system, "-o", _MOUNT_OPTIONS[self.file_system], self.image, self.path)

    def unmount(self):
        _run("umount", self.path)

    def remount(self):
        """Forgets all cached data, and lets the file system recover. No process may have a file open."""
        self.unmount()
        self.mount()

    def sync(self):
        """Makes everything on this volume durable."""
        _run("sync", "--file-system", self.path)

    @contextlib.contextmanager
    def frozen(self):
        """Blocks all writes."""
        with self._own_file_system():
            _run("fsfreeze", "--freeze", self.path)
        try:
            yield
        finally:
            _run("fsfreeze", "--unfreeze", self.path)

    def shut_down(self, flushes_log):
        """Stops all writes to the image, as a power loss does. After the next mount, data that was not synced is missing.

        With `flushes_log`, the file system first commits its own log. New names and renames then survive without their data.
        """
        with self._own_file_system() as descriptor:
            fcntl.ioctl(descriptor, _SHUTDOWN, struct.pack("I", _LOG_FLUSH if flushes_log else _NO_LOG_FLUSH))

    @contextlib.contextmanager
    def _own_file_system(self):
        """Opens the mount point. Fails unless the volume is mounted there, which protects the machine's own disk."""
        descriptor = os.open(self.path, os.O_RDONLY | os.O_DIRECTORY)
        try:
            # Check the descriptor and not the path, because the file system of a descriptor cannot change.
            if not self._is_in_image(descriptor):
                raise ForeignFileSystem(f"{self.path} is not on a loop device of {self.image}")
            yield descriptor
        finally:
            os.close(descriptor)

    def _is_in_image(self, descriptor):
        """Whether an open file is on a loop device whose backing file is this volume's image."""
        device = os.fstat(descriptor).st_dev
        if os.major(device) != _LOOP_MAJOR:
            return False
        name = os.path.basename(os.readlink(f"/sys/dev/block/{_LOOP_MAJOR}:{os.minor(device)}"))
        with open(f"/dev/{name}", "rb", buffering=0) as loop:
            if os.fstat(loop.fileno()).st_rdev != device:
                return False
            status = fcntl.ioctl(loop, _LOOP_GET_STATUS64, bytes(_LOOP_INFO64_BYTES))
        # The status begins with the device and the inode of the backing file.
        image = os.stat(self.image)
        return struct.unpack_from("QQ", status) == (image.st_dev, image.st_ino)
