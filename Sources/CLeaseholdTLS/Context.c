// Contexts: the certificates and rules of connections.

#include "Private.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#define openssl leasehold_openssl

enum {
    control_mode = 33,
    control_session_cache = 44,
    control_certificate_list_limit = 51,
    control_clear_mode = 78,
    control_chain_certificate = 89,
    control_build_chain = 105,
    control_minimum_version = 123,
    version_tls_1_3 = 0x0304,
    // Partial writes, a buffer that may move, no chain building in handshakes, and no buffers for idle connections.
    mode = 1 | 2 | 8 | 16,
    // Without the root, and as far as it can be built.
    chain_flags = 2 | 8 | 16,
    // Handling any number of control messages within one read.
    mode_auto_retry = 4,
    // The largest message with certificates, in bytes. It limits the work for a hostile chain.
    certificate_message_max = 16384,
    // The CAs that a server names to an HTTP client. Their names must fit into one message.
    named_authorities_max = 64,
    chain_max = 4,
    alert_handshake_failure = 40,
    verify_peer = 1,
    verification_unspecified = 1,
    protocol_accepted = 0,
    protocol_refused = 2,
};

// SSL_OP_NO_TX_CERTIFICATE_COMPRESSION and SSL_OP_NO_RX_CERTIFICATE_COMPRESSION, since OpenSSL 3.2.
// Compressed certificates could not be checked before OpenSSL decodes them.
static const uint64_t option_no_compressed_certificates = (uint64_t)1 << 32 | (uint64_t)1 << 33;

struct leasehold_tls_context {
    SSL_CTX *raw;
    int accepts;
    int allows_x25519;
    // The length, then the name, as in the ALPN extension.
    uint8_t protocol[32];
};

SSL_CTX *leasehold_tls_context_raw(const leasehold_tls_context *context) { return context->raw; }
int leasehold_tls_context_accepts(const leasehold_tls_context *context) { return context->accepts; }

// Verifies as usual, and keeps the result. After a failure, the handshake continues, so that the owner
// can send the reason to the client. Whether the client is accepted depends on the result of the session.
static int verify_and_continue(X509_STORE_CTX *store, void *unused) {
    (void)unused;
    if (openssl.X509_verify_cert(store) == 1) return 1;
    if (openssl.X509_STORE_CTX_get_error(store) == 0) {
        openssl.X509_STORE_CTX_set_error(store, verification_unspecified);
    }
    return 1;
}

static int select_protocol(
    SSL *session, const unsigned char **selected, unsigned char *length, const unsigned char *offered, unsigned count,
    void *own) {
    (void)session;
    const uint8_t *protocol = own;
    for (unsigned offset = 0; offset < count; offset += 1 + offered[offset]) {
        unsigned end = offset + 1 + offered[offset];
        if (end > count || offered[offset] != protocol[0]) continue;
        if (memcmp(offered + offset + 1, protocol + 1, protocol[0]) != 0) continue;
        *selected = offered + offset + 1;
        *length = offered[offset];
        return protocol_accepted;
    }
    return protocol_refused;
}

// OpenSSL also calls this for the second hello, after it has asked for a key.
static int check_hello(SSL *session, int *alert, void *context) {
    *alert = alert_handshake_failure;
    return leasehold_choose_group(session, ((const leasehold_tls_context *)context)->allows_x25519);
}

static int add_authorities(SSL_CTX *context, const leasehold_tls_options *options, char *reason, size_t capacity) {
    X509_STORE *store = openssl.SSL_CTX_get_cert_store(context);
    // A chain ends at the first certificate of ca.crt, which may be an intermediate CA (X509_V_FLAG_PARTIAL_CHAIN).
    openssl.X509_STORE_set_flags(store, 0x80000);
    int32_t index = 0, is_malformed = 0;
    size_t offset = 0;
    for (;; index += 1) {
        leasehold_certificate *authority =
            leasehold_certificate_parse(options->authorities, options->authorities_count, &offset, &is_malformed);
        if (authority == NULL) break;
        int added = openssl.X509_STORE_add_cert(store, raw_certificate(authority));
        // Without the names of the CAs, a browser would offer its user unrelated certificates.
        int serves_http = options->accepts && strcmp(options->protocol, "http/1.1") == 0;
        if (added == 1 && serves_http && index < named_authorities_max) {
            added = openssl.SSL_CTX_add_client_CA(context, raw_certificate(authority));
        }
        leasehold_certificate_free(authority);
        if (added != 1) {
            leasehold_openssl_reason("a certificate cannot be used", reason, capacity);
            return 0;
        }
    }
    if (index > 0 && !is_malformed) return 1;
    snprintf(reason, capacity, is_malformed ? "it is damaged" : "it contains no certificate in PEM format");
    return 0;
}

// Adds the intermediate CAs of ca.crt to a certificate that came without a chain.
//
// OpenSSL would do that in each handshake, and send the root too. The other side has the root, and would
// decode it in vain.
static void complete_chain(SSL_CTX *context) {
    openssl.SSL_CTX_ctrl(context, control_build_chain, chain_flags, NULL);
    openssl.ERR_clear_error();
}

static int use_certificates(SSL_CTX *context, const leasehold_tls_options *options, char *reason, size_t capacity) {
    int32_t index = 0, is_malformed = 0;
    size_t offset = 0;
    for (; index <= chain_max; index += 1) {
        leasehold_certificate *next =
            leasehold_certificate_parse(options->certificates, options->certificates_count, &offset, &is_malformed);
        if (next == NULL) break;
        X509 *raw = raw_certificate(next);
        // The context counts its own references.
        long used = index == 0 ? openssl.SSL_CTX_use_certificate(context, raw)
                               : openssl.SSL_CTX_ctrl(context, control_chain_certificate, 1, raw);
        leasehold_certificate_free(next);
        if (used != 1) {
            leasehold_openssl_reason("a certificate cannot be used", reason, capacity);
            return 0;
        }
    }
    if (index == 1) complete_chain(context);
    if (index > 0 && index <= chain_max && !is_malformed) return 1;
    snprintf(
        reason, capacity,
        is_malformed     ? "it is damaged"
        : index == 0     ? "it contains no certificate in PEM format"
                         : "its chain has more than 4 certificates");
    return 0;
}

static int use_key(SSL_CTX *context, const leasehold_tls_options *options, char *reason, size_t capacity) {
    EVP_PKEY *key = leasehold_key_parse(options->key, options->key_count);
    if (key == NULL) {
        leasehold_openssl_reason("it contains no private key without a passphrase", reason, capacity);
        return 0;
    }
    int used = openssl.SSL_CTX_use_PrivateKey(context, key) == 1 && openssl.SSL_CTX_check_private_key(context) == 1;
    openssl.EVP_PKEY_free(key);
    if (!used) leasehold_openssl_reason("it does not belong to tls.crt", reason, capacity);
    return used;
}

static int configure(
    leasehold_tls_context *context, const leasehold_tls_options *options, int32_t *file, char *reason,
    size_t capacity) {
    SSL_CTX *raw = context->raw;
    // Everything else about the cryptography is decided by the configuration of the system.
    if (openssl.SSL_CTX_ctrl(raw, control_minimum_version, version_tls_1_3, NULL) != 1) {
        leasehold_openssl_reason("OpenSSL does not support TLS 1.3", reason, capacity);
        return 0;
    }
    context->allows_x25519 = leasehold_prefer_x25519(raw, options->accepts);
    openssl.SSL_CTX_set_options(raw, option_no_compressed_certificates);
    openssl.SSL_CTX_ctrl(raw, control_mode, mode, NULL);
    openssl.SSL_CTX_ctrl(raw, control_clear_mode, mode_auto_retry, NULL);
    openssl.SSL_CTX_ctrl(raw, control_certificate_list_limit, certificate_message_max, NULL);
    // No session is resumed: another node would not know its key, and the certificate would not be checked again.
    openssl.SSL_CTX_ctrl(raw, control_session_cache, 0, NULL);
    openssl.SSL_CTX_set_num_tickets(raw, 0);
    *file = leasehold_tls_file_authorities;
    if (!add_authorities(raw, options, reason, capacity)) return 0;
    if (options->certificates_count > 0 || options->key_count > 0) {
        *file = leasehold_tls_file_certificates;
        if (!use_certificates(raw, options, reason, capacity)) return 0;
        *file = leasehold_tls_file_key;
        if (!use_key(raw, options, reason, capacity)) return 0;
    }
    *file = 0;
    openssl.SSL_CTX_set_verify(raw, verify_peer, NULL);
    if (options->accepts) {
        openssl.SSL_CTX_set_cert_verify_callback(raw, verify_and_continue, NULL);
        openssl.SSL_CTX_set_client_hello_cb(raw, check_hello, context);
        openssl.SSL_CTX_set_alpn_select_cb(raw, select_protocol, context->protocol);
    } else if (openssl.SSL_CTX_set_alpn_protos(raw, context->protocol, 1U + context->protocol[0]) != 0) {
        leasehold_openssl_reason("the protocol cannot be set", reason, capacity);
        return 0;
    }
    return 1;
}

leasehold_tls_context *leasehold_tls_context_create(
    const leasehold_tls_options *options, int32_t *file, char *reason, size_t capacity) {
    *file = 0;
    openssl.ERR_clear_error();
    leasehold_tls_context *context = calloc(1, sizeof *context);
    size_t length = strlen(options->protocol);
    if (context == NULL || length == 0 || length >= sizeof context->protocol) {
        snprintf(reason, capacity, context == NULL ? "there is no memory" : "the name of the protocol has a wrong length");
        free(context);
        return NULL;
    }
    context->protocol[0] = (uint8_t)length;
    memcpy(context->protocol + 1, options->protocol, length);
    context->accepts = options->accepts;
    context->raw = openssl.SSL_CTX_new(openssl.TLS_method());
    if (context->raw == NULL) {
        leasehold_openssl_reason("OpenSSL cannot be used", reason, capacity);
    } else if (configure(context, options, file, reason, capacity)) {
        return context;
    }
    leasehold_tls_context_free(context);
    return NULL;
}

void leasehold_tls_context_free(leasehold_tls_context *context) {
    if (context->raw != NULL) openssl.SSL_CTX_free(context->raw);
    free(context);
}
