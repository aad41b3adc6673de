// A library for LD_PRELOAD. While the file in DELAY_READS exists, each read of a socket takes a millisecond longer.
//
// A few hundred connections then overload a node, however fast the machine is.
#define _GNU_SOURCE
#include <stdlib.h>
#include <sys/socket.h>
#include <unistd.h>

ssize_t recv(int socket, void *buffer, size_t length, int flags) {
    if (access(getenv("DELAY_READS"), F_OK) == 0) usleep(1000);
    return recvfrom(socket, buffer, length, flags, NULL, NULL);
}
