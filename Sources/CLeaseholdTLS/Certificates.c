// Reads and creates certificates.

#include "Private.h"

#include <limits.h>
#include <stdio.h>
#include <string.h>

#define openssl leasehold_openssl

enum {
    nid_common_name = 13,
    nid_subject_key_identifier = 82,
    nid_key_usage = 83,
    nid_alternative_names = 85,
    nid_basic_constraints = 87,
    nid_authority_key_identifier = 90,
    nid_extended_key_usage = 126,
    key_type_elliptic_curve = 408,
    text_utf8 = 0x1000,
    version_3 = 2,
};

// MARK: Reading

// Never asks for a passphrase on the terminal.
static int no_passphrase(char *buffer, int size, int is_written, void *context) {
    (void)buffer;
    (void)size;
    (void)is_written;
    (void)context;
    return -1;
}

static BIO *reader_of(const void *text, size_t count) {
    return count > 0 && count <= INT_MAX ? openssl.BIO_new_mem_buf(text, (int)count) : NULL;
}

leasehold_certificate *leasehold_certificate_parse(
    const void *text, size_t count, size_t *offset, int32_t *is_malformed) {
    *is_malformed = 0;
    if (*offset >= count) return NULL;
    BIO *reader = reader_of((const char *)text + *offset, count - *offset);
    if (reader == NULL) return NULL;
    openssl.ERR_clear_error();
    X509 *found = openssl.PEM_read_bio_X509(reader, NULL, no_passphrase, NULL);
    if (found == NULL) {
        // The end of the text is reported as an error too.
        const char *reason = openssl.ERR_reason_error_string(openssl.ERR_peek_error());
        *is_malformed = reason == NULL || strcmp(reason, "no start line") != 0;
    }
    // BIO_CTRL_PENDING: the bytes that were not read.
    *offset = count - (size_t)openssl.BIO_ctrl(reader, 10, 0, NULL);
    openssl.ERR_clear_error();
    openssl.BIO_free(reader);
    return owned_certificate(found);
}

EVP_PKEY *leasehold_key_parse(const void *text, size_t count) {
    BIO *reader = reader_of(text, count);
    if (reader == NULL) return NULL;
    EVP_PKEY *key = openssl.PEM_read_bio_PrivateKey(reader, NULL, no_passphrase, NULL);
    openssl.BIO_free(reader);
    return key;
}

void leasehold_certificate_free(leasehold_certificate *certificate) {
    openssl.X509_free(raw_certificate(certificate));
}

static int32_t seconds(const ASN1_TIME *time, int64_t *result) {
    struct tm parts;
    if (time == NULL || openssl.ASN1_TIME_to_tm(time, &parts) != 1) return -1;
    *result = (int64_t)timegm(&parts);
    return 0;
}

int32_t leasehold_certificate_validity(const leasehold_certificate *certificate, int64_t *from, int64_t *until) {
    const X509 *raw = raw_certificate(certificate);
    if (seconds(openssl.X509_get0_notBefore(raw), from) < 0) return -1;
    return seconds(openssl.X509_get0_notAfter(raw), until);
}

static void write_name(const X509_NAME *name, char *buffer, size_t capacity) {
    buffer[0] = 0;
    if (name != NULL) openssl.X509_NAME_oneline(name, buffer, capacity > INT_MAX ? INT_MAX : (int)capacity);
}

void leasehold_certificate_subject(const leasehold_certificate *certificate, char *buffer, size_t capacity) {
    write_name(openssl.X509_get_subject_name(raw_certificate(certificate)), buffer, capacity);
}

void leasehold_certificate_issuer(const leasehold_certificate *certificate, char *buffer, size_t capacity) {
    write_name(openssl.X509_get_issuer_name(raw_certificate(certificate)), buffer, capacity);
}

int32_t leasehold_certificate_key_hash(const leasehold_certificate *certificate, uint8_t *hash) {
    // Not the point alone: on a curve with another generator, anybody knows its private key (CVE-2020-0601).
    unsigned char *bytes = NULL;
    int count = openssl.i2d_X509_PUBKEY(openssl.X509_get_X509_PUBKEY(raw_certificate(certificate)), &bytes);
    int32_t result = count > 0 ? leasehold_sha256(bytes, (size_t)count, hash) : -1;
    if (bytes != NULL) openssl.CRYPTO_free(bytes, __FILE__, __LINE__);
    return result;
}

static void visit_common_name(
    const X509 *certificate, void *context,
    void (*visit)(void *context, int32_t kind, const uint8_t *bytes, size_t count)) {
    const X509_NAME *subject = openssl.X509_get_subject_name(certificate);
    int index = openssl.X509_NAME_get_index_by_NID(subject, nid_common_name, -1);
    if (index < 0) return;
    unsigned char *text = NULL;
    int length = openssl.ASN1_STRING_to_UTF8(
        &text, openssl.X509_NAME_ENTRY_get_data(openssl.X509_NAME_get_entry(subject, index)));
    if (length >= 0) visit(context, leasehold_name_common, text, (size_t)length);
    if (text != NULL) openssl.CRYPTO_free(text, __FILE__, __LINE__);
}

void leasehold_certificate_names(
    const leasehold_certificate *certificate, void *context,
    void (*visit)(void *context, int32_t kind, const uint8_t *bytes, size_t count)) {
    const X509 *raw = raw_certificate(certificate);
    visit_common_name(raw, context, visit);
    struct stack_st_GENERAL_NAME *names = openssl.X509_get_ext_d2i(raw, nid_alternative_names, NULL, NULL);
    if (names != NULL) {
        const OPENSSL_STACK *stack = (const OPENSSL_STACK *)(const void *)names;
        for (int index = 0; index < openssl.OPENSSL_sk_num(stack); index += 1) {
            int kind = -1;
            const ASN1_STRING *value = openssl.GENERAL_NAME_get0_value(openssl.OPENSSL_sk_value(stack, index), &kind);
            if (kind != leasehold_name_host && kind != leasehold_name_uri && kind != leasehold_name_address) continue;
            int length = openssl.ASN1_STRING_length(value);
            if (length >= 0) visit(context, kind, openssl.ASN1_STRING_get0_data(value), (size_t)length);
        }
        openssl.GENERAL_NAMES_free(names);
    }
    openssl.ERR_clear_error();
}

int32_t leasehold_certificate_of_key(const void *text, size_t count, const void *key_text, size_t key_count) {
    EVP_PKEY *key = leasehold_key_parse(key_text, key_count);
    int32_t found = -1, is_malformed = 0;
    size_t offset = 0;
    for (int32_t index = 0; key != NULL && found < 0; index += 1) {
        leasehold_certificate *next = leasehold_certificate_parse(text, count, &offset, &is_malformed);
        if (next == NULL) break;
        if (openssl.X509_check_private_key(raw_certificate(next), key) == 1) found = index;
        leasehold_certificate_free(next);
    }
    if (key != NULL) openssl.EVP_PKEY_free(key);
    openssl.ERR_clear_error();
    return found;
}

// MARK: Creating

static int add_extension(X509 *certificate, X509 *issuer, int identifier, const char *value) {
    if (value == NULL) return 1;
    // The structure is allocated by the caller, and its size differs between versions: 56 to 64 bytes.
    union {
        uint64_t alignment;
        uint8_t bytes[256];
    } memory;
    memset(&memory, 0, sizeof memory);
    X509V3_CTX *context = (X509V3_CTX *)(void *)&memory;
    openssl.X509V3_set_ctx(context, issuer, certificate, NULL, NULL, 0);
    X509_EXTENSION *extension = openssl.X509V3_EXT_conf_nid(NULL, context, identifier, value);
    if (extension == NULL) return 0;
    int added = openssl.X509_add_ext(certificate, extension, -1);
    openssl.X509_EXTENSION_free(extension);
    return added == 1;
}

static EVP_PKEY *create_key(void) {
    EVP_PKEY_CTX *context = openssl.EVP_PKEY_CTX_new_id(key_type_elliptic_curve, NULL);
    if (context == NULL) return NULL;
    EVP_PKEY *key = NULL;
    int created = openssl.EVP_PKEY_keygen_init(context) == 1 &&
                  openssl.EVP_PKEY_CTX_ctrl_str(context, "ec_paramgen_curve", "P-256") == 1 &&
                  openssl.EVP_PKEY_keygen(context, &key) == 1;
    openssl.EVP_PKEY_CTX_free(context);
    return created ? key : NULL;
}

static int fill(
    X509 *certificate, EVP_PKEY *key, const leasehold_certificate_request *request, X509 *issuer, EVP_PKEY *issuer_key) {
    X509_NAME *subject = openssl.X509_get_subject_name(certificate);
    const unsigned char *name = (const unsigned char *)request->common_name;
    return openssl.X509_set_version(certificate, version_3) == 1 &&
           openssl.ASN1_INTEGER_set_uint64(openssl.X509_get_serialNumber(certificate), request->serial) == 1 &&
           openssl.X509_gmtime_adj(openssl.X509_getm_notBefore(certificate), (long)request->valid_from) != NULL &&
           openssl.X509_gmtime_adj(openssl.X509_getm_notAfter(certificate), (long)request->valid_until) != NULL &&
           openssl.X509_set_pubkey(certificate, key) == 1 &&
           openssl.X509_NAME_add_entry_by_txt(subject, "CN", text_utf8, name, -1, -1, 0) == 1 &&
           openssl.X509_set_issuer_name(certificate, openssl.X509_get_subject_name(issuer)) == 1 &&
           add_extension(certificate, issuer, nid_basic_constraints, request->basic_constraints) &&
           add_extension(certificate, issuer, nid_key_usage, request->key_usage) &&
           add_extension(certificate, issuer, nid_extended_key_usage, request->extended_key_usage) &&
           add_extension(certificate, issuer, nid_alternative_names, request->alternative_names) &&
           add_extension(certificate, issuer, nid_subject_key_identifier, "hash") &&
           add_extension(certificate, issuer, nid_authority_key_identifier, issuer == certificate ? NULL : "keyid:always") &&
           openssl.X509_sign(certificate, issuer_key, openssl.EVP_sha256()) > 0;
}

// Moves the text of a memory BIO to a buffer, and frees the BIO.
static int take_text(BIO *writer, int is_written, char *text, size_t *count) {
    int length = is_written ? openssl.BIO_read(writer, text, *count > INT_MAX ? INT_MAX : (int)*count) : -1;
    openssl.BIO_free(writer);
    if (length <= 0 || (size_t)length >= *count) return 0;
    *count = (size_t)length;
    return 1;
}

static int write_texts(
    const X509 *certificate, const EVP_PKEY *key, char *certificate_text, size_t *certificate_count, char *key_text,
    size_t *key_count) {
    BIO *writer = openssl.BIO_new(openssl.BIO_s_mem());
    if (writer == NULL) return 0;
    int is_written = openssl.PEM_write_bio_X509(writer, certificate) == 1;
    if (!take_text(writer, is_written, certificate_text, certificate_count)) return 0;
    writer = openssl.BIO_new(openssl.BIO_s_mem());
    if (writer == NULL) return 0;
    is_written = openssl.PEM_write_bio_PKCS8PrivateKey(writer, key, NULL, NULL, 0, NULL, NULL) == 1;
    return take_text(writer, is_written, key_text, key_count);
}

int32_t leasehold_certificate_create(
    const leasehold_certificate_request *request, char *certificate_text, size_t *certificate_count, char *key_text,
    size_t *key_count, char *reason, size_t capacity) {
    openssl.ERR_clear_error();
    X509 *issuer = NULL;
    EVP_PKEY *issuer_key = NULL;
    if (request->issuer != NULL) {
        int32_t is_malformed = 0;
        int32_t index = leasehold_certificate_of_key(
            request->issuer, request->issuer_count, request->issuer_key, request->issuer_key_count);
        size_t offset = 0;
        for (; index >= 0; index -= 1) {
            if (issuer != NULL) openssl.X509_free(issuer);
            issuer = raw_certificate(
                leasehold_certificate_parse(request->issuer, request->issuer_count, &offset, &is_malformed));
        }
        issuer_key = leasehold_key_parse(request->issuer_key, request->issuer_key_count);
    }
    int has_issuer = issuer != NULL && issuer_key != NULL;
    X509 *certificate = openssl.X509_new();
    EVP_PKEY *key = create_key();
    int created = 0;
    if (request->issuer != NULL && !has_issuer) {
        leasehold_openssl_reason("the key does not belong to a certificate of the CA", reason, capacity);
    } else if (
        certificate != NULL && key != NULL &&
        fill(certificate, key, request, has_issuer ? issuer : certificate, has_issuer ? issuer_key : key) &&
        write_texts(certificate, key, certificate_text, certificate_count, key_text, key_count)) {
        created = 1;
    } else {
        leasehold_openssl_reason("the certificate cannot be created", reason, capacity);
    }
    if (certificate != NULL) openssl.X509_free(certificate);
    if (key != NULL) openssl.EVP_PKEY_free(key);
    if (issuer != NULL) openssl.X509_free(issuer);
    if (issuer_key != NULL) openssl.EVP_PKEY_free(issuer_key);
    return created ? 0 : -1;
}
