// Child processes, the current process, and threads.

#include "Private.h"

#include <fcntl.h>
#include <limits.h>
#include <poll.h>
#include <pthread.h>
#include <pwd.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/resource.h>
#include <sys/socket.h>
#include <sys/wait.h>
#include <time.h>
#include <unistd.h>

#ifdef __linux__
#include <sys/prctl.h>
#endif

extern char **environ;

const char *leasehold_environment_entry(size_t index) { return environ == NULL ? NULL : environ[index]; }

// Waits until the parent lets the program start. Returns false if the parent has died.
static bool receive_permission(int report) {
    char byte;
    ssize_t length;
    do length = read(report, &byte, 1);
    while (length < 0 && errno == EINTR);
    return length == 1;
}

// Runs in the child between fork and exec. Only async-signal-safe calls are allowed here.
static void exec_child(const leasehold_spawn_options *options, pid_t parent, int report) {
    const int streams[3] = {options->input, options->output, options->error};
    for (int target = 0; target < 3; target++) {
        if (streams[target] >= 0 && dup2(streams[target], target) < 0) goto failed;
    }
    if (options->before_exec != NULL && !receive_permission(report)) _exit(127);
    // After the wait, because on macOS this call can fail while the parent makes the same call.
    if (options->own_group && getpgrp() != getpid() && setpgid(0, 0) < 0) goto failed;
    // If the terminal has disappeared, the program still runs.
    if (options->terminal >= 0) leasehold_terminal_set_group(options->terminal, getpid());
    for (size_t index = 0; index < options->inherited_count; index++) {
        if (fcntl(options->inherited_descriptors[index], F_SETFD, 0) < 0) goto failed;
    }
    if (options->directory != NULL && chdir(options->directory) < 0) goto failed;
#ifndef LEASEHOLD_PORTABLE
    if (options->dies_with_parent) {
        if (prctl(PR_SET_PDEATHSIG, SIGKILL) < 0) goto failed;
        // The parent may have died before the kernel was asked to watch it.
        if (getppid() != parent) _exit(127);
    }
#else
    if (options->dies_with_parent && leasehold_start_parent_watch() < 0) goto failed;
#endif
    // Blocked and ignored signals survive exec, but programs expect to start with the defaults.
    for (int number = 1; number < 32; number++) {
        int always_reset = number == SIGPIPE || number == SIGCHLD;
        if (options->inherits_ignored_signals && !always_reset && leasehold_is_ignored(number)) continue;
        signal(number, SIG_DFL);
    }
    sigset_t none;
    sigemptyset(&none);
    if (!options->inherits_blocked_signals) pthread_sigmask(SIG_SETMASK, &none, NULL);
    if (options->environment != NULL) environ = (char **)options->environment;
    if (options->executable != NULL) {
        execve(options->executable, options->arguments, environ);
    } else {
        execvp(options->arguments[0], options->arguments);
    }
failed:;
    int error = errno;
    while (write(report, &error, sizeof error) < 0 && errno == EINTR) {}
    _exit(127);
}

int32_t leasehold_spawn(const leasehold_spawn_options *options) {
    int report[2];
#ifndef LEASEHOLD_PORTABLE
    if (socketpair(AF_UNIX, SOCK_STREAM | SOCK_CLOEXEC, 0, report) < 0) return -errno;
#else
    int32_t prepared = options->dies_with_parent ? leasehold_prepare_parent_watch() : 0;
    if (prepared < 0) return prepared;
    if (socketpair(AF_UNIX, SOCK_STREAM, 0, report) < 0) return -errno;
    fcntl(report[0], F_SETFD, FD_CLOEXEC);
    fcntl(report[1], F_SETFD, FD_CLOEXEC);
#endif
    // If this process was started with the signal ignored, the exit status of the child would be lost.
    if (leasehold_is_ignored(SIGCHLD)) signal(SIGCHLD, SIG_DFL);
    pid_t parent = getpid();
#ifdef LEASEHOLD_PORTABLE
    // As on Linux, the child must begin with these signals blocked. Their handlers would write to the parent's pipes.
    sigset_t mask;
    leasehold_block_queued_signals(&mask);
#endif
    pid_t child = fork();
    if (child == 0) {
        close(report[0]);
        exec_child(options, parent, report[1]);
    }
    int error = child < 0 ? errno : 0;
#ifdef LEASEHOLD_PORTABLE
    pthread_sigmask(SIG_SETMASK, &mask, NULL);
#endif
    if (child > 0 && options->before_exec != NULL) {
        // The function may need the group.
        if (options->own_group) setpgid(child, child);
        options->before_exec(child, options->context);
        // This process still has the other end, so the write cannot raise SIGPIPE.
        if (write(report[0], "", 1) != 1) kill(child, SIGKILL);
    }
    close(report[1]);
    if (child > 0) {
        // If exec succeeds, the socket closes without any data.
        ssize_t length;
        do length = read(report[0], &error, sizeof error);
        while (length < 0 && errno == EINTR);
        if (length > 0) {
            while (waitpid(child, NULL, 0) < 0 && errno == EINTR) {}
        } else {
            error = 0;
        }
    }
    close(report[0]);
    return error != 0 ? -error : child;
}

int32_t leasehold_reap(int32_t pid, int32_t wait, int32_t *code, int32_t *signal) {
    int status = 0;
    pid_t ended;
    do ended = waitpid(pid, &status, wait ? 0 : WNOHANG);
    while (ended < 0 && errno == EINTR);
    if (ended < 0) return -errno;
    *code = WIFEXITED(status) ? WEXITSTATUS(status) : -1;
    *signal = WIFSIGNALED(status) ? WTERMSIG(status) : 0;
    return ended;
}

int32_t leasehold_kill(int32_t pid, int32_t signal) { return (int32_t)checked(kill(pid, signal)); }
int32_t leasehold_process_id(void) { return getpid(); }
int32_t leasehold_parent_id(void) { return getppid(); }
bool leasehold_is_root(void) { return geteuid() == 0; }

int64_t leasehold_user_id(const char *name) {
    struct passwd entry, *found = NULL;
    char buffer[16384];
    return getpwnam_r(name, &entry, buffer, sizeof buffer, &found) == 0 && found ? (int64_t)found->pw_uid : -1;
}

#ifdef __linux__

long leasehold_executable_path(char *buffer, size_t capacity) {
    return checked(readlink("/proc/self/exe", buffer, capacity));
}

int64_t leasehold_resident_bytes(int32_t pid) {
    char path[64];
    snprintf(path, sizeof path, "/proc/%d/statm", pid);
    FILE *file = fopen(path, "re");
    if (file == NULL) return -(int64_t)errno;
    long long total = 0, resident = 0;
    int fields = fscanf(file, "%lld %lld", &total, &resident);
    fclose(file);
    return fields == 2 ? resident * sysconf(_SC_PAGESIZE) : -EIO;
}

#else

#include <mach-o/dyld.h>

long leasehold_executable_path(char *buffer, size_t capacity) {
    char path[PATH_MAX];
    uint32_t size = sizeof path;
    if (capacity < PATH_MAX || _NSGetExecutablePath(path, &size) != 0) return -ENAMETOOLONG;
    // That path can be relative, and contain links.
    if (realpath(path, buffer) == NULL) return -errno;
    return (long)strlen(buffer);
}

int64_t leasehold_resident_bytes(int32_t pid) { return -ENOSYS; }

#endif

int32_t leasehold_working_directory(char *buffer, size_t capacity) {
    return getcwd(buffer, capacity) == NULL ? -errno : 0;
}

int32_t leasehold_execute(const char *path, char *const *arguments) {
#ifdef LEASEHOLD_PORTABLE
    leasehold_preserve_signals();
#endif
    execv(path, arguments);
    return -errno;
}

int32_t leasehold_host_name(char *buffer, size_t capacity) {
    int32_t result = (int32_t)checked(gethostname(buffer, capacity));
    buffer[capacity - 1] = 0;
    return result;
}

const char *leasehold_environment(const char *name) { return getenv(name); }
void leasehold_exit(int32_t code) { exit(code); }

void leasehold_exit_immediately(int32_t code) { _exit(code); }

long leasehold_write_nonblocking(int32_t descriptor, const void *bytes, size_t count) {
    struct pollfd reader = {.fd = descriptor, .events = POLLOUT};
    // If the reader has closed its end, poll also reports an error. A write would then raise SIGPIPE.
    if (poll(&reader, 1, 0) != 1 || reader.revents != POLLOUT) return 0;
    return checked(write(descriptor, bytes, count < PIPE_BUF ? count : PIPE_BUF));
}

void leasehold_set_process_name(const char *name) {
#ifdef __linux__
    prctl(PR_SET_NAME, name);
#endif
}

int32_t leasehold_lower_priority(void) { return (int32_t)checked(setpriority(PRIO_PROCESS, 0, 10)); }

void leasehold_disable_core_files(void) {
#ifdef __linux__
    // Unlike a limit on the size, this also applies if the kernel passes core files to a program.
    prctl(PR_SET_DUMPABLE, 0);
#else
    struct rlimit none = {0, 0};
    setrlimit(RLIMIT_CORE, &none);
#endif
}

typedef struct {
    char name[16];
    void (*body)(void *);
    void *context;
} thread_start;

static void *run_thread(void *raw) {
    thread_start start = *(thread_start *)raw;
    free(raw);
#ifdef __linux__
    pthread_setname_np(pthread_self(), start.name);
#else
    pthread_setname_np(start.name);
#endif
    start.body(start.context);
    return NULL;
}

int32_t leasehold_thread_start(const char *name, void (*body)(void *), void *context, uint64_t *thread) {
    thread_start *start = malloc(sizeof *start);
    if (start == NULL) return -ENOMEM;
    *start = (thread_start){.body = body, .context = context};
    snprintf(start->name, sizeof start->name, "%s", name);
    // Block all signals in the new thread. Otherwise the kernel could deliver one there instead of to the signal queue.
    sigset_t all, before;
    sigfillset(&all);
    pthread_sigmask(SIG_SETMASK, &all, &before);
    pthread_t created;
    pthread_attr_t attributes;
    pthread_attr_init(&attributes);
#ifdef LEASEHOLD_PORTABLE
    // The usual size on Linux. Darwin's default is 512 KiB.
    pthread_attr_setstacksize(&attributes, 8 << 20);
#endif
    int failure = pthread_create(&created, &attributes, run_thread, start);
    pthread_attr_destroy(&attributes);
    pthread_sigmask(SIG_SETMASK, &before, NULL);
    if (failure != 0) {
        free(start);
        return -failure;
    }
    *thread = (uint64_t)(uintptr_t)created;
    return 0;
}

int32_t leasehold_thread_join(uint64_t thread) { return -pthread_join((pthread_t)(uintptr_t)thread, NULL); }
void leasehold_thread_detach(uint64_t thread) { pthread_detach((pthread_t)(uintptr_t)thread); }

struct leasehold_monitor {
    pthread_mutex_t mutex;
    pthread_cond_t condition;
};

leasehold_monitor *leasehold_monitor_create(void) {
    leasehold_monitor *monitor = malloc(sizeof *monitor);
    // The process cannot continue without memory for a lock.
    if (monitor == NULL) abort();
    pthread_mutex_init(&monitor->mutex, NULL);
    pthread_condattr_t attributes;
    pthread_condattr_init(&attributes);
#ifndef __APPLE__
    pthread_condattr_setclock(&attributes, CLOCK_MONOTONIC);
#endif
    pthread_cond_init(&monitor->condition, &attributes);
    pthread_condattr_destroy(&attributes);
    return monitor;
}

void leasehold_monitor_destroy(leasehold_monitor *monitor) {
    pthread_cond_destroy(&monitor->condition);
    pthread_mutex_destroy(&monitor->mutex);
    free(monitor);
}

void leasehold_monitor_lock(leasehold_monitor *monitor) { pthread_mutex_lock(&monitor->mutex); }
void leasehold_monitor_unlock(leasehold_monitor *monitor) { pthread_mutex_unlock(&monitor->mutex); }
void leasehold_monitor_wait(leasehold_monitor *monitor) { pthread_cond_wait(&monitor->condition, &monitor->mutex); }
void leasehold_monitor_signal(leasehold_monitor *monitor) { pthread_cond_broadcast(&monitor->condition); }

void leasehold_monitor_wait_for(leasehold_monitor *monitor, int64_t nanoseconds) {
#ifdef __APPLE__
    struct timespec duration = {nanoseconds / 1000000000, nanoseconds % 1000000000};
    pthread_cond_timedwait_relative_np(&monitor->condition, &monitor->mutex, &duration);
#else
    struct timespec now;
    clock_gettime(CLOCK_MONOTONIC, &now);
    int64_t fraction = now.tv_nsec + nanoseconds % 1000000000;
    struct timespec end = {now.tv_sec + nanoseconds / 1000000000 + fraction / 1000000000, fraction % 1000000000};
    pthread_cond_timedwait(&monitor->condition, &monitor->mutex, &end);
#endif
}
