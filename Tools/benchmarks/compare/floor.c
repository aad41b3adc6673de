// floor SECONDS: prints the median time in seconds of a request to three processes that only forward and sync it.
// No replicated service can be much faster on this machine. The journals are unnamed files in the current folder.
#define _GNU_SOURCE
#include <arpa/inet.h>
#include <fcntl.h>
#include <netinet/tcp.h>
#include <poll.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/prctl.h>
#include <time.h>
#include <unistd.h>

enum { ENTRY_BYTES = 128, JOURNAL_BYTES = 2 << 20, MAX_REQUESTS = 1 << 18 };
static char data[4096];

static void require(int condition) { if (!condition) exit(1); }
static void send_entry(int peer) { require(write(peer, data, ENTRY_BYTES) == ENTRY_BYTES); }
static void receive_entry(int peer) { require(recv(peer, data, ENTRY_BYTES, MSG_WAITALL) == ENTRY_BYTES); }
static int compare(const void *a, const void *b) { return (*(double *)a > *(double *)b) - (*(double *)a < *(double *)b); }

static double now(void) {
    struct timespec time;
    clock_gettime(CLOCK_MONOTONIC, &time);
    return time.tv_sec + time.tv_nsec / 1e9;
}

// The file is preallocated, so that a sync writes no metadata.
static int create_journal(void) {
    int journal = open(".", O_TMPFILE | O_RDWR, 0600);
    for (int size = 0; size < JOURNAL_BYTES; size += sizeof data) require(write(journal, data, sizeof data) > 0);
    require(!fsync(journal));
    return journal;
}

static void append(int journal) {
    static int offset;
    offset = (offset + ENTRY_BYTES) % JOURNAL_BYTES;
    require(pwrite(journal, data, ENTRY_BYTES, offset) > 0 && !fdatasync(journal));
}

// Returns a TCP connection to a new process.
static int spawn(void (*run)(int)) {
    struct sockaddr_in address = {AF_INET, 0, {htonl(INADDR_LOOPBACK)}};
    socklen_t size = sizeof address;
    int listener = socket(AF_INET, SOCK_STREAM, 0), peer = socket(AF_INET, SOCK_STREAM, 0), on = 1;
    setsockopt(listener, IPPROTO_TCP, TCP_NODELAY, &on, sizeof on);
    setsockopt(peer, IPPROTO_TCP, TCP_NODELAY, &on, sizeof on);
    require(!bind(listener, &address, size) && !listen(listener, 1) && !getsockname(listener, &address, &size));
    require(!connect(peer, &address, size));
    if (!fork()) {
        prctl(PR_SET_PDEATHSIG, SIGKILL);
        run(accept(listener, NULL, NULL));
    }
    return peer;
}

static void run_follower(int leader) {
    for (int journal = create_journal();;) {
        ssize_t size = read(leader, data, sizeof data);
        append(journal);
        require(size > 0 && write(leader, data, size) == size);
    }
}

static void run_leader(int client) {
    struct pollfd followers[] = {{spawn(run_follower), POLLIN}, {spawn(run_follower), POLLIN}};
    int journal = create_journal();
    for (long sent = ENTRY_BYTES, synced[2] = {0};; sent += ENTRY_BYTES) {
        receive_entry(client);
        for (int i = 0; i < 2; i++) send_entry(followers[i].fd);
        append(journal);
        while (synced[0] < sent && synced[1] < sent && poll(followers, 2, -1) > 0)
            for (int i = 0; i < 2; i++)
                if (followers[i].revents) synced[i] += read(followers[i].fd, data, sizeof data);
        send_entry(client);
    }
}

int main(int argument_count, char **arguments) {
    require(argument_count == 2);
    static double times[MAX_REQUESTS];
    int leader = spawn(run_leader), count = 0;
    // The first request waits for the journals.
    send_entry(leader);
    receive_entry(leader);
    for (double end = now() + atof(arguments[1]), began; (began = now()) < end && count < MAX_REQUESTS;) {
        send_entry(leader);
        receive_entry(leader);
        times[count++] = now() - began;
    }
    qsort(times, count, sizeof *times, compare);
    printf("%f\n", times[count / 2]);
}
