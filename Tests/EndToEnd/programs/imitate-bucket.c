// With LD_PRELOAD, makes every file system behave like a mounted bucket: it has no hard links, no RENAME_NOREPLACE and no modes.

#include <errno.h>
#include <fcntl.h>
#include <stdlib.h>
#include <unistd.h>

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
