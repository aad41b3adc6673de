// Sessions: one end of a connection, which encrypts and decrypts in memory.

#include "Private.h"

#include <limits.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#define openssl leasehold_openssl

SSL_CTX *leasehold_tls_context_raw(const leasehold_tls_context *context);
int leasehold_tls_context_accepts(const leasehold_tls_context *context);

enum {
    error_wants_read = 2,
    error_closed = 6,
    flags_of_retry = 15,
    flags_retry_read = 1 | 8,
    control_flush = 11,
    first_alert = 1000,
    last_alert = 1255,
    transport_type = 0x0400,
    control_message_argument = 16,
    content_handshake = 22,
    message_header_bytes = 4,
    // Control messages, such as key updates, for each MiB of received data. Each costs ten microseconds.
    control_messages_max = 32,
    control_messages_period = 1 << 20,
};

// Encrypted bytes. The memory is freed whenever the buffer is empty, since there may be thousands of idle connections.
typedef struct {
    uint8_t *bytes;
    size_t start, end, capacity;
} buffer;

struct leasehold_tls_session {
    SSL *raw;
    buffer input, output;
    // The first error of a call that has failed.
    unsigned long error;
    int is_established, is_closed;
    int control_messages;
    // The plaintext that was received since the control messages were last forgotten, in bytes.
    size_t received;
    leasehold_tls_message_check check;
    // The result of the check that has refused a message, or zero.
    int32_t refusal;
};

static size_t count_of(const buffer *buffer) { return buffer->end - buffer->start; }

static uint8_t *reserve(buffer *buffer, size_t count) {
    if (buffer->capacity - buffer->end >= count) return buffer->bytes + buffer->end;
    size_t used = count_of(buffer);
    size_t capacity = buffer->capacity < 512 ? 512 : buffer->capacity;
    while (capacity - used < count) {
        if (capacity > SIZE_MAX / 2) return NULL;
        capacity *= 2;
    }
    uint8_t *bytes = malloc(capacity);
    if (bytes == NULL) return NULL;
    if (used > 0) memcpy(bytes, buffer->bytes + buffer->start, used);
    free(buffer->bytes);
    buffer->bytes = bytes;
    buffer->start = 0;
    buffer->end = used;
    buffer->capacity = capacity;
    return bytes + used;
}

static void consume(buffer *buffer, size_t count) {
    buffer->start += count;
    if (buffer->start < buffer->end) return;
    free(buffer->bytes);
    memset(buffer, 0, sizeof *buffer);
}

// MARK: OpenSSL's view of the two buffers

static int read_input(BIO *transport, char *bytes, int capacity) {
    leasehold_tls_session *session = openssl.BIO_get_data(transport);
    openssl.BIO_clear_flags(transport, flags_of_retry);
    size_t count = count_of(&session->input);
    if (count == 0 || capacity <= 0) {
        openssl.BIO_set_flags(transport, flags_retry_read);
        return -1;
    }
    if (count > (size_t)capacity) count = (size_t)capacity;
    memcpy(bytes, session->input.bytes + session->input.start, count);
    consume(&session->input, count);
    return (int)count;
}

static int write_output(BIO *transport, const char *bytes, int count) {
    leasehold_tls_session *session = openssl.BIO_get_data(transport);
    openssl.BIO_clear_flags(transport, flags_of_retry);
    if (count <= 0) return 0;
    uint8_t *destination = reserve(&session->output, (size_t)count);
    if (destination == NULL) return -1;
    memcpy(destination, bytes, (size_t)count);
    session->output.end += (size_t)count;
    return count;
}

static long control(BIO *transport, int command, long number, void *pointer) {
    (void)transport;
    (void)number;
    (void)pointer;
    return command == control_flush;
}

BIO_METHOD *leasehold_session_transport_create(void) {
    int index = openssl.BIO_get_new_index();
    if (index < 0) return NULL;
    BIO_METHOD *method = openssl.BIO_meth_new(index | transport_type, "leasehold connection");
    if (method == NULL) return NULL;
    openssl.BIO_meth_set_read(method, read_input);
    openssl.BIO_meth_set_write(method, write_output);
    openssl.BIO_meth_set_ctrl(method, control);
    return method;
}

// MARK: Sessions

// OpenSSL calls this with a complete message in its own buffer, before it decodes it. The function cannot return an
// error. So it overwrites a refused message with lengths that exceed it, and OpenSSL ends the handshake with an alert.
static void check_message(
    int is_sent, int version, int content, const void *bytes, size_t count, SSL *raw, void *argument) {
    (void)version;
    (void)raw;
    leasehold_tls_session *session = argument;
    if (is_sent || content != content_handshake || count < message_header_bytes) return;
    if (session->is_established) session->control_messages += 1;
    if (session->refusal == 0) session->refusal = session->check(bytes, count);
    if (session->refusal == 0) return;
    memset((uint8_t *)(uintptr_t)bytes + message_header_bytes, 0xFF, count - message_header_bytes);
}

leasehold_tls_session *leasehold_tls_session_create(
    const leasehold_tls_context *context, leasehold_tls_message_check check) {
    leasehold_tls_session *session = calloc(1, sizeof *session);
    if (session == NULL) return NULL;
    session->raw = openssl.SSL_new(leasehold_tls_context_raw(context));
    BIO *transport = session->raw != NULL ? openssl.BIO_new(leasehold_session_transport) : NULL;
    if (transport == NULL) {
        leasehold_tls_session_free(session);
        return NULL;
    }
    openssl.BIO_set_data(transport, session);
    openssl.BIO_set_init(transport, 1);
    openssl.SSL_set_bio(session->raw, transport, transport);
    session->check = check;
    openssl.SSL_set_msg_callback(session->raw, check_message);
    openssl.SSL_ctrl(session->raw, control_message_argument, 0, session);
    if (leasehold_tls_context_accepts(context)) {
        openssl.SSL_set_accept_state(session->raw);
    } else {
        openssl.SSL_set_connect_state(session->raw);
    }
    return session;
}

void leasehold_tls_session_free(leasehold_tls_session *session) {
    if (session->raw != NULL) openssl.SSL_free(session->raw);
    free(session->input.bytes);
    free(session->output.bytes);
    free(session);
}

void *leasehold_tls_input_reserve(leasehold_tls_session *session, size_t count) {
    return reserve(&session->input, count);
}

void leasehold_tls_input_commit(leasehold_tls_session *session, size_t count) {
    session->input.end += count;
    consume(&session->input, 0);
}

size_t leasehold_tls_input_count(const leasehold_tls_session *session) {
    int pending = openssl.SSL_pending(session->raw);
    return count_of(&session->input) + (pending > 0 ? (size_t)pending : 0);
}

const void *leasehold_tls_output(const leasehold_tls_session *session, size_t *count) {
    *count = count_of(&session->output);
    return *count > 0 ? session->output.bytes + session->output.start : NULL;
}

size_t leasehold_tls_allocated(const leasehold_tls_session *session) {
    return session->input.capacity + session->output.capacity;
}

void leasehold_tls_output_consume(leasehold_tls_session *session, size_t count) { consume(&session->output, count); }

// Interprets the result of a call that has not succeeded. OpenSSL's queue of errors must have been empty before.
static int32_t interpret(leasehold_tls_session *session, int result) {
    switch (openssl.SSL_get_error(session->raw, result)) {
    case error_wants_read: return leasehold_tls_blocked;
    case error_closed: session->is_closed = 1; return leasehold_tls_closed;
    default:
        session->error = openssl.ERR_peek_error();
        session->is_closed = 1;
        openssl.ERR_clear_error();
        return leasehold_tls_failed;
    }
}

int32_t leasehold_tls_handshake(leasehold_tls_session *session) {
    openssl.ERR_clear_error();
    int result = openssl.SSL_do_handshake(session->raw);
    if (result == 1) session->is_established = 1;
    int32_t outcome = result == 1 ? 1 : interpret(session, result);
    return session->refusal != 0 ? leasehold_tls_failed : outcome;
}

int32_t leasehold_tls_refusal(const leasehold_tls_session *session) { return session->refusal; }

long leasehold_tls_read(leasehold_tls_session *session, void *bytes, size_t count) {
    if (session->is_closed) return session->error != 0 ? leasehold_tls_failed : leasehold_tls_closed;
    while (session->control_messages <= control_messages_max) {
        openssl.ERR_clear_error();
        int result = openssl.SSL_read(session->raw, bytes, count > INT_MAX ? INT_MAX : (int)count);
        if (result > 0) {
            session->received += (size_t)result;
            if (session->received >= control_messages_period) session->received = session->control_messages = 0;
            return result;
        }
        int32_t outcome = interpret(session, result);
        if (outcome != leasehold_tls_blocked || count_of(&session->input) == 0) return outcome;
        // OpenSSL has handled a control message. Data may follow it.
    }
    session->is_closed = 1;
    return leasehold_tls_failed;
}

long leasehold_tls_write(leasehold_tls_session *session, const void *bytes, size_t count) {
    size_t done = 0;
    while (done < count) {
        size_t rest = count - done;
        openssl.ERR_clear_error();
        int result =
            openssl.SSL_write(session->raw, (const uint8_t *)bytes + done, rest > INT_MAX ? INT_MAX : (int)rest);
        if (result <= 0) return interpret(session, result);
        done += (size_t)result;
    }
    return (long)done;
}

void leasehold_tls_close(leasehold_tls_session *session) {
    // After an error, OpenSSL must not be asked to continue.
    if (session->error != 0) return;
    openssl.ERR_clear_error();
    openssl.SSL_shutdown(session->raw);
    openssl.ERR_clear_error();
}

int32_t leasehold_tls_failure(const leasehold_tls_session *session, int32_t *alert, char *reason, size_t capacity) {
    // The lower 12 bits are part of the reason in every version.
    int code = (int)(session->error & 0xFFF);
    *alert = code >= first_alert && code <= last_alert ? code - first_alert : -1;
    const char *text = openssl.ERR_reason_error_string(session->error);
    if (session->control_messages > control_messages_max) text = "too many control messages";
    snprintf(reason, capacity, "%s", text != NULL ? text : "the connection broke off");
    if (*alert >= 0) return 0;
    long verification = openssl.SSL_get_verify_result(session->raw);
    if (verification == 0) return 0;
    snprintf(reason, capacity, "%s", openssl.X509_verify_cert_error_string(verification));
    return 1;
}

// MARK: The other side

static leasehold_certificate *chain_certificate(const leasehold_tls_session *session, int32_t index, long result) {
    const OPENSSL_STACK *chain = (const OPENSSL_STACK *)(const void *)openssl.SSL_get0_verified_chain(session->raw);
    if (chain == NULL || openssl.SSL_get_verify_result(session->raw) != result) return NULL;
    if (index < 0 || index >= openssl.OPENSSL_sk_num(chain)) return NULL;
    X509 *found = openssl.OPENSSL_sk_value(chain, index);
    return found != NULL && openssl.X509_up_ref(found) == 1 ? owned_certificate(found) : NULL;
}

leasehold_certificate *leasehold_tls_verified_certificate(const leasehold_tls_session *session, int32_t index) {
    return chain_certificate(session, index, 0);
}

leasehold_certificate *leasehold_tls_expired_certificate(const leasehold_tls_session *session, int32_t index) {
    // X509_V_ERR_CERT_HAS_EXPIRED. OpenSSL checks the time of a certificate after its issuer and its signature.
    return chain_certificate(session, index, 10);
}

leasehold_certificate *leasehold_tls_shown_certificate(const leasehold_tls_session *session) {
    return owned_certificate(openssl.SSL_get1_peer_certificate(session->raw));
}

long leasehold_tls_verification(const leasehold_tls_session *session, char *description, size_t capacity) {
    long result = openssl.SSL_get_verify_result(session->raw);
    snprintf(description, capacity, "%s", result != 0 ? openssl.X509_verify_cert_error_string(result) : "");
    return result;
}

int32_t leasehold_tls_has_protocol(const leasehold_tls_session *session) {
    const unsigned char *name = NULL;
    unsigned length = 0;
    openssl.SSL_get0_alpn_selected(session->raw, &name, &length);
    // The accepting side selects nothing but the protocol of its context.
    return length > 0;
}

int32_t leasehold_tls_is_host(const leasehold_tls_session *session, const char *host) {
    X509 *certificate = openssl.SSL_get1_peer_certificate(session->raw);
    if (certificate == NULL) return 0;
    // Only 1 means yes. Errors are negative.
    int matches = openssl.X509_check_host(certificate, host, strlen(host), 0, NULL) == 1 ||
                  openssl.X509_check_ip_asc(certificate, host, 0) == 1;
    openssl.X509_free(certificate);
    openssl.ERR_clear_error();
    return matches;
}
