#pragma once
#include <stddef.h>
#include <stdint.h>

/// CRC-32C (Castagnoli, RFC 3720 appendix B.4) of `count` bytes. `crc` is the sum of the bytes before them, or 0. Uses
/// the processor's instruction if it has one, and tables otherwise. Both give the same result.
uint32_t suanpan_crc32c(uint32_t crc, const void *bytes, size_t count);

/// The version with tables, so that a test can compare both.
uint32_t suanpan_crc32c_portable(uint32_t crc, const void *bytes, size_t count);
