// What a packaged program needs: the protocols of systemd, without its library, and the commit of the build.

#include "Private.h"

#include <stddef.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/socket.h>
#include <sys/stat.h>
#include <sys/time.h>
#include <sys/un.h>
#include <unistd.h>

int32_t leasehold_notify(const char *path, const char *state) {
    struct sockaddr_un address = {.sun_family = AF_UNIX};
    size_t length = strlen(path);
    if (path[0] != '/' && path[0] != '@') return -EAFNOSUPPORT;
    if (length >= sizeof address.sun_path) return -ENAMETOOLONG;
    memcpy(address.sun_path, path, length);
    // An abstract name begins with a zero byte, and has no terminator.
    if (path[0] == '@') address.sun_path[0] = 0;
    int descriptor = socket(AF_UNIX, SOCK_DGRAM, 0);
    if (descriptor < 0) return -errno;
    struct timeval timeout = {.tv_sec = 1};
    long result = checked(setsockopt(descriptor, SOL_SOCKET, SO_SNDTIMEO, &timeout, sizeof timeout));
    socklen_t size = (socklen_t)(offsetof(struct sockaddr_un, sun_path) + length);
    if (result == 0) result = checked(sendto(descriptor, state, strlen(state), 0, (struct sockaddr *)&address, size));
    close(descriptor);
    return (int32_t)result;
}

int32_t leasehold_is_journal(int32_t descriptor) {
    const char *named = getenv("JOURNAL_STREAM");
    struct stat status;
    if (named == NULL || fstat(descriptor, &status) < 0) return 0;
    char actual[48];
    snprintf(actual, sizeof actual, "%ju:%ju", (uintmax_t)status.st_dev, (uintmax_t)status.st_ino);
    return strcmp(named, actual) == 0;
}

// Tools/packaging/build overwrites this section in the linked program, so a new commit recompiles nothing. Without
// volatile, the compiler would assume the zeros.
#ifdef __ELF__
__attribute__((section(".leasehold_commit")))
#endif
static const volatile char commit[64] = {0};

void leasehold_build_commit(char *buffer, size_t capacity) {
    for (size_t index = 0; index < capacity && index < sizeof commit; index++) buffer[index] = commit[index];
}
