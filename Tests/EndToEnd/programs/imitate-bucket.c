// With LD_PRELOAD, makes every file system behave like a mounted bucket: it has no hard links, no RENAME_NOREPLACE and no modes.

#include <errno.h>
#include <fcntl.h>
#include <stdlib.h>
#include <sys/stat.h>
#include <sys/statvfs.h>
#include <sys/syscall.h>
#include <unistd.h>

// With FAILS_AT_CLOSE, the upload of each written file fails.
int close(int descriptor) {
    struct stat status;
    int is_file = fstat(descriptor, &status) == 0 && S_ISREG(status.st_mode);
    int is_upload = is_file && status.st_size > 0 && (fcntl(descriptor, F_GETFL) & O_ACCMODE) != O_RDONLY;
    int result = (int)syscall(SYS_close, descriptor);
    if (!is_upload || getenv("FAILS_AT_CLOSE") == NULL) return result;
    errno = EIO;
    return -1;
}

// The size of 16 EiB that s3fs 1.90 reports.
int statvfs(const char *path, struct statvfs *status) {
    *status = (struct statvfs){.f_bsize = 1 << 24, .f_frsize = 1 << 24, .f_namemax = 255};
    status->f_blocks = status->f_bfree = status->f_bavail = ((fsblkcnt_t)1 << 40) - 1;
    return 0;
}

int renameat2(int from_directory, const char *from, int to_directory, const char *to, unsigned flags) {
    errno = EINVAL;
    return -1;
}

// With TAKES_NAME, another writer creates the target at this moment.
int link(const char *from, const char *to) {
    if (getenv("TAKES_NAME") != NULL) close(open(to, O_WRONLY | O_CREAT, 0600));
    errno = EPERM;
    return -1;
}

// A bucket either refuses a change of the mode, or ignores it.
int fchmod(int descriptor, mode_t mode) {
    errno = EPERM;
    return getenv("IGNORES_MODES") != NULL ? 0 : -1;
}
