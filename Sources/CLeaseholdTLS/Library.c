// Finds the functions of OpenSSL at run time.

#include "Private.h"

#include <dlfcn.h>
#include <pthread.h>
#include <stdio.h>
#include <string.h>

leasehold_openssl_functions leasehold_openssl;
BIO_METHOD *leasehold_session_transport;

static pthread_mutex_t lock = PTHREAD_MUTEX_INITIALIZER;
static int is_loaded;

enum { load_crypto_texts = 0x2, no_exit_function = 0x80000, load_ssl_texts = 0x200000 };

#ifdef __APPLE__
// Opening the unversioned library of the system would end the process.
static const char *const names[] = {"libssl.3.dylib", "libssl.4.dylib"};
static const char *const directories[] = {"/opt/homebrew/opt/openssl@3/lib", "/usr/local/opt/openssl@3/lib"};
#else
static const char *const names[] = {"libssl.so.3", "libssl.so.4"};
#endif

// Keeps the reason of the first attempt, which names the library that most systems have.
static void *open_in(const char *directory, char *reason, size_t capacity) {
    for (size_t index = 0; index < sizeof names / sizeof names[0]; index += 1) {
        char path[1024];
        int length = directory == NULL ? snprintf(path, sizeof path, "%s", names[index])
                                       : snprintf(path, sizeof path, "%s/%s", directory, names[index]);
        if (length < 0 || (size_t)length >= sizeof path) continue;
        void *library = dlopen(path, RTLD_NOW | RTLD_LOCAL);
        if (library != NULL) return library;
        const char *error = dlerror();
        if (reason[0] == 0 && error != NULL) snprintf(reason, capacity, "%s", error);
    }
    return NULL;
}

static void *open_library(const char *directory, char *reason, size_t capacity) {
    reason[0] = 0;
    if (directory != NULL) return open_in(directory, reason, capacity);
#ifdef __APPLE__
    for (size_t index = 0; index < sizeof directories / sizeof directories[0]; index += 1) {
        void *library = open_in(directories[index], reason, capacity);
        if (library != NULL) return library;
    }
    return NULL;
#else
    return open_in(NULL, reason, capacity);
#endif
}

// Also finds the functions of libcrypto, on which libssl depends. Returns the name of a missing function, or NULL.
static const char *find_functions(void *library, leasehold_openssl_functions *found) {
    void *symbol;
#define FIND(result, name, parameters)                                                                                 \
    symbol = dlsym(library, #name);                                                                                    \
    if (symbol == NULL) return #name;                                                                                  \
    memcpy(&found->name, &symbol, sizeof symbol);
    LEASEHOLD_OPENSSL_FUNCTIONS(FIND)
#undef FIND
    return NULL;
}

static int32_t load(const char *directory, char *reason, size_t capacity) {
    // The library is never closed, because it has registered functions that run when the process exits.
    void *library = open_library(directory, reason, capacity);
    if (library == NULL) return -1;
    leasehold_openssl_functions found;
    const char *missing = find_functions(library, &found);
    if (missing != NULL) {
        snprintf(reason, capacity, "the installed OpenSSL has no function %s", missing);
        return -1;
    }
    // Error texts are needed. Functions at the exit of the process are not: other threads may still use the library then.
    found.OPENSSL_init_ssl(load_ssl_texts | load_crypto_texts | no_exit_function, NULL);
    leasehold_openssl = found;
    leasehold_session_transport = leasehold_session_transport_create();
    if (leasehold_session_transport == NULL) {
        leasehold_openssl_reason("OpenSSL cannot be initialized", reason, capacity);
        return -1;
    }
    is_loaded = 1;
    return 0;
}

int32_t leasehold_tls_load(const char *directory, char *reason, size_t capacity) {
    pthread_mutex_lock(&lock);
    int32_t result = is_loaded ? 0 : load(directory, reason, capacity);
    pthread_mutex_unlock(&lock);
    return result;
}

const char *leasehold_tls_version(void) { return leasehold_openssl.OpenSSL_version(0); }

int32_t leasehold_sha256(const void *bytes, size_t count, uint8_t *hash) {
    // An empty span may have no address.
    if (bytes == NULL) bytes = hash;
    return leasehold_openssl.EVP_Digest(bytes, count, hash, NULL, leasehold_openssl.EVP_sha256(), NULL) == 1 ? 0 : -1;
}

void leasehold_openssl_reason(const char *failure, char *reason, size_t capacity) {
    const char *cause = leasehold_openssl.ERR_reason_error_string(leasehold_openssl.ERR_peek_error());
    snprintf(reason, capacity, cause != NULL ? "%s: %s" : "%s", failure, cause);
    leasehold_openssl.ERR_clear_error();
}
