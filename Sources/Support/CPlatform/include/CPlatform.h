#pragma once

#include "CPlatformProcess.h"
#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>
#include <sys/types.h>
#include <sys/uio.h>

// Linux functions that Swift cannot call, or cannot call easily. Those that return `int` return 0 or an errno.

uint64_t suanpan_monotonic_nanoseconds(void);
/// Since 1970-01-01T00:00Z.
uint64_t suanpan_wall_microseconds(void);

/// User and system time of all threads of this process, and of the calling thread.
uint64_t suanpan_process_cpu_nanoseconds(void);
uint64_t suanpan_thread_cpu_nanoseconds(void);

/// Number of bytes of this process that are in memory; 0 if /proc does not exist.
uint64_t suanpan_resident_bytes(void);

/// Writes the numbers of the CPUs on which this process may run, and returns how many they are.
long suanpan_allowed_processors(int *numbers, long capacity);

/// Reserves disk space for the first `bytes` of a file and makes the file at least that long. If the file system cannot
/// reserve space, only the length changes.
int suanpan_reserve_space(int file, uint64_t bytes);

/// O_DIRECT, which Swift does not import. With it, whole blocks are written without the page cache.
extern const int suanpan_direct_io;

int suanpan_write_zeros(int file, uint64_t offset, size_t count);

/// Writes all of the vectors at `offset`, with as many system calls as needed. Changes the vectors.
int suanpan_write_all(int file, struct iovec *vectors, int count, uint64_t offset);

/// Reads until there are `count` bytes or the file ends. `*got` is the number of bytes read.
int suanpan_read_all(int file, void *to, size_t count, uint64_t offset, size_t *got);

/// Number of bytes that an unprivileged process can still write to the file system of an open file.
int suanpan_free_bytes(int file, uint64_t *bytes);

/// Makes written data durable, with the metadata that is needed to read it again.
int suanpan_sync_data(int file);

/// Brings written data to the disk in pieces, and rests after each piece for as long as it took. So writes to other
/// files do not wait long. The data is durable only after `suanpan_sync_data`. Check both results: the sync does not
/// repeat an error that was reported here.
int suanpan_write_back(int file, uint64_t offset, uint64_t count);

/// Locks an open file exclusively, without waiting. Returns EWOULDBLOCK if another process has the lock.
int suanpan_lock_exclusively(int file);

/// Raises the number of files and sockets that this process may open to its maximum. Returns that number.
uint64_t suanpan_raise_descriptor_limit(void);

/// glibc declares it only with _GNU_SOURCE.
void *memmem(const void *bytes, size_t count, const void *wanted, size_t wanted_count);

/// Names the calling thread. Only the first 15 characters are used.
void suanpan_name_thread(const char *name);

/// Whether a time service has lately told the kernel that the wall clock is right.
bool suanpan_is_clock_synchronised(void);

/// The calling thread gets a tenth of the CPU time that others get, if they want it too.
void suanpan_lower_thread_priority(void);

/// Tells malloc to keep freed blocks of up to 64 MiB, instead of returning each one to the system. Entries and frames
/// of a megabyte are allocated and freed hundreds of times a second.
void suanpan_keep_large_allocations(void);

/// Returns freed memory to the system. This may take tens of milliseconds, in which other threads that allocate wait.
void suanpan_return_freed_memory(void);
