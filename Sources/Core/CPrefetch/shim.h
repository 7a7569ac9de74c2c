#pragma once

/// Asks the processor to load the cache line of an address, and does not wait for it. Any address is allowed, because
/// nothing is read. Swift has no such function.
static inline void suanpan_prefetch(const void *address) { __builtin_prefetch(address); }
