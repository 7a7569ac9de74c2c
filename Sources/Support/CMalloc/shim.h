#pragma once
#include <malloc.h>

/// Each arena of glibc keeps the memory of its own peak. So a process whose large requests wander from thread to thread
/// needs several times its true peak, unless its threads share few arenas. Call this before it starts its threads.
static inline void suanpan_share_arenas(void) { mallopt(M_ARENA_MAX, 2); }
