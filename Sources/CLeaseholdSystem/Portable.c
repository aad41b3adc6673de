// The portable backend: polling, wake-ups, timers and signals with poll() and pipes, as on macOS.
//
// It is for development. A wait takes time in proportion to the number of descriptors.

#include "Private.h"

#ifdef LEASEHOLD_PORTABLE

#include <fcntl.h>
#include <poll.h>
#include <pthread.h>
#include <signal.h>
#include <stdlib.h>
#include <unistd.h>

// The timeout of poll() may stop while the machine sleeps, so a timer reads the clock at least this often.
enum { timer_check_ms = 100 };
enum { child_check_ms = 100 };

typedef struct {
    int32_t descriptor;
    uint32_t generation, interest, ready;
    uint64_t data;
} registration;

// Only one thread at a time uses a poller.
typedef struct {
    int count;
    // Where the next report begins, so that ready descriptors take turns.
    int cursor;
    registration entries[portable_descriptors_max];
    // The argument of poll(), and for each of its elements the index of the entry that reports it.
    int polled_count;
    struct pollfd polled[portable_descriptors_max];
    int reporters[portable_descriptors_max];
} poll_set;

// What Linux keeps in the kernel, by descriptor number. Signal handlers read it, so it has no lock and never moves.
static struct {
    // Counts the closes of this number. A registration of an earlier generation is stale.
    _Atomic uint32_t generation;
    _Atomic bool is_pipe;
    _Atomic int write_end;
    _Atomic uint64_t expiration;
    poll_set *_Atomic set;
} states[portable_descriptors_max];

static bool has_state(int descriptor) { return descriptor >= 0 && descriptor < portable_descriptors_max; }

void leasehold_forget_descriptor(int32_t descriptor) {
    if (!has_state(descriptor)) return;
    states[descriptor].generation++;
    if (!states[descriptor].is_pipe) return;
    states[descriptor].is_pipe = false;
    states[descriptor].expiration = 0;
    close(states[descriptor].write_end);
    free(states[descriptor].set);
    states[descriptor].set = NULL;
}

// A terminal on macOS allows 256 descriptors, and the pipes of one client take eight.
static void raise_low_descriptor_limit(void) {
    if (sysconf(_SC_OPEN_MAX) < portable_descriptors_max) leasehold_raise_descriptor_limit();
}

// Returns the read end, which owns the write end.
static int32_t create_pipe(void) {
    static pthread_once_t once = PTHREAD_ONCE_INIT;
    pthread_once(&once, raise_low_descriptor_limit);
    int ends[2];
    if (pipe(ends) < 0) return -errno;
    if (!has_state(ends[0])) {
        close(ends[0]);
        close(ends[1]);
        return -EMFILE;
    }
    for (int index = 0; index < 2; index++) {
        fcntl(ends[index], F_SETFD, FD_CLOEXEC);
        fcntl(ends[index], F_SETFL, O_NONBLOCK);
    }
    states[ends[0]].write_end = ends[1];
    states[ends[0]].is_pipe = true;
    return ends[0];
}

// Returns whether the pipe had data.
static bool drain_pipe(int descriptor) {
    char bytes[512];
    bool had_data = false;
    while (read(descriptor, bytes, sizeof bytes) > 0) had_data = true;
    return had_data;
}

// MARK: Wake-ups and timers

int32_t leasehold_wake_up_create(void) { return create_pipe(); }

void leasehold_wake_up_signal(int32_t descriptor) {
    // This fails only if the pipe is full. The loop is already being woken in that case.
    while (write(states[descriptor].write_end, "", 1) < 0 && errno == EINTR) {}
}

void leasehold_wake_up_clear(int32_t descriptor) { drain_pipe(descriptor); }

// The pipes of timers and pollers stay empty. They only reserve a descriptor number.
int32_t leasehold_timer_create(void) { return create_pipe(); }

int32_t leasehold_timer_set(int32_t timer, uint64_t time) {
    states[timer].expiration = time;
    return 0;
}

// MARK: Polling

int32_t leasehold_poller_create(void) {
    poll_set *set = calloc(1, sizeof *set);
    if (set == NULL) return -ENOMEM;
    int32_t poller = create_pipe();
    if (poller < 0) {
        free(set);
    } else {
        states[poller].set = set;
    }
    return poller;
}

// Like epoll, a poller forgets closed descriptors.
static void remove_stale_entries(poll_set *set) {
    for (int index = set->count - 1; index >= 0; index--) {
        registration *entry = &set->entries[index];
        if (entry->generation != states[entry->descriptor].generation) *entry = set->entries[--set->count];
    }
}

static registration *find_entry(int32_t poller, int32_t descriptor) {
    if (!has_state(poller)) return NULL;
    poll_set *set = states[poller].set;
    remove_stale_entries(set);
    for (int index = 0; index < set->count; index++) {
        if (set->entries[index].descriptor == descriptor) return &set->entries[index];
    }
    return NULL;
}

int32_t leasehold_poller_add(int32_t poller, int32_t descriptor, uint32_t interest, uint64_t data) {
    if (!has_state(descriptor)) return descriptor < 0 ? -EBADF : -EMFILE;
    if (find_entry(poller, descriptor) != NULL) return -EEXIST;
    poll_set *set = states[poller].set;
    set->entries[set->count++] = (registration){
        .descriptor = descriptor, .generation = states[descriptor].generation, .interest = interest, .data = data};
    return 0;
}

int32_t leasehold_poller_change(int32_t poller, int32_t descriptor, uint32_t interest, uint64_t data) {
    registration *entry = find_entry(poller, descriptor);
    if (entry == NULL) return -ENOENT;
    entry->interest = interest;
    entry->data = data;
    return 0;
}

int32_t leasehold_poller_remove(int32_t poller, int32_t descriptor) {
    registration *entry = find_entry(poller, descriptor);
    if (entry == NULL) return -ENOENT;
    poll_set *set = states[poller].set;
    *entry = set->entries[--set->count];
    return 0;
}

// Appends the descriptors of `source` to the argument of poll(). Returns false if they do not fit.
// The entry of a nested poller is the reporter of all its descriptors.
static bool collect_descriptors(poll_set *set, poll_set *source, int reporter) {
    remove_stale_entries(source);
    for (int index = 0; index < source->count; index++) {
        registration *entry = &source->entries[index];
        entry->ready = 0;
        if (source == set) reporter = index;
        poll_set *nested = states[entry->descriptor].set;
        if (nested != NULL) {
            if (!collect_descriptors(set, nested, reporter)) return false;
            continue;
        }
        if (set->polled_count == portable_descriptors_max) return false;
        struct pollfd polled = {.fd = entry->descriptor};
        if (entry->interest & leasehold_event_readable) polled.events |= POLLIN;
        if (entry->interest & leasehold_event_writable) polled.events |= POLLOUT;
        set->reporters[set->polled_count] = reporter;
        set->polled[set->polled_count++] = polled;
    }
    return true;
}

// Rounded up: if the wait ended early, it would be repeated at once.
static int milliseconds_until(uint64_t time, uint64_t now, int limit) {
    uint64_t milliseconds = time <= now ? 0 : (time - now - 1) / 1000000 + 1;
    return milliseconds < (uint64_t)limit ? (int)milliseconds : limit;
}

static int poll_timeout(const poll_set *set, uint64_t deadline) {
    uint64_t now = leasehold_clock_monotonic();
    int timeout = milliseconds_until(deadline, now, INT32_MAX);
    for (int index = 0; index < set->polled_count; index++) {
        uint64_t expiration = states[set->polled[index].fd].expiration;
        if (expiration == 0) continue;
        timeout = milliseconds_until(expiration, now, timeout < timer_check_ms ? timeout : timer_check_ms);
    }
    return timeout;
}

static int32_t report_events(poll_set *set, leasehold_event *events, int32_t capacity, uint64_t now) {
    for (int index = 0; index < set->polled_count; index++) {
        struct pollfd polled = set->polled[index];
        uint64_t expiration = states[polled.fd].expiration;
        uint32_t ready = 0;
        if ((polled.revents & POLLIN) || (expiration != 0 && expiration <= now)) ready |= leasehold_event_readable;
        if (polled.revents & POLLOUT) ready |= leasehold_event_writable;
        // Darwin also sets POLLHUP, with POLLIN, for a half-closed socket. The loop reads before it looks at this flag.
        if (polled.revents & (POLLERR | POLLHUP | POLLNVAL)) ready |= leasehold_event_broken;
        registration *entry = &set->entries[set->reporters[index]];
        if (ready != 0) entry->ready = entry->descriptor == polled.fd ? ready : leasehold_event_readable;
    }
    int32_t count = 0;
    for (int visited = 0; visited < set->count && count < capacity; visited++) {
        if (set->cursor >= set->count) set->cursor = 0;
        registration entry = set->entries[set->cursor++];
        if (entry.ready != 0) events[count++] = (leasehold_event){.data = entry.data, .events = entry.ready};
    }
    if (count < capacity) set->cursor = 0;
    return count;
}

int32_t leasehold_poller_wait(int32_t poller, leasehold_event *events, int32_t capacity, int64_t nanoseconds) {
    poll_set *set = states[poller].set;
    uint64_t deadline = nanoseconds < 0 ? UINT64_MAX : leasehold_clock_monotonic() + (uint64_t)nanoseconds;
    for (;;) {
        set->polled_count = 0;
        if (!collect_descriptors(set, set, 0)) return -EMFILE;
        // After a signal, the next poll() finds the pipe to which the handler has written.
        if (poll(set->polled, (nfds_t)set->polled_count, poll_timeout(set, deadline)) < 0) {
            if (errno == EINTR) continue;
            return -errno;
        }
        uint64_t now = leasehold_clock_monotonic();
        int32_t count = report_events(set, events, capacity, now);
        if (count > 0 || now >= deadline) return count;
    }
}

// MARK: Signals

// A pipe that is created at its first use, and stays open.
typedef struct {
    bool exists;
    _Atomic int32_t descriptor;
} shared_pipe;

static int32_t open_shared_pipe(shared_pipe *shared) {
    static pthread_mutex_t lock = PTHREAD_MUTEX_INITIALIZER;
    pthread_mutex_lock(&lock);
    if (!shared->exists) shared->descriptor = create_pipe();
    int32_t descriptor = shared->descriptor;
    shared->exists = descriptor >= 0;
    pthread_mutex_unlock(&lock);
    return descriptor;
}

// A signal stays pending in its pipe until a queue takes it, even a queue that is created later.
static shared_pipe pending_signals[NSIG];

static void handle_signal(int number) {
    int saved = errno;
    leasehold_wake_up_signal(pending_signals[number].descriptor);
    errno = saved;
}

// A queue is a poller for the pipes of its signals.
int32_t leasehold_signals_create(const int32_t *signals, int32_t count) {
    int32_t queue = leasehold_poller_create();
    if (queue < 0) return queue;
    struct sigaction action = {.sa_handler = handle_signal, .sa_flags = SA_RESTART};
    sigemptyset(&action.sa_mask);
    sigset_t handled, blocked;
    sigemptyset(&handled);
    sigemptyset(&blocked);
    for (int32_t index = 0; index < count; index++) {
        int32_t number = signals[index], pending = open_shared_pipe(&pending_signals[number]);
        if (pending < 0) {
            leasehold_close(queue);
            return pending;
        }
        leasehold_poller_add(queue, pending, leasehold_event_readable, (uint64_t)number);
        // Unless these two are blocked, the kernel restarts a background process's call to its terminal without end.
        bool is_terminal_access = number == SIGTTIN || number == SIGTTOU;
        if (!is_terminal_access) sigaction(number, &action, NULL);
        sigaddset(is_terminal_access ? &blocked : &handled, number);
    }
    pthread_sigmask(SIG_BLOCK, &blocked, NULL);
    pthread_sigmask(SIG_UNBLOCK, &handled, NULL);
    return queue;
}

int32_t leasehold_signals_next(int32_t descriptor) {
    poll_set *set = states[descriptor].set;
    for (int index = 0; index < set->count; index++) {
        if (drain_pipe(set->entries[index].descriptor)) return (int32_t)set->entries[index].data;
    }
    return -EAGAIN;
}

void leasehold_block_queued_signals(sigset_t *previous_mask) {
    sigset_t queued;
    sigemptyset(&queued);
    for (int number = 1; number < NSIG; number++) {
        if (pending_signals[number].exists) sigaddset(&queued, number);
    }
    pthread_sigmask(SIG_BLOCK, &queued, previous_mask);
}

void leasehold_preserve_signals(void) {
    leasehold_block_queued_signals(NULL);
    for (int number = 1; number < NSIG; number++) {
        if (pending_signals[number].exists && drain_pipe(pending_signals[number].descriptor)) raise(number);
    }
}

// MARK: The end of a parent

// Only the parent keeps the write end, so the read end reports its exit.
static shared_pipe parent_pipe;

int32_t leasehold_prepare_parent_watch(void) { return open_shared_pipe(&parent_pipe); }

int32_t leasehold_start_parent_watch(void) {
    sigset_t all, before;
    sigfillset(&all);
    pthread_sigmask(SIG_SETMASK, &all, &before);
    pid_t child = getpid(), watcher = fork();
    if (watcher != 0) {
        pthread_sigmask(SIG_SETMASK, &before, NULL);
        return watcher;
    }
    struct pollfd parent = {.fd = parent_pipe.descriptor, .events = POLLIN};
    // Inherited descriptors would keep locks, ports and pipes open.
    for (int number = 0; number < portable_descriptors_max; number++) {
        if (number != parent.fd) close(number);
    }
    while (getppid() == child && poll(&parent, 1, child_check_ms) <= 0) {}
    if (getppid() == child) kill(child, SIGKILL);
    _exit(0);
}

#endif
