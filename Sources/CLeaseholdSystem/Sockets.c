// Stream sockets for TCP and Unix domain addresses.

#include "Private.h"

#include <fcntl.h>
#include <ifaddrs.h>
#include <netdb.h>
#include <netinet/in.h>
#include <netinet/tcp.h>
#include <poll.h>
#ifdef __linux__
#include <resolv.h>
#endif
#include <stdio.h>
#include <string.h>
#include <sys/socket.h>
#include <sys/un.h>
#include <unistd.h>

_Static_assert(sizeof(struct sockaddr_storage) <= sizeof(((leasehold_address *)0)->bytes), "an address must fit");

static const struct sockaddr *raw(const leasehold_address *address) {
    return (const struct sockaddr *)(const void *)address->bytes;
}

static int is_local(const leasehold_address *address) { return raw(address)->sa_family == AF_UNIX; }

static int look_up(const char *host, uint16_t port, int flags, struct addrinfo **found) {
    char service[8];
    snprintf(service, sizeof service, "%u", port);
    struct addrinfo hints = {.ai_family = AF_UNSPEC, .ai_socktype = SOCK_STREAM, .ai_flags = flags | AI_NUMERICSERV};
    return getaddrinfo(host, service, &hints, found);
}

static void copy_address(leasehold_address *address, const struct sockaddr *from, size_t length) {
    memset(address, 0, sizeof *address);
    memcpy(address->bytes, from, length);
    address->length = (uint32_t)length;
}

int32_t leasehold_address_numeric(const char *host, uint16_t port, leasehold_address *address) {
    struct addrinfo *found = NULL;
    if (look_up(host, port, AI_NUMERICHOST, &found) != 0 || found == NULL) return -EINVAL;
    copy_address(address, found->ai_addr, found->ai_addrlen);
    freeaddrinfo(found);
    return 0;
}

static int has_same_host(const struct sockaddr *one, const struct sockaddr *other) {
    if (one == NULL || one->sa_family != other->sa_family) return 0;
    int is_v4 = one->sa_family == AF_INET;
    size_t offset = is_v4 ? offsetof(struct sockaddr_in, sin_addr) : offsetof(struct sockaddr_in6, sin6_addr);
    return memcmp((const char *)one + offset, (const char *)other + offset, is_v4 ? 4 : 16) == 0;
}

int32_t leasehold_address_is_assigned(const leasehold_address *address) {
    struct ifaddrs *all = NULL;
    if (getifaddrs(&all) < 0) return -errno;
    int found = 0;
    for (struct ifaddrs *one = all; one != NULL; one = one->ifa_next) found |= has_same_host(one->ifa_addr, raw(address));
    freeifaddrs(all);
    return found;
}

int32_t leasehold_address_is_any(const leasehold_address *address) {
    if (raw(address)->sa_family == AF_INET) {
        struct sockaddr_in internet;
        memcpy(&internet, address->bytes, sizeof internet);
        return internet.sin_addr.s_addr == htonl(INADDR_ANY);
    }
    if (raw(address)->sa_family != AF_INET6) return 0;
    struct sockaddr_in6 internet;
    memcpy(&internet, address->bytes, sizeof internet);
    uint32_t last;
    memcpy(&last, internet.sin6_addr.s6_addr + 12, sizeof last);
    return IN6_IS_ADDR_UNSPECIFIED(&internet.sin6_addr) || (IN6_IS_ADDR_V4MAPPED(&internet.sin6_addr) && last == 0);
}

int32_t leasehold_address_is_local(const leasehold_address *address) {
    if (is_local(address)) return 1;
    const uint8_t *last = NULL;
    struct sockaddr_in internet4;
    struct sockaddr_in6 internet6;
    if (raw(address)->sa_family == AF_INET) {
        memcpy(&internet4, address->bytes, sizeof internet4);
        last = (const uint8_t *)&internet4.sin_addr.s_addr;
    } else if (raw(address)->sa_family == AF_INET6) {
        memcpy(&internet6, address->bytes, sizeof internet6);
        if (IN6_IS_ADDR_LOOPBACK(&internet6.sin6_addr)) return 1;
        if (IN6_IS_ADDR_V4MAPPED(&internet6.sin6_addr)) last = internet6.sin6_addr.s6_addr + 12;
    }
    return last != NULL && last[0] == 127;
}

int32_t leasehold_address_unix(const char *path, leasehold_address *address) {
    struct sockaddr_un local = {.sun_family = AF_UNIX};
    size_t length = strlen(path);
    if (length == 0 || length >= sizeof local.sun_path) return -ENAMETOOLONG;
    memcpy(local.sun_path, path, length + 1);
    copy_address(address, (const struct sockaddr *)&local, sizeof local);
    return 0;
}

int32_t leasehold_resolve(
    const char *host, uint16_t port, leasehold_address *addresses, int32_t capacity, char *reason, size_t reason_size) {
    struct addrinfo *found = NULL;
    int failure = look_up(host, port, 0, &found);
    if (failure != 0) {
        snprintf(reason, reason_size, "%s", gai_strerror(failure));
#ifdef EAI_NODATA
        if (failure == EAI_NODATA) return 0;
#endif
        return failure == EAI_NONAME ? 0 : -1;
    }
    // The families alternate, because a firewall may drop one of them (RFC 8305).
    int32_t count = 0;
    struct addrinfo *next[2] = {found, found};
    for (int other = 0; (next[0] != NULL || next[1] != NULL) && count < capacity; other = !other) {
        struct addrinfo *entry = next[other];
        while (entry != NULL && (entry->ai_family != found->ai_family) != other) entry = entry->ai_next;
        if (entry != NULL) copy_address(&addresses[count++], entry->ai_addr, entry->ai_addrlen);
        next[other] = entry == NULL ? NULL : entry->ai_next;
    }
    freeaddrinfo(found);
    return count;
}

int32_t leasehold_name_is_missing(const char *host) {
#ifdef __linux__
    unsigned char answer[NS_PACKETSZ];
    if (res_search(host, ns_c_in, ns_t_a, answer, sizeof answer) >= 0) return 0;
    return h_errno == HOST_NOT_FOUND || h_errno == NO_DATA;
#else
    // Production needs Linux. Elsewhere, res_search would need another library, so the first answer counts.
    (void)host;
    return 1;
#endif
}

#ifdef LEASEHOLD_PORTABLE
// Sets what Linux sets through the flags of socket, accept4 and send. Passes -1 through.
static int configure_socket(int descriptor) {
    if (descriptor < 0) return -1;
    fcntl(descriptor, F_SETFD, FD_CLOEXEC);
    fcntl(descriptor, F_SETFL, O_NONBLOCK);
#ifdef SO_NOSIGPIPE
    int on = 1;
    setsockopt(descriptor, SOL_SOCKET, SO_NOSIGPIPE, &on, sizeof on);
#endif
    return descriptor;
}
#endif

int32_t leasehold_channel_create(int32_t ends[2]) {
#ifndef LEASEHOLD_PORTABLE
    return (int32_t)checked(socketpair(AF_UNIX, SOCK_STREAM | SOCK_NONBLOCK | SOCK_CLOEXEC, 0, ends));
#else
    if (socketpair(AF_UNIX, SOCK_STREAM, 0, ends) < 0) return -errno;
    configure_socket(ends[0]);
    configure_socket(ends[1]);
    return 0;
#endif
}

static int open_socket(int family) {
#ifndef LEASEHOLD_PORTABLE
    return socket(family, SOCK_STREAM | SOCK_NONBLOCK | SOCK_CLOEXEC, 0);
#else
    return configure_socket(socket(family, SOCK_STREAM, 0));
#endif
}

static void send_without_delay(int descriptor) {
    int on = 1;
    // This fails for Unix domain sockets, which never delay data.
    setsockopt(descriptor, IPPROTO_TCP, TCP_NODELAY, &on, sizeof on);
}

// Reduces the delay after packet loss. By default, the kernel starts with a timeout of 200 ms, whatever the round-trip
// time, and doubles it with each lost packet. Streams with few small messages can instead retry at a constant interval
// and, on Linux 6.15 or later, start earlier. Older kernels reject the options and keep their defaults.
static void reduce_retransmission_delay(int descriptor) {
#ifdef __linux__
#ifndef TCP_RTO_MIN_US
#define TCP_RTO_MIN_US 45
#endif
    int on = 1, shortest_timeout_us = 50000;
    setsockopt(descriptor, IPPROTO_TCP, TCP_THIN_LINEAR_TIMEOUTS, &on, sizeof on);
    setsockopt(descriptor, IPPROTO_TCP, TCP_RTO_MIN_US, &shortest_timeout_us, sizeof shortest_timeout_us);
#else
    (void)descriptor;
#endif
}

// Detects hosts that disappeared without closing the connection, for example after a power failure. The kernel probes a
// connection after a minute of silence, and closes it after another 90 seconds without a response.
static void enable_keep_alive(int descriptor) {
    int on = 1, idle = 60, interval = 30, count = 3;
    setsockopt(descriptor, SOL_SOCKET, SO_KEEPALIVE, &on, sizeof on);
#ifdef __linux__
    setsockopt(descriptor, IPPROTO_TCP, TCP_KEEPIDLE, &idle, sizeof idle);
#else
    setsockopt(descriptor, IPPROTO_TCP, TCP_KEEPALIVE, &idle, sizeof idle);
#endif
    setsockopt(descriptor, IPPROTO_TCP, TCP_KEEPINTVL, &interval, sizeof interval);
    setsockopt(descriptor, IPPROTO_TCP, TCP_KEEPCNT, &count, sizeof count);
}

static int32_t failed(int descriptor) {
    int32_t error = -errno;
    close(descriptor);
    return error;
}

static int32_t bind_and_listen(const leasehold_address *address, int32_t backlog) {
    int descriptor = open_socket(raw(address)->sa_family);
    if (descriptor < 0) return -errno;
    int on = 1, off = 0;
    if (!is_local(address)) setsockopt(descriptor, SOL_SOCKET, SO_REUSEADDR, &on, sizeof on);
    if (raw(address)->sa_family == AF_INET6) setsockopt(descriptor, IPPROTO_IPV6, IPV6_V6ONLY, &off, sizeof off);
    if (bind(descriptor, raw(address), address->length) < 0) return failed(descriptor);
    if (listen(descriptor, backlog) < 0) return failed(descriptor);
    return descriptor;
}

// The port and the last four bytes of an IPv6 socket address.
static struct sockaddr_in ipv4_part(const void *address) {
    struct sockaddr_in6 whole;
    memcpy(&whole, address, sizeof whole);
    struct sockaddr_in part = {.sin_family = AF_INET, .sin_port = whole.sin6_port};
    memcpy(&part.sin_addr, whole.sin6_addr.s6_addr + 12, sizeof part.sin_addr);
    return part;
}

// Like getpeername, but IPv4 clients of [::] keep their IPv4 addresses. Otherwise all of them would be in one /64
// network, and share its limits.
static int peer_name(int descriptor, struct sockaddr_storage *name, socklen_t *length) {
    if (getpeername(descriptor, (struct sockaddr *)name, length) < 0) return -1;
    if (name->ss_family == AF_INET6 && IN6_IS_ADDR_V4MAPPED(&((struct sockaddr_in6 *)(void *)name)->sin6_addr)) {
        struct sockaddr_in part = ipv4_part(name);
        memcpy(name, &part, sizeof part);
        *length = sizeof part;
    }
    return 0;
}

#ifdef LEASEHOLD_PORTABLE
// Waits at most 100 ms. A connection to a wildcard address goes to loopback.
static bool accepts_connections(const leasehold_address *address) {
    int32_t pending;
    struct pollfd probe = {.fd = leasehold_connect(address, &pending), .events = POLLOUT};
    if (probe.fd < 0) return false;
    bool is_connected = poll(&probe, 1, 100) == 1 && leasehold_connect_result(probe.fd) == 0;
    close(probe.fd);
    return is_connected;
}
#endif

int32_t leasehold_listen(const leasehold_address *address, int32_t backlog) {
#ifdef LEASEHOLD_PORTABLE
    // On Darwin, SO_REUSEADDR lets a wildcard and a specific address share a port. Two clusters would split the clients.
    if (accepts_connections(address)) return -EADDRINUSE;
#endif
    int32_t descriptor = bind_and_listen(address, backlog);
    if (descriptor == -EAFNOSUPPORT && raw(address)->sa_family == AF_INET6 && leasehold_address_is_any(address)) {
        struct sockaddr_in any = ipv4_part(address->bytes);
        leasehold_address fallback;
        copy_address(&fallback, (const struct sockaddr *)&any, sizeof any);
        return bind_and_listen(&fallback, backlog);
    }
    if (descriptor != -EADDRINUSE || !is_local(address)) return descriptor;
    // The path of a Unix domain socket outlives its process. If nobody accepts connections there, remove it.
    int probe = open_socket(AF_UNIX);
    if (probe < 0) return -EADDRINUSE;
    int refused = connect(probe, raw(address), address->length) < 0 && errno == ECONNREFUSED;
    close(probe);
    if (!refused) return -EADDRINUSE;
    unlink(((const struct sockaddr_un *)(const void *)address->bytes)->sun_path);
    return bind_and_listen(address, backlog);
}

int32_t leasehold_set_backlog(int32_t listener, int32_t backlog) { return (int32_t)checked(listen(listener, backlog)); }

static int32_t port_of(const struct sockaddr_storage *name) {
    if (name->ss_family == AF_INET) return ntohs(((const struct sockaddr_in *)(const void *)name)->sin_port);
    if (name->ss_family == AF_INET6) return ntohs(((const struct sockaddr_in6 *)(const void *)name)->sin6_port);
    return 0;
}

int32_t leasehold_bound_port(int32_t descriptor) {
    struct sockaddr_storage name = {0};
    socklen_t length = sizeof name;
    if (getsockname(descriptor, (struct sockaddr *)&name, &length) < 0) return -errno;
    return port_of(&name);
}

int32_t leasehold_accept(int32_t listener) {
#ifndef LEASEHOLD_PORTABLE
    int descriptor = accept4(listener, NULL, NULL, SOCK_NONBLOCK | SOCK_CLOEXEC);
#else
    int descriptor = configure_socket(accept(listener, NULL, NULL));
#endif
    if (descriptor < 0) return -errno;
    send_without_delay(descriptor);
    reduce_retransmission_delay(descriptor);
    enable_keep_alive(descriptor);
    return descriptor;
}

uint64_t leasehold_address_network(const leasehold_address *address) {
    const void *name = raw(address);
    if (raw(address)->sa_family == AF_INET) {
        return (uint64_t)UINT32_MAX << 32 | ntohl(((const struct sockaddr_in *)name)->sin_addr.s_addr);
    }
    uint64_t network = 0;
    for (int index = 0; raw(address)->sa_family == AF_INET6 && index < 8; index += 1) {
        network = network << 8 | ((const struct sockaddr_in6 *)name)->sin6_addr.s6_addr[index];
    }
    return network;
}

uint64_t leasehold_remote_network(int32_t descriptor) {
    struct sockaddr_storage name = {0};
    socklen_t length = sizeof name;
    if (peer_name(descriptor, &name, &length) < 0) return 0;
    leasehold_address address;
    copy_address(&address, (const struct sockaddr *)&name, sizeof name);
    return leasehold_address_network(&address);
}

int32_t leasehold_remote_is_local(int32_t descriptor) {
    struct sockaddr_storage name = {0};
    socklen_t length = sizeof name;
    // After a reset, only this side's address is known. Other machines cannot reach a loopback address.
    if (peer_name(descriptor, &name, &length) < 0 && getsockname(descriptor, (struct sockaddr *)&name, &length) < 0) return 0;
    leasehold_address address;
    copy_address(&address, (const struct sockaddr *)&name, sizeof name);
    return leasehold_address_is_local(&address);
}

static int32_t write_address(const struct sockaddr *name, socklen_t length, char *buffer, size_t capacity) {
    char host[64], port[8];
    if (getnameinfo(name, length, host, sizeof host, port, sizeof port, NI_NUMERICHOST | NI_NUMERICSERV) != 0) return -1;
    snprintf(buffer, capacity, name->sa_family == AF_INET6 ? "[%s]:%s" : "%s:%s", host, port);
    return 0;
}

int32_t leasehold_address_text(const leasehold_address *address, char *buffer, size_t capacity) {
    return write_address(raw(address), address->length, buffer, capacity);
}

void leasehold_remote_address(int32_t descriptor, char *buffer, size_t capacity) {
    struct sockaddr_storage name = {0};
    socklen_t length = sizeof name;
    if (peer_name(descriptor, &name, &length) < 0) {
        snprintf(buffer, capacity, "an unknown address");
    } else if (name.ss_family != AF_INET && name.ss_family != AF_INET6) {
        snprintf(buffer, capacity, "this machine");
    } else if (write_address((const struct sockaddr *)&name, length, buffer, capacity) < 0) {
        snprintf(buffer, capacity, "an unknown address");
    }
}

int32_t leasehold_connect(const leasehold_address *address, int32_t *pending) {
    int descriptor = open_socket(raw(address)->sa_family);
    if (descriptor < 0) return -errno;
    send_without_delay(descriptor);
    reduce_retransmission_delay(descriptor);
    enable_keep_alive(descriptor);
    *pending = 0;
    if (connect(descriptor, raw(address), address->length) == 0) return descriptor;
    // An interrupted connect continues in the background, like a nonblocking one.
    if (errno != EINPROGRESS && errno != EINTR) return failed(descriptor);
    *pending = 1;
    return descriptor;
}

int32_t leasehold_connect_result(int32_t descriptor) {
    int error = 0;
    socklen_t length = sizeof error;
    if (getsockopt(descriptor, SOL_SOCKET, SO_ERROR, &error, &length) < 0) return -errno;
    if (error != 0) return -error;
    struct sockaddr_storage own = {0}, other = {0};
    socklen_t own_length = sizeof own, other_length = sizeof other;
    if (getpeername(descriptor, (struct sockaddr *)&other, &other_length) < 0) return -errno;
    if (getsockname(descriptor, (struct sockaddr *)&own, &own_length) < 0) return -errno;
    int internet = own.ss_family == AF_INET || own.ss_family == AF_INET6;
    if (internet && own_length == other_length && memcmp(&own, &other, own_length) == 0) return -ECONNREFUSED;
    return 0;
}

int32_t leasehold_shutdown_writing(int32_t descriptor) { return (int32_t)checked(shutdown(descriptor, SHUT_WR)); }

int32_t leasehold_is_closed_by_peer(int32_t descriptor) {
    char byte;
    ssize_t result = recv(descriptor, &byte, 1, MSG_PEEK | MSG_DONTWAIT);
    return result == 0 || (result < 0 && errno != EAGAIN && errno != EWOULDBLOCK && errno != EINTR);
}

uint32_t leasehold_input_age(int32_t descriptor) {
#ifdef __linux__
    struct tcp_info info;
    socklen_t length = sizeof info;
    if (getsockopt(descriptor, IPPROTO_TCP, TCP_INFO, &info, &length) == 0) return info.tcpi_last_data_recv;
#else
    (void)descriptor;
#endif
    return 0;
}

long leasehold_receive(int32_t descriptor, void *buffer, size_t count) {
    return checked(recv(descriptor, buffer, count, 0));
}

long leasehold_send(int32_t descriptor, const void *buffer, size_t count) {
#ifdef MSG_NOSIGNAL
    return checked(send(descriptor, buffer, count, MSG_NOSIGNAL));
#else
    return checked(send(descriptor, buffer, count, 0));
#endif
}
