// The choice of the key exchange. The system's policy decides which groups are allowed. Only their order changes here.

#include "Private.h"

#include <stdio.h>
#include <string.h>

#define openssl leasehold_openssl

enum {
    control_groups_list = 92,
    extension_supported_groups = 10,
    extension_key_share = 51,
    // The numbers of groups (RFC 8446, section 4.2.7). Those of finite fields share their first byte.
    group_p384 = 24,
    group_p521 = 25,
    group_x25519 = 29,
    group_x448 = 30,
    groups_finite_field = 0x01,
    // Marks the number of a group, as opposed to an identifier of OpenSSL.
    group_by_number = 0x1000000,
    // The headers of the record and the message, the version and the random number.
    hello_fixed_bytes = 5 + 4 + 2 + 32,
};

static size_t two_bytes(const uint8_t *bytes) { return (size_t)bytes[0] << 8 | bytes[1]; }

// These take at least four times as long as X25519. Post-quantum groups are not replaced.
static int is_slow(size_t group) { return group == group_p384 || group == group_p521 || group == group_x448; }

// The list has a length, then the groups, with two bytes each.
static int lists_x25519(const uint8_t *list, size_t count) {
    for (size_t offset = 2; offset + 2 <= count; offset += 2) {
        if (two_bytes(list + offset) == group_x25519) return 1;
    }
    return 0;
}

// Returns the list of supported groups in a record with a hello, or NULL.
static const uint8_t *find_groups(const uint8_t *hello, size_t count, size_t *length) {
    size_t offset = hello_fixed_bytes;
    // The session ID, the cipher suites and the compression methods.
    if (offset + 1 <= count) offset += 1 + (size_t)hello[offset];
    if (offset + 2 <= count) offset += 2 + two_bytes(hello + offset);
    if (offset + 1 <= count) offset += 1 + (size_t)hello[offset];
    for (offset += 2; offset + 4 <= count; offset += 4 + *length) {
        *length = two_bytes(hello + offset + 2);
        if (two_bytes(hello + offset) != extension_supported_groups) continue;
        return *length >= 4 && offset + 4 + *length <= count ? hello + offset + 4 : NULL;
    }
    return NULL;
}

static void put_x25519_first(SSL_CTX *context, SSL *session, const uint8_t *list, size_t count) {
    char names[1024] = "X25519";
    for (size_t offset = 2; offset + 2 <= count; offset += 2) {
        size_t group = two_bytes(list + offset), used = strlen(names);
        const char *name = openssl.SSL_group_to_name(session, (int)group | group_by_number);
        if (group == group_x25519 || name == NULL || used + strlen(name) + 2 > sizeof names) continue;
        snprintf(names + used, sizeof names - used, ":%s", name);
    }
    openssl.SSL_CTX_ctrl(context, control_groups_list, 0, names);
}

int leasehold_prefer_x25519(SSL_CTX *context, int accepts) {
    // OpenSSL 3.0 has no function that returns the allowed groups, but a hello lists them.
    SSL *session = openssl.SSL_new(context);
    BIO *memory = session != NULL ? openssl.BIO_new(openssl.BIO_s_mem()) : NULL;
    BIO *silence = memory != NULL ? openssl.BIO_new(openssl.BIO_s_mem()) : NULL;
    int is_allowed = 0;
    if (silence != NULL) {
        openssl.SSL_set_bio(session, silence, memory);
        openssl.SSL_set_connect_state(session);
        openssl.SSL_do_handshake(session);
        uint8_t hello[8192];
        int count = openssl.BIO_read(memory, hello, sizeof hello);
        size_t length = 0;
        const uint8_t *list = count > 0 ? find_groups(hello, (size_t)count, &length) : NULL;
        is_allowed = list != NULL && lists_x25519(list, length);
        if (is_allowed && !accepts && is_slow(two_bytes(list + 2))) put_x25519_first(context, session, list, length);
    } else if (memory != NULL) {
        openssl.BIO_free(memory);
    }
    if (session != NULL) openssl.SSL_free(session);
    openssl.ERR_clear_error();
    return is_allowed;
}

int leasehold_choose_group(SSL *session, int allows_x25519) {
    const unsigned char *shares = NULL, *groups = NULL;
    size_t count = 0;
    if (openssl.SSL_client_hello_get0_ext(session, extension_key_share, &shares, &count) != 1) return 1;
    int has_fast_key = 0;
    // The length of the list, then group and length of each key, with two bytes each.
    for (size_t offset = 2; offset + 4 <= count; offset += 4 + two_bytes(shares + offset + 2)) {
        if (shares[offset] == groups_finite_field) return 0;
        if (!is_slow(two_bytes(shares + offset))) has_fast_key = 1;
    }
    if (has_fast_key || !allows_x25519) return 1;
    if (openssl.SSL_client_hello_get0_ext(session, extension_supported_groups, &groups, &count) != 1) return 1;
    // OpenSSL then asks the client for a key of this group.
    char name[] = "X25519";
    if (lists_x25519(groups, count)) openssl.SSL_ctrl(session, control_groups_list, 0, name);
    return 1;
}
