// SIGTERM and SIGINT in a program whose threads are not ours. Blocking the signals would work only before the first
// thread starts, so this uses a handler.

#include "Private.h"

#include <poll.h>
#include <pthread.h>
#include <signal.h>

static pthread_mutex_t lock = PTHREAD_MUTEX_INITIALIZER;
// Nobody clears this wake-up, so it stays readable after the first signal.
static volatile sig_atomic_t wake_up = -1;

static void handle_termination(int number) {
    int saved = errno;
    leasehold_wake_up_signal(wake_up);
    errno = saved;
}

static void install_handlers(void) {
    // Supervisors may send SIGTERM twice: to the process, and to its group.
    struct sigaction action = {.sa_handler = handle_termination, .sa_flags = SA_RESTART};
    sigemptyset(&action.sa_mask);
    sigaction(SIGTERM, &action, NULL);
    // A shell starts background jobs with SIGINT ignored.
    action.sa_flags |= SA_RESETHAND;
    if (leasehold_is_ignored(SIGINT) != 1) sigaction(SIGINT, &action, NULL);
}

int32_t leasehold_termination_catch(void) {
    pthread_mutex_lock(&lock);
    if (wake_up < 0) {
        wake_up = leasehold_wake_up_create();
        if (wake_up >= 0) install_handlers();
    }
    int32_t result = wake_up < 0 ? wake_up : 0;
    pthread_mutex_unlock(&lock);
    return result;
}

void leasehold_termination_wait(void) {
    struct pollfd entry = {.fd = wake_up, .events = POLLIN};
    while (poll(&entry, 1, -1) < 0 && errno == EINTR) {}
}
