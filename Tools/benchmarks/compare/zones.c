// zones MICROSECONDS: a switch that delays each IPv4 packet, because not every kernel has netem.
//
// It creates the devices zone0 to zone3, and prints "true". A packet for x.x.x.1 to 3 leaves at that device, and any other at zone0.
#define _GNU_SOURCE
#include <fcntl.h>
#include <linux/if.h>
#include <linux/if_tun.h>
#include <poll.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/ioctl.h>
#include <sys/prctl.h>
#include <time.h>
#include <unistd.h>

enum { ZONES = 4, CAPACITY = 4096, MTU = 9000, LAST_BYTE_OF_DESTINATION = 19 };

// All packets have the same delay, so one ring keeps them in the order in which they are due.
static struct packet {
    long due, size;
    unsigned char bytes[MTU];
} ring[CAPACITY];

static long nanoseconds(void) {
    struct timespec time;
    clock_gettime(CLOCK_MONOTONIC, &time);
    return time.tv_sec * 1000000000L + time.tv_nsec;
}

int main(int count, char **arguments) {
    if (count != 2) return 64;
    long delay = atol(arguments[1]) * 1000, received = 0, sent = 0;
    struct pollfd devices[ZONES];
    for (int zone = 0; zone < ZONES; zone++) {
        struct ifreq request = {.ifr_name = "zone%d", .ifr_flags = IFF_TUN | IFF_NO_PI};
        devices[zone] = (struct pollfd){.fd = open("/dev/net/tun", O_RDWR | O_NONBLOCK), .events = POLLIN};
        if (ioctl(devices[zone].fd, TUNSETIFF, &request) != 0) return perror("/dev/net/tun"), 1;
    }
    prctl(PR_SET_TIMERSLACK, 1);
    puts("true");
    fflush(stdout);
    for (;;) {
        long wait = 0;
        for (; sent < received && (wait = ring[sent % CAPACITY].due - nanoseconds()) <= 0; sent++) {
            struct packet *packet = &ring[sent % CAPACITY];
            int host = packet->bytes[LAST_BYTE_OF_DESTINATION];
            write(devices[host < ZONES ? host : 0].fd, packet->bytes, packet->size);
        }
        ppoll(devices, ZONES, sent < received ? &(struct timespec){.tv_nsec = wait} : NULL, NULL);
        for (int zone = 0; zone < ZONES; zone++) {
            if (devices[zone].revents & POLLERR) return 0;  // Its namespace has ended.
            while (devices[zone].revents && received - sent < CAPACITY) {
                struct packet *packet = &ring[received % CAPACITY];
                if ((packet->size = read(devices[zone].fd, packet->bytes, MTU)) <= 0) break;
                packet->due = nanoseconds() + delay;
                if (packet->bytes[0] >> 4 == 4) received++;
            }
        }
    }
}
