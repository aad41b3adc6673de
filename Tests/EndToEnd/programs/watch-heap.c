// A library for LD_PRELOAD. Each second, it appends the bytes that the process has allocated to the file in HEAP_FILE.
//
// Resident memory would hide a slow leak for a long time, because malloc first reuses what the process has freed.
// For a test of the test, the process also leaks LEAKED_BYTES_PER_SECOND.
#include <malloc.h>
#include <pthread.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <unistd.h>

static void *volatile leaked_block;

static void *watch(void *file) {
    size_t leaked_bytes = (size_t)atol(getenv("LEAKED_BYTES_PER_SECOND"));
    for (;;) {
        sleep(1);
        if (leaked_bytes > 0) leaked_block = malloc(leaked_bytes);
        struct mallinfo2 heap = mallinfo2();
        fprintf(file, "%zu\n", heap.uordblks + heap.hblkhd);
        fflush(file);
    }
}

__attribute__((constructor)) static void start(void) {
    // The new thread must not take the signals that the node waits for.
    sigset_t all, previous;
    sigfillset(&all);
    pthread_sigmask(SIG_SETMASK, &all, &previous);
    pthread_t thread;
    pthread_create(&thread, NULL, watch, fopen(getenv("HEAP_FILE"), "a"));
    pthread_sigmask(SIG_SETMASK, &previous, NULL);
}
