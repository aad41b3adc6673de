// Polling, wake-ups, clocks, random numbers and signals.

#include "Private.h"

#include <sched.h>
#include <signal.h>
#include <time.h>
#include <unistd.h>

#ifndef LEASEHOLD_PORTABLE

#include <sys/epoll.h>
#include <sys/eventfd.h>
#include <sys/signalfd.h>
#include <sys/syscall.h>

static struct epoll_event make_event(uint32_t interest, uint64_t data) {
    struct epoll_event event = {.data.u64 = data};
    if (interest & leasehold_event_readable) event.events |= EPOLLIN | EPOLLRDHUP;
    if (interest & leasehold_event_writable) event.events |= EPOLLOUT;
    return event;
}

int32_t leasehold_poller_create(void) { return (int32_t)checked(epoll_create1(EPOLL_CLOEXEC)); }

int32_t leasehold_poller_add(int32_t poller, int32_t descriptor, uint32_t interest, uint64_t data) {
    struct epoll_event event = make_event(interest, data);
    return (int32_t)checked(epoll_ctl(poller, EPOLL_CTL_ADD, descriptor, &event));
}

int32_t leasehold_poller_change(int32_t poller, int32_t descriptor, uint32_t interest, uint64_t data) {
    struct epoll_event event = make_event(interest, data);
    return (int32_t)checked(epoll_ctl(poller, EPOLL_CTL_MOD, descriptor, &event));
}

int32_t leasehold_poller_remove(int32_t poller, int32_t descriptor) {
    return (int32_t)checked(epoll_ctl(poller, EPOLL_CTL_DEL, descriptor, NULL));
}

enum { batch_max = 256 };

static int wait_for_events(int poller, struct epoll_event *events, int capacity, int64_t nanoseconds) {
    if (nanoseconds <= 0) return epoll_wait(poller, events, capacity, nanoseconds < 0 ? -1 : 0);
#ifdef SYS_epoll_pwait2
    struct timespec timeout = {.tv_sec = nanoseconds / 1000000000, .tv_nsec = nanoseconds % 1000000000};
    int count = (int)syscall(SYS_epoll_pwait2, poller, events, capacity, &timeout, NULL, 0);
    // Neither the kernel nor the system call filter of a container may know this call. Older filters return EPERM.
    if (count >= 0 || (errno != ENOSYS && errno != EPERM)) return count;
#endif
    // Rounded up to milliseconds: if the wait ended early, the caller would repeat it at once.
    int64_t milliseconds = nanoseconds / 1000000 + (nanoseconds % 1000000 != 0);
    return epoll_wait(poller, events, capacity, milliseconds > INT32_MAX ? INT32_MAX : (int)milliseconds);
}

int32_t leasehold_poller_wait(int32_t poller, leasehold_event *events, int32_t capacity, int64_t nanoseconds) {
    struct epoll_event batch[batch_max];
    int count = wait_for_events(poller, batch, capacity > batch_max ? batch_max : capacity, nanoseconds);
    if (count < 0) return -errno;
    for (int index = 0; index < count; index++) {
        uint32_t reported = batch[index].events, ready = 0;
        if (reported & EPOLLIN) ready |= leasehold_event_readable;
        if (reported & EPOLLOUT) ready |= leasehold_event_writable;
        if (reported & EPOLLRDHUP) ready |= leasehold_event_closed_by_peer;
        if (reported & (EPOLLERR | EPOLLHUP)) ready |= leasehold_event_broken;
        events[index] = (leasehold_event){.data = batch[index].data.u64, .events = ready};
    }
    return count;
}

int32_t leasehold_wake_up_create(void) { return (int32_t)checked(eventfd(0, EFD_CLOEXEC | EFD_NONBLOCK)); }

void leasehold_wake_up_signal(int32_t descriptor) {
    uint64_t one = 1;
    // This fails only if the counter is full. The loop is already being woken in that case.
    while (write(descriptor, &one, sizeof one) < 0 && errno == EINTR) {}
}

void leasehold_wake_up_clear(int32_t descriptor) {
    uint64_t count;
    while (read(descriptor, &count, sizeof count) < 0 && errno == EINTR) {}
}

int32_t leasehold_signals_create(const int32_t *signals, int32_t count) {
    sigset_t set;
    sigemptyset(&set);
    for (int32_t index = 0; index < count; index++) sigaddset(&set, signals[index]);
    int failure = pthread_sigmask(SIG_BLOCK, &set, NULL);
    if (failure != 0) return -failure;
    return (int32_t)checked(signalfd(-1, &set, SFD_CLOEXEC | SFD_NONBLOCK));
}

int32_t leasehold_signals_next(int32_t descriptor) {
    struct signalfd_siginfo information;
    ssize_t length;
    do length = read(descriptor, &information, sizeof information);
    while (length < 0 && errno == EINTR);
    if (length < 0) return -errno;
    return length == sizeof information ? (int32_t)information.ssi_signo : -EIO;
}

#endif

#ifdef __linux__

#include <sys/random.h>

int32_t leasehold_random(void *buffer, size_t count) {
    uint8_t *next = buffer;
    while (count > 0) {
        ssize_t length = getrandom(next, count, 0);
        if (length < 0 && errno == EINTR) continue;
        if (length < 0) return -errno;
        next += length;
        count -= (size_t)length;
    }
    return 0;
}

#define MONOTONIC_CLOCK CLOCK_BOOTTIME

#else

#include <stdlib.h>

int32_t leasehold_random(void *buffer, size_t count) {
    arc4random_buf(buffer, count);
    return 0;
}

// On Darwin, this is mach_continuous_time: it advances while the machine sleeps, and time adjustments do not affect it.
#define MONOTONIC_CLOCK CLOCK_MONOTONIC_RAW

#endif

static uint64_t nanoseconds_of(clockid_t clock) {
    struct timespec now = {0};
    clock_gettime(clock, &now);
    return (uint64_t)now.tv_sec * 1000000000 + (uint64_t)now.tv_nsec;
}

uint64_t leasehold_clock_monotonic(void) { return nanoseconds_of(MONOTONIC_CLOCK); }
uint64_t leasehold_clock_wall(void) { return nanoseconds_of(CLOCK_REALTIME); }
uint64_t leasehold_clock_thread(void) { return nanoseconds_of(CLOCK_THREAD_CPUTIME_ID); }
uint64_t leasehold_clock_process(void) { return nanoseconds_of(CLOCK_PROCESS_CPUTIME_ID); }

int32_t leasehold_processor_count(void) {
#ifdef __linux__
    cpu_set_t allowed;
    if (sched_getaffinity(0, sizeof allowed, &allowed) == 0) return CPU_COUNT(&allowed);
#endif
    long count = sysconf(_SC_NPROCESSORS_ONLN);
    return count > 0 ? (int32_t)count : 1;
}

void leasehold_sleep(int64_t nanoseconds) {
    struct timespec remaining = {.tv_sec = nanoseconds / 1000000000, .tv_nsec = nanoseconds % 1000000000};
    while (nanosleep(&remaining, &remaining) < 0 && errno == EINTR) {}
}

const int32_t leasehold_signal_terminate = SIGTERM;
const int32_t leasehold_signal_interrupt = SIGINT;
const int32_t leasehold_signal_child = SIGCHLD;
const int32_t leasehold_signal_hang_up = SIGHUP;
const int32_t leasehold_signal_kill = SIGKILL;
const int32_t leasehold_signal_stop = SIGSTOP;
const int32_t leasehold_signal_continue = SIGCONT;
const int32_t leasehold_signal_quit = SIGQUIT;
const int32_t leasehold_signal_user_1 = SIGUSR1;
const int32_t leasehold_signal_user_2 = SIGUSR2;
const int32_t leasehold_signal_window = SIGWINCH;
const int32_t leasehold_signal_terminal_stop = SIGTSTP;
const int32_t leasehold_signal_terminal_input = SIGTTIN;
const int32_t leasehold_signal_terminal_output = SIGTTOU;

// Only glibc has sigabbrev_np, and the texts of strsignal differ between systems.
const char *leasehold_signal_name(int32_t number) {
    switch (number) {
    case SIGABRT: return "SIGABRT";
    case SIGALRM: return "SIGALRM";
    case SIGBUS: return "SIGBUS";
    case SIGFPE: return "SIGFPE";
    case SIGHUP: return "SIGHUP";
    case SIGILL: return "SIGILL";
    case SIGINT: return "SIGINT";
    case SIGKILL: return "SIGKILL";
    case SIGPIPE: return "SIGPIPE";
    case SIGPROF: return "SIGPROF";
    case SIGQUIT: return "SIGQUIT";
    case SIGSEGV: return "SIGSEGV";
    case SIGSYS: return "SIGSYS";
    case SIGTERM: return "SIGTERM";
    case SIGTRAP: return "SIGTRAP";
    case SIGUSR1: return "SIGUSR1";
    case SIGUSR2: return "SIGUSR2";
    case SIGVTALRM: return "SIGVTALRM";
    case SIGXCPU: return "SIGXCPU";
    case SIGXFSZ: return "SIGXFSZ";
    default: return NULL;
    }
}

void leasehold_ignore_broken_pipes(void) { signal(SIGPIPE, SIG_IGN); }
int32_t leasehold_raise(int32_t number) { return raise(number) == 0 ? 0 : -errno; }
