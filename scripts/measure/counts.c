// Preloaded by counts.py. Counts the allocations and the TLS records of all processes in the file $SUANPAN_COUNTS.
#define _GNU_SOURCE
#include <dlfcn.h>
#include <fcntl.h>
#include <stdint.h>
#include <stdlib.h>
#include <sys/mman.h>
#include <unistd.h>

static uint64_t unused[2], *counts = unused;

// Each process has a cache line of its own, as a rule.
__attribute__((constructor)) static void begin(void) {
    int file = open(getenv("SUANPAN_COUNTS"), O_RDWR);
    uint64_t *all = mmap(NULL, 1024 * 64, PROT_READ | PROT_WRITE, MAP_SHARED, file, 0);
    if (all != MAP_FAILED) counts = all + getpid() % 1024 * 8;
    close(file);
}

void *__libc_malloc(size_t);

void *malloc(size_t bytes) {
    __atomic_fetch_add(&counts[0], 1, __ATOMIC_RELAXED);
    return __libc_malloc(bytes);
}

int SSL_write_ex(void *session, const void *bytes, size_t count, size_t *written) {
    static int (*original)(void *, const void *, size_t, size_t *);
    if (!original) original = dlsym(RTLD_NEXT, "SSL_write_ex");
    __atomic_fetch_add(&counts[1], (count + 16383) / 16384, __ATOMIC_RELAXED);
    return original(session, bytes, count, written);
}
