// Declarations shared by the files of this target.

#pragma once

#ifndef _GNU_SOURCE
#define _GNU_SOURCE
#endif

#include "CLeaseholdTLS.h"

// Types without a declaration of their own in Functions.h.
struct stack_st_X509;
struct stack_st_GENERAL_NAME;
struct lhash_st_CONF_VALUE;
struct ossl_init_settings_st;

#include "Functions.h"

#define LEASEHOLD_OPENSSL_MEMBER(result, name, parameters) result(*name) parameters;

typedef struct {
    LEASEHOLD_OPENSSL_FUNCTIONS(LEASEHOLD_OPENSSL_MEMBER)
} leasehold_openssl_functions;

// The functions of the loaded library. Constant once `leasehold_tls_load` has succeeded.
extern leasehold_openssl_functions leasehold_openssl;

// How sessions transfer bytes: from and to their own memory. Set together with the functions.
extern BIO_METHOD *leasehold_session_transport;
BIO_METHOD *leasehold_session_transport_create(void);

// Writes what has failed, and OpenSSL's reason for it.
void leasehold_openssl_reason(const char *failure, char *reason, size_t capacity);

// Returns whether the system's policy allows X25519. If so, a dialing context offers it instead of a slower group.
int leasehold_prefer_x25519(SSL_CTX *context, int accepts);
// Handles a hello. Asks for X25519 if the client supports it and has sent only slower keys. Returns 0 if the hello has
// a key of a finite-field group, which takes up to 120 ms to answer.
int leasehold_choose_group(SSL *session, int allows_x25519);

// Reads a private key. Fails if it has a passphrase.
EVP_PKEY *leasehold_key_parse(const void *text, size_t count);

static inline X509 *raw_certificate(const leasehold_certificate *certificate) { return (X509 *)(void *)certificate; }
static inline leasehold_certificate *owned_certificate(X509 *certificate) {
    return (leasehold_certificate *)(void *)certificate;
}
