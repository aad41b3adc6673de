// delay-syncs FILE PROGRAM ARGUMENTS…: executes PROGRAM under the same process ID, and delays each fsync and fdatasync.
//
// FILE holds two 64-bit numbers: the delay in microseconds, and the count of syncs. A new delay also applies to waiting syncs.
// It uses seccomp, because LD_PRELOAD does not reach programs in Go. It needs Linux 5.19.
#define _GNU_SOURCE
#include <fcntl.h>
#include <linux/filter.h>
#include <linux/seccomp.h>
#include <pthread.h>
#include <signal.h>
#include <stddef.h>
#include <stdint.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/ioctl.h>
#include <sys/mman.h>
#include <sys/prctl.h>
#include <sys/syscall.h>
#include <time.h>
#include <unistd.h>

enum { MAX_CONCURRENT_SYNCS = 4, POLL_US = 50000 };
static struct { _Atomic int64_t delay_us, sync_count; } *disk;
static int listener;

static void fail(const char *what) {
    perror(what);
    exit(2);
}

static int64_t now_us(void) {
    struct timespec time;
    clock_gettime(CLOCK_MONOTONIC, &time);
    return time.tv_sec * 1000000 + time.tv_nsec / 1000;
}

static void *delay_syncs(void *unused) {
    for (;;) {
        struct seccomp_notif call = {0};
        // Fails if a signal has interrupted the sync.
        if (ioctl(listener, SECCOMP_IOCTL_NOTIF_RECV, &call)) continue;
        disk->sync_count++;
        for (int64_t began = now_us(), left; (left = began + disk->delay_us - now_us()) > 0;) usleep(left < POLL_US ? left : POLL_US);
        struct seccomp_notif_resp response = {.id = call.id, .flags = SECCOMP_USER_NOTIF_FLAG_CONTINUE};
        ioctl(listener, SECCOMP_IOCTL_NOTIF_SEND, &response);
    }
    return unused;
}

int main(int count, char **arguments) {
    if (count < 3) return 2;
    disk = mmap(NULL, sizeof *disk, PROT_READ | PROT_WRITE, MAP_SHARED, open(arguments[1], O_RDWR | O_CLOEXEC), 0);
    if (disk == MAP_FAILED) fail(arguments[1]);
    struct sock_filter rules[] = {
        BPF_STMT(BPF_LD | BPF_W | BPF_ABS, offsetof(struct seccomp_data, nr)),
        BPF_JUMP(BPF_JMP | BPF_JEQ | BPF_K, SYS_fdatasync, 2, 0),
        BPF_JUMP(BPF_JMP | BPF_JEQ | BPF_K, SYS_fsync, 1, 0),
        BPF_STMT(BPF_RET | BPF_K, SECCOMP_RET_ALLOW),
        BPF_STMT(BPF_RET | BPF_K, SECCOMP_RET_USER_NOTIF),
    };
    struct sock_fprog filter = {sizeof rules / sizeof *rules, rules};
    prctl(PR_SET_NO_NEW_PRIVS, 1, 0, 0, 0);
    int flags = SECCOMP_FILTER_FLAG_NEW_LISTENER | SECCOMP_FILTER_FLAG_WAIT_KILLABLE_RECV;
    listener = syscall(SYS_seccomp, SECCOMP_SET_MODE_FILTER, flags, &filter);
    if (listener < 0) fail("seccomp");

    pid_t parent = getpid(), child = fork();
    if (child < 0) fail("fork");
    if (child > 0) {
        execvp(arguments[2], arguments + 2);
        fail(arguments[2]);
    }
    prctl(PR_SET_PDEATHSIG, SIGKILL);
    if (getppid() != parent) return 0;
    prctl(PR_SET_TIMERSLACK, 1);
    pthread_t thread;
    for (int i = 1; i < MAX_CONCURRENT_SYNCS; i++) pthread_create(&thread, NULL, delay_syncs, NULL);
    delay_syncs(NULL);
}
