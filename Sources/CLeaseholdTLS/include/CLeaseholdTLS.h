// TLS 1.3 and certificates, through the system's OpenSSL.
//
// OpenSSL is loaded at run time. Building Leasehold, or running it without TLS, needs neither its headers nor its
// library. All cryptography is done by OpenSSL. Functions that can fail write a null-terminated reason.

#pragma once

#include <stddef.h>
#include <stdint.h>

enum { leasehold_tls_reason_max = 256 };

// Loads OpenSSL, from a directory or, if NULL, as the system finds it. Returns 0, or -1 with a reason. Any thread can
// call this again. A library that was loaded stays loaded.
int32_t leasehold_tls_load(const char *directory, char *reason, size_t capacity);
// Returns the name and version of the loaded library.
const char *leasehold_tls_version(void);

// Writes the 32 bytes of the SHA-256 hash. Needs a loaded library. Returns 0, or -1 if OpenSSL refuses.
int32_t leasehold_sha256(const void *bytes, size_t count, uint8_t *hash);

// Certificates. All need a loaded library.
typedef struct leasehold_certificate leasehold_certificate;

enum {
    leasehold_name_common = 0,
    leasehold_name_host = 2,
    leasehold_name_uri = 6,
    leasehold_name_address = 7,
};

// Parses the first certificate from *offset on in the text of a PEM file, and moves *offset behind it. Returns NULL if
// there is none. Sets *is_malformed if the text is damaged.
leasehold_certificate *leasehold_certificate_parse(
    const void *text, size_t count, size_t *offset, int32_t *is_malformed);
void leasehold_certificate_free(leasehold_certificate *certificate);
// The period of validity, in seconds since 1970. Returns -1 if the certificate has an invalid time.
int32_t leasehold_certificate_validity(const leasehold_certificate *certificate, int64_t *from, int64_t *until);
// Writes the subject or the issuer for people, with escaped control characters.
void leasehold_certificate_subject(const leasehold_certificate *certificate, char *buffer, size_t capacity);
void leasehold_certificate_issuer(const leasehold_certificate *certificate, char *buffer, size_t capacity);
// Writes the SHA-256 hash of the public key, with its algorithm and parameters. Returns 0, or -1.
int32_t leasehold_certificate_key_hash(const leasehold_certificate *certificate, uint8_t *hash);
// Visits the common name and the alternative names. The bytes are not null-terminated and may contain anything.
void leasehold_certificate_names(
    const leasehold_certificate *certificate, void *context,
    void (*visit)(void *context, int32_t kind, const uint8_t *bytes, size_t count));

// Returns the index of the first certificate in a PEM text to which a private key belongs, or -1.
int32_t leasehold_certificate_of_key(const void *text, size_t count, const void *key, size_t key_count);

typedef struct {
    const char *common_name;
    // Extensions in the notation of OpenSSL's configuration. NULL: the certificate does not have it.
    const char *basic_constraints, *key_usage, *extended_key_usage, *alternative_names;
    uint64_t serial;
    // Seconds from now.
    int64_t valid_from, valid_until;
    // PEM texts with the key of the issuer, and with its certificate among others. NULL: self-signed.
    const void *issuer, *issuer_key;
    size_t issuer_count, issuer_key_count;
} leasehold_certificate_request;

// Creates a P-256 key and a certificate for it, and writes both as PEM text. On return, the counts are the lengths of the
// texts. Returns 0, or -1 with a reason.
int32_t leasehold_certificate_create(
    const leasehold_certificate_request *request, char *certificate, size_t *certificate_count, char *key,
    size_t *key_count, char *reason, size_t capacity);

// A context has the certificates and rules of many connections. Any thread can create sessions from it.
typedef struct leasehold_tls_context leasehold_tls_context;

typedef struct {
    // The texts of PEM files. Without certificates, only an accepting context is useful.
    const void *authorities, *certificates, *key;
    size_t authorities_count, certificates_count, key_count;
    // Whether the sessions accept connections. Otherwise they open them.
    int32_t accepts;
    // The name of the protocol (ALPN), with at most 31 bytes.
    const char *protocol;
} leasehold_tls_options;

enum { leasehold_tls_file_authorities = 1, leasehold_tls_file_certificates = 2, leasehold_tls_file_key = 3 };

// Returns NULL with a reason if a text is unusable, and sets *file to the one. Zero means that none of them is the cause.
leasehold_tls_context *leasehold_tls_context_create(
    const leasehold_tls_options *options, int32_t *file, char *reason, size_t capacity);
void leasehold_tls_context_free(leasehold_tls_context *context);

// One end of a connection. It encrypts and decrypts in memory. The caller moves the encrypted bytes. The context must
// outlive the session.
typedef struct leasehold_tls_session leasehold_tls_session;

enum {
    leasehold_tls_blocked = 0,
    leasehold_tls_closed = -1,
    leasehold_tls_failed = -2,
};

// Sees each handshake message of the other side, with its header, before OpenSSL decodes it. A result other than zero
// ends the handshake.
typedef int32_t (*leasehold_tls_message_check)(const void *message, size_t count);

leasehold_tls_session *leasehold_tls_session_create(
    const leasehold_tls_context *context, leasehold_tls_message_check check);
void leasehold_tls_session_free(leasehold_tls_session *session);

// Encrypted bytes from the other side: write at most `count` bytes to the returned memory, then commit them. Returns NULL
// if there is no memory.
void *leasehold_tls_input_reserve(leasehold_tls_session *session, size_t count);
void leasehold_tls_input_commit(leasehold_tls_session *session, size_t count);
// How many plaintext bytes may be available without further input, at most. Zero: none are.
size_t leasehold_tls_input_count(const leasehold_tls_session *session);
// Encrypted bytes for the other side. Valid until the next call with this session.
const void *leasehold_tls_output(const leasehold_tls_session *session, size_t *count);
void leasehold_tls_output_consume(leasehold_tls_session *session, size_t count);
// The memory for encrypted bytes in both directions.
size_t leasehold_tls_allocated(const leasehold_tls_session *session);

// Continues the handshake. Returns 1 when it is complete, else one of the values above.
int32_t leasehold_tls_handshake(leasehold_tls_session *session);
// The result of the check that has refused a message, or zero.
int32_t leasehold_tls_refusal(const leasehold_tls_session *session);
// Returns the number of bytes, or one of the values above.
long leasehold_tls_read(leasehold_tls_session *session, void *buffer, size_t count);
// Encrypts all of the bytes. Returns their number, or one of the values above.
long leasehold_tls_write(leasehold_tls_session *session, const void *bytes, size_t count);
// Tells the other side that nothing follows.
void leasehold_tls_close(leasehold_tls_session *session);

// Why a call with this session has failed. Writes the reason. Sets *alert to the number of the alert that the other side
// has sent, or to -1. Returns whether the certificate of the other side is the reason.
int32_t leasehold_tls_failure(const leasehold_tls_session *session, int32_t *alert, char *reason, size_t capacity);

// The other side, after the handshake.

// Returns a certificate of the verified chain, beginning with that of the other side. NULL if there is none.
leasehold_certificate *leasehold_tls_verified_certificate(const leasehold_tls_session *session, int32_t index);
/// The same for a chain in which a certificate has expired. It proves nothing.
leasehold_certificate *leasehold_tls_expired_certificate(const leasehold_tls_session *session, int32_t index);
// Returns the certificate that the other side has shown, even if it is not valid. NULL if it has shown none.
leasehold_certificate *leasehold_tls_shown_certificate(const leasehold_tls_session *session);
// Returns 0 if the shown certificate is valid, else an error number, whose description is written.
long leasehold_tls_verification(const leasehold_tls_session *session, char *description, size_t capacity);
// Whether both sides have agreed on the protocol of the context.
int32_t leasehold_tls_has_protocol(const leasehold_tls_session *session);
// Whether the shown certificate is for this host name or IP address.
int32_t leasehold_tls_is_host(const leasehold_tls_session *session, const char *host);
