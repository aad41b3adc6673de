// The functions of OpenSSL that this target uses: result, name, parameters.
//
// The prototypes are those of OpenSSL 3. A test compares them with the headers where these are installed. It includes
// the headers first and defines LEASEHOLD_OPENSSL_HEADERS. Types that the headers define as macros are written in full.

#pragma once

#include <stddef.h>
#include <stdint.h>
#include <time.h>

#ifndef LEASEHOLD_OPENSSL_HEADERS
typedef struct ssl_method_st SSL_METHOD;
typedef struct ssl_ctx_st SSL_CTX;
typedef struct ssl_st SSL;
typedef struct bio_st BIO;
typedef struct bio_method_st BIO_METHOD;
typedef struct x509_st X509;
typedef struct x509_store_st X509_STORE;
typedef struct x509_store_ctx_st X509_STORE_CTX;
typedef struct X509_name_st X509_NAME;
typedef struct X509_name_entry_st X509_NAME_ENTRY;
typedef struct X509_extension_st X509_EXTENSION;
typedef struct X509_pubkey_st X509_PUBKEY;
typedef struct X509_req_st X509_REQ;
typedef struct X509_crl_st X509_CRL;
typedef struct v3_ext_ctx X509V3_CTX;
typedef struct GENERAL_NAME_st GENERAL_NAME;
typedef struct stack_st OPENSSL_STACK;
typedef struct asn1_string_st ASN1_STRING;
typedef struct asn1_string_st ASN1_INTEGER;
typedef struct asn1_string_st ASN1_TIME;
typedef struct evp_pkey_st EVP_PKEY;
typedef struct evp_pkey_ctx_st EVP_PKEY_CTX;
typedef struct evp_md_st EVP_MD;
typedef struct evp_cipher_st EVP_CIPHER;
typedef struct engine_st ENGINE;
typedef int pem_password_cb(char *buffer, int size, int is_written, void *context);
#endif

#define LEASEHOLD_OPENSSL_FUNCTIONS(F)                                                                                 \
    /* Contexts */                                                                                                     \
    F(const SSL_METHOD *, TLS_method, (void))                                                                          \
    F(SSL_CTX *, SSL_CTX_new, (const SSL_METHOD *))                                                                    \
    F(void, SSL_CTX_free, (SSL_CTX *))                                                                                 \
    F(long, SSL_CTX_ctrl, (SSL_CTX *, int, long, void *))                                                              \
    F(uint64_t, SSL_CTX_set_options, (SSL_CTX *, uint64_t))                                                            \
    F(int, SSL_CTX_set_num_tickets, (SSL_CTX *, size_t))                                                               \
    F(int, SSL_CTX_add_client_CA, (SSL_CTX *, X509 *))                                                                 \
    F(int, SSL_CTX_use_certificate, (SSL_CTX *, X509 *))                                                               \
    F(int, SSL_CTX_use_PrivateKey, (SSL_CTX *, EVP_PKEY *))                                                            \
    F(int, SSL_CTX_check_private_key, (const SSL_CTX *))                                                               \
    F(X509_STORE *, SSL_CTX_get_cert_store, (const SSL_CTX *))                                                         \
    F(int, X509_STORE_add_cert, (X509_STORE *, X509 *))                                                                \
    F(int, X509_STORE_set_flags, (X509_STORE *, unsigned long))                                                        \
    F(void, SSL_CTX_set_verify, (SSL_CTX *, int, int (*)(int, X509_STORE_CTX *)))                                      \
    F(void, SSL_CTX_set_cert_verify_callback, (SSL_CTX *, int (*)(X509_STORE_CTX *, void *), void *))                  \
    F(int, SSL_CTX_set_alpn_protos, (SSL_CTX *, const unsigned char *, unsigned))                                      \
    F(void, SSL_CTX_set_client_hello_cb, (SSL_CTX *, int (*)(SSL *, int *, void *), void *))                           \
    F(int, SSL_client_hello_get0_ext, (SSL *, unsigned, const unsigned char **, size_t *))                             \
    F(void, SSL_CTX_set_alpn_select_cb,                                                                                \
      (SSL_CTX *,                                                                                                      \
       int (*)(SSL *, const unsigned char **, unsigned char *, const unsigned char *, unsigned, void *), void *))      \
    /* Connections */                                                                                                  \
    F(SSL *, SSL_new, (SSL_CTX *))                                                                                     \
    F(void, SSL_free, (SSL *))                                                                                         \
    F(long, SSL_ctrl, (SSL *, int, long, void *))                                                                      \
    F(void, SSL_set_msg_callback, (SSL *, void (*)(int, int, int, const void *, size_t, SSL *, void *)))               \
    F(const char *, SSL_group_to_name, (SSL *, int))                                                                   \
    F(void, SSL_set_bio, (SSL *, BIO *, BIO *))                                                                        \
    F(void, SSL_set_accept_state, (SSL *))                                                                             \
    F(void, SSL_set_connect_state, (SSL *))                                                                            \
    F(int, SSL_do_handshake, (SSL *))                                                                                  \
    F(int, SSL_read, (SSL *, void *, int))                                                                             \
    F(int, SSL_write, (SSL *, const void *, int))                                                                      \
    F(int, SSL_pending, (const SSL *))                                                                                 \
    F(int, SSL_shutdown, (SSL *))                                                                                      \
    F(int, SSL_get_error, (const SSL *, int))                                                                          \
    F(X509 *, SSL_get1_peer_certificate, (const SSL *))                                                                \
    F(long, SSL_get_verify_result, (const SSL *))                                                                      \
    F(struct stack_st_X509 *, SSL_get0_verified_chain, (const SSL *))                                                  \
    F(void, SSL_get0_alpn_selected, (const SSL *, const unsigned char **, unsigned *))                                 \
    /* Errors, and transport in memory */                                                                              \
    F(int, OPENSSL_init_ssl, (uint64_t, const struct ossl_init_settings_st *))                                         \
    F(const char *, OpenSSL_version, (int))                                                                            \
    F(unsigned long, ERR_peek_error, (void))                                                                           \
    F(void, ERR_clear_error, (void))                                                                                   \
    F(const char *, ERR_reason_error_string, (unsigned long))                                                          \
    F(int, BIO_get_new_index, (void))                                                                                  \
    F(BIO_METHOD *, BIO_meth_new, (int, const char *))                                                                 \
    F(int, BIO_meth_set_write, (BIO_METHOD *, int (*)(BIO *, const char *, int)))                                      \
    F(int, BIO_meth_set_read, (BIO_METHOD *, int (*)(BIO *, char *, int)))                                             \
    F(int, BIO_meth_set_ctrl, (BIO_METHOD *, long (*)(BIO *, int, long, void *)))                                      \
    F(BIO *, BIO_new, (const BIO_METHOD *))                                                                            \
    F(int, BIO_free, (BIO *))                                                                                          \
    F(void, BIO_set_data, (BIO *, void *))                                                                             \
    F(void *, BIO_get_data, (BIO *))                                                                                   \
    F(void, BIO_set_init, (BIO *, int))                                                                                \
    F(void, BIO_set_flags, (BIO *, int))                                                                               \
    F(void, BIO_clear_flags, (BIO *, int))                                                                             \
    F(const BIO_METHOD *, BIO_s_mem, (void))                                                                           \
    F(BIO *, BIO_new_mem_buf, (const void *, int))                                                                     \
    F(long, BIO_ctrl, (BIO *, int, long, void *))                                                                      \
    F(int, BIO_read, (BIO *, void *, int))                                                                             \
    F(int, EVP_Digest, (const void *, size_t, unsigned char *, unsigned *, const EVP_MD *, ENGINE *))                  \
    /* Reading certificates */                                                                                         \
    F(int, X509_verify_cert, (X509_STORE_CTX *))                                                                       \
    F(int, X509_STORE_CTX_get_error, (const X509_STORE_CTX *))                                                         \
    F(void, X509_STORE_CTX_set_error, (X509_STORE_CTX *, int))                                                         \
    F(const char *, X509_verify_cert_error_string, (long))                                                             \
    F(void, X509_free, (X509 *))                                                                                       \
    F(X509_PUBKEY *, X509_get_X509_PUBKEY, (const X509 *))                                                             \
    F(int, i2d_X509_PUBKEY, (const X509_PUBKEY *, unsigned char **))                                                   \
    F(int, X509_up_ref, (X509 *))                                                                                      \
    F(void *, X509_get_ext_d2i, (const X509 *, int, int *, int *))                                                     \
    F(int, OPENSSL_sk_num, (const OPENSSL_STACK *))                                                                    \
    F(void *, OPENSSL_sk_value, (const OPENSSL_STACK *, int))                                                          \
    F(void *, GENERAL_NAME_get0_value, (const GENERAL_NAME *, int *))                                                  \
    F(void, GENERAL_NAMES_free, (struct stack_st_GENERAL_NAME *))                                                      \
    F(const unsigned char *, ASN1_STRING_get0_data, (const ASN1_STRING *))                                             \
    F(int, ASN1_STRING_length, (const ASN1_STRING *))                                                                  \
    F(int, ASN1_STRING_to_UTF8, (unsigned char **, const ASN1_STRING *))                                               \
    F(void, CRYPTO_free, (void *, const char *, int))                                                                  \
    F(X509_NAME *, X509_get_subject_name, (const X509 *))                                                              \
    F(X509_NAME *, X509_get_issuer_name, (const X509 *))                                                               \
    F(char *, X509_NAME_oneline, (const X509_NAME *, char *, int))                                                     \
    F(int, X509_NAME_get_index_by_NID, (const X509_NAME *, int, int))                                                  \
    F(X509_NAME_ENTRY *, X509_NAME_get_entry, (const X509_NAME *, int))                                                \
    F(ASN1_STRING *, X509_NAME_ENTRY_get_data, (const X509_NAME_ENTRY *))                                              \
    F(const ASN1_TIME *, X509_get0_notBefore, (const X509 *))                                                          \
    F(const ASN1_TIME *, X509_get0_notAfter, (const X509 *))                                                           \
    F(int, ASN1_TIME_to_tm, (const ASN1_TIME *, struct tm *))                                                          \
    F(int, X509_check_host, (X509 *, const char *, size_t, unsigned, char **))                                         \
    F(int, X509_check_ip_asc, (X509 *, const char *, unsigned))                                                        \
    F(X509 *, PEM_read_bio_X509, (BIO *, X509 **, pem_password_cb *, void *))                                          \
    F(EVP_PKEY *, PEM_read_bio_PrivateKey, (BIO *, EVP_PKEY **, pem_password_cb *, void *))                            \
    /* Making certificates */                                                                                          \
    F(EVP_PKEY_CTX *, EVP_PKEY_CTX_new_id, (int, ENGINE *))                                                            \
    F(int, EVP_PKEY_keygen_init, (EVP_PKEY_CTX *))                                                                     \
    F(int, EVP_PKEY_CTX_ctrl_str, (EVP_PKEY_CTX *, const char *, const char *))                                        \
    F(int, EVP_PKEY_keygen, (EVP_PKEY_CTX *, EVP_PKEY **))                                                             \
    F(void, EVP_PKEY_CTX_free, (EVP_PKEY_CTX *))                                                                       \
    F(void, EVP_PKEY_free, (EVP_PKEY *))                                                                               \
    F(const EVP_MD *, EVP_sha256, (void))                                                                              \
    F(X509 *, X509_new, (void))                                                                                        \
    F(int, X509_set_version, (X509 *, long))                                                                           \
    F(int, X509_set_pubkey, (X509 *, EVP_PKEY *))                                                                      \
    F(ASN1_INTEGER *, X509_get_serialNumber, (X509 *))                                                                 \
    F(int, ASN1_INTEGER_set_uint64, (ASN1_INTEGER *, uint64_t))                                                        \
    F(ASN1_TIME *, X509_getm_notBefore, (const X509 *))                                                                \
    F(ASN1_TIME *, X509_getm_notAfter, (const X509 *))                                                                 \
    F(ASN1_TIME *, X509_gmtime_adj, (ASN1_TIME *, long))                                                               \
    F(int, X509_NAME_add_entry_by_txt, (X509_NAME *, const char *, int, const unsigned char *, int, int, int))         \
    F(int, X509_set_issuer_name, (X509 *, const X509_NAME *))                                                          \
    F(void, X509V3_set_ctx, (X509V3_CTX *, X509 *, X509 *, X509_REQ *, X509_CRL *, int))                               \
    F(X509_EXTENSION *, X509V3_EXT_conf_nid, (struct lhash_st_CONF_VALUE *, X509V3_CTX *, int, const char *))          \
    F(int, X509_add_ext, (X509 *, X509_EXTENSION *, int))                                                              \
    F(void, X509_EXTENSION_free, (X509_EXTENSION *))                                                                   \
    F(int, X509_sign, (X509 *, EVP_PKEY *, const EVP_MD *))                                                            \
    F(int, X509_check_private_key, (const X509 *, const EVP_PKEY *))                                                   \
    F(int, PEM_write_bio_X509, (BIO *, const X509 *))                                                                  \
    F(int, PEM_write_bio_PKCS8PrivateKey,                                                                              \
      (BIO *, const EVP_PKEY *, const EVP_CIPHER *, const char *, int, pem_password_cb *, void *))
