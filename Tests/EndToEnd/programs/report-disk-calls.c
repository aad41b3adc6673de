// A library for LD_PRELOAD. It reports each call that syncs a file or changes a directory, and waits before it makes the call.
//
// REPORT_DISK_CALLS names a Unix socket. Each report is a connection with one message: the verb and its absolute paths,
// separated by tabs. The call proceeds when the other side closes the connection, or if nothing listens.
#define _GNU_SOURCE
#include <dlfcn.h>
#include <errno.h>
#include <fcntl.h>
#include <limits.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/socket.h>
#include <sys/stat.h>
#include <sys/un.h>
#include <unistd.h>

// The next definition of a function. It can be that of another preloaded library, such as eatmydata.
#define NEXT(function) ((__typeof__(&function))dlsym(RTLD_NEXT, #function))

enum { MESSAGE_BYTES = 5 * PATH_MAX };

static void append_path(char *message, int directory, const char *name) {
    strcat(message, "\t");
    if (name[0] != '/') {
        char link[32] = "/proc/self/cwd";
        if (directory != AT_FDCWD) snprintf(link, sizeof link, "/proc/self/fd/%d", directory);
        readlink(link, message + strlen(message), PATH_MAX - 2);
        strcat(message, "/");
    }
    strncat(message, name, PATH_MAX - 2);
}

// Only a rename has a `new_name`.
static void report(const char *verb, int directory, const char *name, int new_directory, const char *new_name) {
    // The zeros end the text that readlink appends.
    char message[MESSAGE_BYTES] = {0};
    strcat(message, verb);
    append_path(message, directory, name);
    if (new_name) append_path(message, new_directory, new_name);

    struct sockaddr_un address = {.sun_family = AF_UNIX};
    strncpy(address.sun_path, getenv("REPORT_DISK_CALLS"), sizeof address.sun_path - 1);
    int connection = socket(AF_UNIX, SOCK_SEQPACKET | SOCK_CLOEXEC, 0);
    if (connect(connection, (struct sockaddr *)&address, sizeof address) == 0) {
        send(connection, message, strlen(message), MSG_NOSIGNAL);
        while (read(connection, message, 1) < 0 && errno == EINTR) {}
    }
    close(connection);
}

// Removing a missing file changes nothing, so it is not reported.
static void report_removal(int directory, const char *name) {
    if (faccessat(directory, name, F_OK, 0) == 0) report("remove", directory, name, 0, NULL);
}

int fsync(int file) {
    report("sync", file, "", 0, NULL);
    return NEXT(fsync)(file);
}

int fdatasync(int file) {
    report("sync", file, "", 0, NULL);
    return NEXT(fdatasync)(file);
}

int rename(const char *name, const char *new_name) {
    report("rename", AT_FDCWD, name, AT_FDCWD, new_name);
    return NEXT(rename)(name, new_name);
}

int renameat(int directory, const char *name, int new_directory, const char *new_name) {
    report("rename", directory, name, new_directory, new_name);
    return NEXT(renameat)(directory, name, new_directory, new_name);
}

int renameat2(int directory, const char *name, int new_directory, const char *new_name, unsigned flags) {
    report("rename", directory, name, new_directory, new_name);
    return NEXT(renameat2)(directory, name, new_directory, new_name, flags);
}

int unlink(const char *name) {
    report_removal(AT_FDCWD, name);
    return NEXT(unlink)(name);
}

int unlinkat(int directory, const char *name, int flags) {
    report_removal(directory, name);
    return NEXT(unlinkat)(directory, name, flags);
}

int mkdir(const char *name, mode_t mode) {
    report("mkdir", AT_FDCWD, name, 0, NULL);
    return NEXT(mkdir)(name, mode);
}

int mkdirat(int directory, const char *name, mode_t mode) {
    report("mkdir", directory, name, 0, NULL);
    return NEXT(mkdirat)(directory, name, mode);
}
