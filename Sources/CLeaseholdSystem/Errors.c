// Error numbers, their descriptions, and operations on all descriptors.

#include "Private.h"

#include <poll.h>
#include <stdio.h>
#include <string.h>
#include <sys/resource.h>
#include <unistd.h>

const int32_t leasehold_error_would_block = EAGAIN;
const int32_t leasehold_error_interrupted = EINTR;
const int32_t leasehold_error_in_progress = EINPROGRESS;
const int32_t leasehold_error_address_not_available = EADDRNOTAVAIL;
const int32_t leasehold_error_address_in_use = EADDRINUSE;
const int32_t leasehold_error_connection_refused = ECONNREFUSED;
const int32_t leasehold_error_connection_reset = ECONNRESET;
const int32_t leasehold_error_broken_pipe = EPIPE;
const int32_t leasehold_error_not_found = ENOENT;
const int32_t leasehold_error_file_exists = EEXIST;
const int32_t leasehold_error_no_space = ENOSPC;
const int32_t leasehold_error_quota = EDQUOT;
const int32_t leasehold_error_no_such_process = ESRCH;
const int32_t leasehold_error_no_child_process = ECHILD;
const int32_t leasehold_error_io = EIO;
const int32_t leasehold_error_invalid_argument = EINVAL;
const int32_t leasehold_error_process_descriptors = EMFILE;
const int32_t leasehold_error_system_descriptors = ENFILE;

void leasehold_error_text(int32_t number, char *buffer, size_t capacity) {
#ifdef __GLIBC__
    const char *text = strerror_r(number, buffer, capacity);
    if (text != buffer) snprintf(buffer, capacity, "%s", text);
#else
    if (strerror_r(number, buffer, capacity) != 0) snprintf(buffer, capacity, "error %d", number);
#endif
}

// Never retried after EINTR. The descriptor is closed anyway, and another thread may already have reused its number.
int32_t leasehold_close(int32_t descriptor) {
#ifdef LEASEHOLD_PORTABLE
    leasehold_forget_descriptor(descriptor);
#endif
    return (int32_t)checked(close(descriptor));
}

long leasehold_read(int32_t descriptor, void *buffer, size_t count) { return checked(read(descriptor, buffer, count)); }

long leasehold_write(int32_t descriptor, const void *buffer, size_t count) {
    return checked(write(descriptor, buffer, count));
}

int32_t leasehold_wait_readable(int32_t descriptor) {
    struct pollfd event = {.fd = descriptor, .events = POLLIN};
    return (int32_t)checked(poll(&event, 1, -1));
}

int32_t leasehold_wait_writable(int32_t descriptor) {
    struct pollfd event = {.fd = descriptor, .events = POLLOUT};
    return (int32_t)checked(poll(&event, 1, -1));
}

int32_t leasehold_is_terminal(int32_t descriptor) { return isatty(descriptor) == 1; }

long leasehold_raise_descriptor_limit(void) {
    struct rlimit limit;
    if (getrlimit(RLIMIT_NOFILE, &limit) < 0) return -(long)errno;
    rlim_t wanted = limit.rlim_max;
#ifdef LEASEHOLD_PORTABLE
    if (wanted > portable_descriptors_max) wanted = portable_descriptors_max;
#endif
    if (limit.rlim_cur != wanted) {
        struct rlimit raised = limit;
        raised.rlim_cur = wanted;
        if (setrlimit(RLIMIT_NOFILE, &raised) == 0) limit = raised;
    }
    return limit.rlim_cur > INT32_MAX ? INT32_MAX : (long)limit.rlim_cur;
}
