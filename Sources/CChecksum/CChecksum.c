// CRC-32C by the processor's instruction: SSE 4.2 on x86-64, the CRC extension on ARMv8. Both take eight bytes at a time.

#include "CChecksum.h"

#include <string.h>

#if defined(__x86_64__)

#define TARGET __attribute__((target("sse4.2")))
#define ADD_WORD(crc, word) (uint32_t)__builtin_ia32_crc32di(crc, word)
#define ADD_BYTE(crc, byte) __builtin_ia32_crc32qi(crc, byte)

#if defined(__APPLE__)
// Every supported Mac has SSE 4.2. The test for it would need the compiler's runtime library.
bool leasehold_crc32c_is_supported(void) { return true; }
#else
bool leasehold_crc32c_is_supported(void) { return __builtin_cpu_supports("sse4.2"); }
#endif

#elif defined(__aarch64__)

#define TARGET __attribute__((target("crc")))
#define ADD_WORD(crc, word) __builtin_arm_crc32cd(crc, word)
#define ADD_BYTE(crc, byte) __builtin_arm_crc32cb(crc, byte)

#if defined(__linux__)
#include <sys/auxv.h>
// HWCAP_CRC32 of <asm/hwcap.h>.
bool leasehold_crc32c_is_supported(void) { return getauxval(AT_HWCAP) & (1 << 7); }
#else
// Every Apple processor of this architecture has the extension.
bool leasehold_crc32c_is_supported(void) { return true; }
#endif

#endif

#if defined(TARGET)

TARGET uint32_t leasehold_crc32c(uint32_t previous, const void *bytes, size_t count) {
    const unsigned char *next = bytes;
    uint32_t crc = ~previous;
    for (; count >= 8; count -= 8, next += 8) {
        uint64_t word;
        memcpy(&word, next, 8);
        crc = ADD_WORD(crc, word);
    }
    for (; count > 0; count--) crc = ADD_BYTE(crc, *next++);
    return ~crc;
}

#else

bool leasehold_crc32c_is_supported(void) { return false; }
uint32_t leasehold_crc32c(uint32_t previous, const void *bytes, size_t count) {
    (void)bytes;
    (void)count;
    return previous;
}

#endif
