// A library for LD_PRELOAD. The process leaks LEAKED_BYTES_PER_SECOND, in small blocks.
//
// The threads that read sockets allocate the blocks. So memory that these threads have freed hides this leak for as long as
// it would hide a real one.
#define _GNU_SOURCE
#include <stdatomic.h>
#include <stdlib.h>
#include <string.h>
#include <sys/socket.h>
#include <time.h>

enum { block_bytes = 248, allocated_bytes = 256 };

static time_t started_at;
static atomic_long leaked_bytes;
static void *volatile last_block;

__attribute__((constructor)) static void start(void) { started_at = time(NULL); }

ssize_t recv(int socket, void *buffer, size_t length, int flags) {
    long due = (time(NULL) - started_at) * atol(getenv("LEAKED_BYTES_PER_SECOND"));
    for (; leaked_bytes < due; leaked_bytes += allocated_bytes) last_block = memset(malloc(block_bytes), 1, block_bytes);
    return recvfrom(socket, buffer, length, flags, NULL, NULL);
}
