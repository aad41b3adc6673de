// A library for LD_PRELOAD that replaces the wall clock with one that advances only in sleep(3). Other clocks are unchanged.
//
// A sleep lasts until all children have exited, and then advances the clock. So cron passes a year in seconds, and each job
// sees the time of its firing, however busy the machine is. A clock that merely runs faster would depend on the load.
//
//   STEP_CLOCK_START      The first time, in Unix seconds.
//   STEP_CLOCK_END        The process exits with 0 in the sleep that passes this time.
//   STEP_CLOCK_FILE       A sleep writes the new time to this file.
//   STEP_CLOCK_MIN_SLEEP  A sleep of fewer seconds does not advance the clock.

#define _GNU_SOURCE
#include <errno.h>
#include <fcntl.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/syscall.h>
#include <sys/wait.h>
#include <time.h>
#include <unistd.h>

static time_t now, end, min_sleep;
static int file = -1;

static time_t number(const char *variable) {
    const char *text = getenv(variable);
    return text ? atoll(text) : 0;
}

__attribute__((constructor)) static void read_environment(void) {
    now = number("STEP_CLOCK_START");
    end = number("STEP_CLOCK_END");
    min_sleep = number("STEP_CLOCK_MIN_SLEEP");
    const char *path = getenv("STEP_CLOCK_FILE");
    if (path) file = open(path, O_WRONLY | O_CREAT | O_CLOEXEC, 0644);
}

time_t time(time_t *result) {
    if (result) *result = now;
    return now;
}

int clock_gettime(clockid_t clock, struct timespec *result) {
    if (clock != CLOCK_REALTIME) return syscall(SYS_clock_gettime, clock, result);
    *result = (struct timespec){.tv_sec = now};
    return 0;
}

unsigned sleep(unsigned seconds) {
    while (wait(NULL) > 0 || errno == EINTR) continue;
    if (seconds < min_sleep) return 0;
    now += seconds;
    if (now > end) _exit(0);
    char text[24];
    int length = snprintf(text, sizeof text, "%lld\n", (long long)now);
    if (pwrite(file, text, length, 0) != length) abort();
    return 0;
}
