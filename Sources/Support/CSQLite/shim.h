#pragma once
#include <sqlite3.h>

// The count would take a lock of the whole process for each allocation. Swift cannot call a variadic function.
static inline void suanpan_sqlite_stop_counting_memory(void) { sqlite3_config(SQLITE_CONFIG_MEMSTATUS, 0); }
