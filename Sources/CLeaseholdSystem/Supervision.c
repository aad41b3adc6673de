// Supervision of descendants, and the controlling terminal.

#include "Private.h"

#include <dirent.h>
#include <fcntl.h>
#include <pthread.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/socket.h>
#include <sys/wait.h>
#include <time.h>
#include <unistd.h>

#ifndef LEASEHOLD_PORTABLE
#include <sys/prctl.h>
#include <sys/timerfd.h>
#endif

int32_t leasehold_reap_any(int32_t *code, int32_t *signal, int32_t *stopped) {
    int status = 0;
    pid_t changed;
    do changed = waitpid(-1, &status, WNOHANG | WUNTRACED);
    while (changed < 0 && errno == EINTR);
    if (changed < 0) return -errno;
    *code = WIFEXITED(status) ? WEXITSTATUS(status) : -1;
    *signal = WIFSIGNALED(status) ? WTERMSIG(status) : 0;
    *stopped = WIFSTOPPED(status) ? WSTOPSIG(status) : 0;
    return changed;
}

int32_t leasehold_kill_group(int32_t group, int32_t signal) {
    // Zero means the group of this process, and one would address every process.
    if (group <= 1) return -EINVAL;
    return (int32_t)checked(kill(-group, signal));
}

int32_t leasehold_close_at_exec(int32_t descriptor) { return (int32_t)checked(fcntl(descriptor, F_SETFD, FD_CLOEXEC)); }
int32_t leasehold_process_group(void) { return getpgrp(); }
int32_t leasehold_set_process_group(int32_t child, int32_t group) { return (int32_t)checked(setpgid(child, group)); }
int32_t leasehold_set_environment(const char *name, const char *value) {
    return (int32_t)checked(setenv(name, value, 1));
}

int32_t leasehold_is_ignored(int32_t number) {
    struct sigaction current;
    return sigaction(number, NULL, &current) == 0 && current.sa_handler == SIG_IGN;
}

int32_t leasehold_stop_group(void) {
    sigset_t stop, before;
    sigemptyset(&stop);
    sigaddset(&stop, SIGTSTP);
    // The handler of the portable backend would catch the signal.
    struct sigaction handler;
    sigaction(SIGTSTP, NULL, &handler);
    if (handler.sa_handler != SIG_IGN) signal(SIGTSTP, SIG_DFL);
    int32_t result = (int32_t)checked(kill(0, SIGTSTP));
    // The process stops here, unless its group is orphaned. The kernel does not stop orphaned groups, because nobody
    // could resume them.
    pthread_sigmask(SIG_UNBLOCK, &stop, &before);
    pthread_sigmask(SIG_SETMASK, &before, NULL);
    sigaction(SIGTSTP, &handler, NULL);
    return result;
}

void leasehold_die_of(int32_t number) {
    sigset_t fatal;
    sigemptyset(&fatal);
    sigaddset(&fatal, number);
    signal(number, SIG_DFL);
    pthread_sigmask(SIG_UNBLOCK, &fatal, NULL);
    raise(number);
}

void leasehold_reserve_standard_streams(void) {
    for (int number = 0; number < 3; number++) {
        if (fcntl(number, F_GETFD) >= 0 || errno != EBADF) continue;
        // The standard stream has the lowest free number, so open returns it. The descriptor is closed at the next
        // exec, so that a child finds the stream closed, as this process did. It is opened for the opposite direction,
        // so that writing a result still fails.
        if (open("/dev/null", (number == 0 ? O_WRONLY : O_RDONLY) | O_CLOEXEC) < 0) return;
    }
}

int32_t leasehold_terminal_open(void) { return (int32_t)checked(open("/dev/tty", O_RDWR | O_CLOEXEC | O_NOCTTY)); }
int32_t leasehold_terminal_group(int32_t terminal) { return (int32_t)checked(tcgetpgrp(terminal)); }

int32_t leasehold_terminal_set_group(int32_t terminal, int32_t group) {
    // The kernel stops background processes that do this, unless the signal is blocked.
    sigset_t output, before;
    sigemptyset(&output);
    sigaddset(&output, SIGTTOU);
    pthread_sigmask(SIG_BLOCK, &output, &before);
    int32_t result = (int32_t)checked(tcsetpgrp(terminal, group));
    pthread_sigmask(SIG_SETMASK, &before, NULL);
    return result;
}

#ifndef LEASEHOLD_PORTABLE

const bool leasehold_has_supervision = true;

int32_t leasehold_become_subreaper(void) {
    // If this signal is ignored, the exit status of children is lost.
    signal(SIGCHLD, SIG_DFL);
    return (int32_t)checked(prctl(PR_SET_CHILD_SUBREAPER, 1));
}

static int read_process(const char *id, leasehold_process *process) {
    char path[64], text[512];
    snprintf(path, sizeof path, "/proc/%.20s/stat", id);
    int file = open(path, O_RDONLY | O_CLOEXEC);
    if (file < 0) return 0;
    ssize_t length = read(file, text, sizeof text - 1);
    close(file);
    if (length <= 0) return 0;
    text[length] = 0;
    // The name of the program is in parentheses and may itself contain parentheses.
    char *rest = strrchr(text, ')');
    char state;
    int parent, group, session, threads;
    // Fields 3 to 6, and 20, of proc_pid_stat(5).
    static const char format[] = " %c %d %d %d %*s %*s %*s %*s %*s %*s %*s %*s %*s %*s %*s %*s %*s %d";
    if (rest == NULL || sscanf(rest + 1, format, &state, &parent, &group, &session, &threads) != 5) return 0;
    // The state is that of the first thread, which can end before the others.
    bool is_zombie = state == 'Z' && threads <= 1;
    *process = (leasehold_process){
        .id = atoi(id), .parent = parent, .group = group, .session = session, .is_zombie = is_zombie};
    return 1;
}

// The process IDs in the /proc of another namespace would direct signals to the wrong processes.
static int has_own_proc(void) {
    char id[16] = {0};
    return readlink("/proc/self", id, sizeof id - 1) > 0 && atoi(id) == getpid();
}

int32_t leasehold_probe_supervision(void) {
    if (!has_own_proc()) return 1;
    int ends[2];
    if (socketpair(AF_UNIX, SOCK_STREAM | SOCK_CLOEXEC, 0, ends) < 0) return -errno;
    char byte, id[16];
    pid_t child = fork();
    if (child == 0) {
        close(ends[0]);
        // With hidepid, this hides a process even from its own user.
        prctl(PR_SET_DUMPABLE, 0);
        shutdown(ends[1], SHUT_WR);
        while (read(ends[1], &byte, 1) < 0 && errno == EINTR) {}
        _exit(0);
    }
    int32_t result = child < 0 ? -errno : 0;
    close(ends[1]);
    if (child > 0) {
        while (read(ends[0], &byte, 1) < 0 && errno == EINTR) {}
        snprintf(id, sizeof id, "%d", child);
        leasehold_process process;
        if (!read_process(id, &process) || process.parent != getpid()) result = 2;
        if (kill(child, SIGKILL) < 0) result = 3;
    }
    close(ends[0]);
    while (child > 0 && waitpid(child, NULL, 0) < 0 && errno == EINTR) {}
    return result;
}

int32_t leasehold_start_signal_probe(void) {
    sigset_t all, before;
    sigfillset(&all);
    pthread_sigmask(SIG_SETMASK, &all, &before);
    pid_t parent = getpid();
    int32_t child = (int32_t)checked(fork());
    if (child == 0) {
        prctl(PR_SET_NAME, "lease-signals");
        prctl(PR_SET_PDEATHSIG, SIGKILL);
        while (getppid() == parent) pause();
        _exit(0);
    }
    pthread_sigmask(SIG_SETMASK, &before, NULL);
    return child;
}

int32_t leasehold_is_pending(int32_t pid, int32_t signal) {
    char path[64], line[256];
    snprintf(path, sizeof path, "/proc/%d/status", pid);
    FILE *status = has_own_proc() ? fopen(path, "re") : NULL;
    if (status == NULL) return 0;
    unsigned long long pending = 0;
    while (fgets(line, sizeof line, status) != NULL && sscanf(line, "ShdPnd: %llx", &pending) != 1) {}
    fclose(status);
    return (pending >> (signal - 1)) & 1;
}

int32_t leasehold_processes(leasehold_process *list, int32_t capacity) {
    if (!has_own_proc()) return -ESRCH;
    DIR *directory = opendir("/proc");
    if (directory == NULL) return -errno;
    int32_t count = 0;
    struct dirent *entry;
    while (count < capacity && (entry = readdir(directory)) != NULL) {
        if (entry->d_name[0] >= '1' && entry->d_name[0] <= '9') count += read_process(entry->d_name, &list[count]);
    }
    closedir(directory);
    return count;
}

// Appends the children of all threads of a process. Returns the new count, or -EAGAIN if one may be missing: the kernel
// can skip a child only if one that it has listed before is gone.
static int32_t append_children(int32_t parent, leasehold_process *list, int32_t count, int32_t capacity) {
    char path[64], id[16];
    snprintf(path, sizeof path, "/proc/%d/task", parent);
    DIR *threads = opendir(path);
    if (threads == NULL) return -EAGAIN;
    struct dirent *thread;
    while (count > 0 && (thread = readdir(threads)) != NULL) {
        if (thread->d_name[0] == '.') continue;
        snprintf(path, sizeof path, "/proc/%d/task/%.20s/children", parent, thread->d_name);
        FILE *children = fopen(path, "re");
        if (children == NULL) count = -EAGAIN;
        while (count > 0 && count < capacity && fscanf(children, "%15s", id) == 1) {
            count = read_process(id, &list[count]) ? count + 1 : -EAGAIN;
        }
        if (children != NULL) fclose(children);
    }
    closedir(threads);
    return count;
}

int32_t leasehold_process_tree(leasehold_process *list, int32_t capacity) {
    if (!has_own_proc() || capacity < 1 || !read_process("self", list)) return -ESRCH;
    list[0].id = getpid();
    int32_t count = 1;
    for (int32_t next = 0; next < count; next++) count = append_children(list[next].id, list, count, capacity);
    return count;
}

int32_t leasehold_kill_switch_create(int32_t ends[2]) {
    if (pipe2(ends, O_CLOEXEC) < 0) return -errno;
    // The kernel closes the descriptors of a dead process in no defined order, so each end watches the other one.
    for (int index = 0; index < 2; index++) {
        if (fcntl(ends[index], F_SETSIG, SIGKILL) == 0 && fcntl(ends[index], F_SETFL, O_ASYNC) == 0) continue;
        int error = errno;
        close(ends[0]);
        close(ends[1]);
        return -error;
    }
    return 0;
}

int32_t leasehold_kill_switch_arm(int32_t end, int32_t group) { return (int32_t)checked(fcntl(end, F_SETOWN, -group)); }

static struct timespec to_timespec(uint64_t nanoseconds) {
    return (struct timespec){.tv_sec = (time_t)(nanoseconds / 1000000000), .tv_nsec = (long)(nanoseconds % 1000000000)};
}

int32_t leasehold_resume_at(uint64_t time, uint64_t interval) {
    static timer_t timer;
    static bool has_timer;
    struct sigevent event = {.sigev_notify = SIGEV_SIGNAL, .sigev_signo = SIGCONT};
    if (!has_timer && timer_create(CLOCK_BOOTTIME, &event, &timer) < 0) return -errno;
    has_timer = true;
    struct itimerspec expiration = {.it_value = to_timespec(time), .it_interval = to_timespec(interval)};
    return (int32_t)checked(timer_settime(timer, TIMER_ABSTIME, &expiration, NULL));
}

int32_t leasehold_timer_create(void) {
    return (int32_t)checked(timerfd_create(CLOCK_BOOTTIME, TFD_CLOEXEC | TFD_NONBLOCK));
}

int32_t leasehold_timer_set(int32_t timer, uint64_t time) {
    struct itimerspec expiration = {.it_value = to_timespec(time)};
    return (int32_t)checked(timerfd_settime(timer, TFD_TIMER_ABSTIME, &expiration, NULL));
}

#else

const bool leasehold_has_supervision = false;

int32_t leasehold_become_subreaper(void) { return -ENOSYS; }
int32_t leasehold_processes(leasehold_process *list, int32_t capacity) { return -ENOSYS; }
int32_t leasehold_process_tree(leasehold_process *list, int32_t capacity) { return -ENOSYS; }
int32_t leasehold_probe_supervision(void) { return -ENOSYS; }
int32_t leasehold_start_signal_probe(void) { return -ENOSYS; }
int32_t leasehold_is_pending(int32_t pid, int32_t signal) { return 0; }
int32_t leasehold_kill_switch_create(int32_t ends[2]) { return -ENOSYS; }
int32_t leasehold_kill_switch_arm(int32_t end, int32_t group) { return -ENOSYS; }
int32_t leasehold_resume_at(uint64_t time, uint64_t interval) { return -ENOSYS; }

#endif
