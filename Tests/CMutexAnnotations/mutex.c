// Tells ThreadSanitizer when a contended `Synchronization.Mutex` passes from one thread to another.
//
// Swift inlines the uncontended lock and unlock, so the sanitizer sees their atomic operations. The contended ones are
// in a library that is not instrumented, and the sanitizer would report correctly locked state as a race. Suppressing
// those reports would also hide a real race between a locked and an unlocked access.
//
// The functions here take the place of the library's, and call them.
#define _GNU_SOURCE
#include <dlfcn.h>
#include <sanitizer/tsan_interface.h>
#include <stdint.h>

#define LOCK_SLOW "$s15Synchronization12_MutexHandleV9_lockSlowyys6UInt32VF"
#define UNLOCK_SLOW "$s15Synchronization12_MutexHandleV11_unlockSlowyyF"
#define METHOD __attribute__((swiftcall))
#define SELF __attribute__((swift_context))

METHOD void lock_slow(uint32_t thread, SELF void *mutex) __asm__(LOCK_SLOW);
METHOD void unlock_slow(SELF void *mutex) __asm__(UNLOCK_SLOW);

static __typeof__(lock_slow) *library_lock_slow;
static __typeof__(unlock_slow) *library_unlock_slow;

__attribute__((constructor)) static void find_library_functions(void) {
    library_lock_slow = dlsym(RTLD_NEXT, LOCK_SLOW);
    library_unlock_slow = dlsym(RTLD_NEXT, UNLOCK_SLOW);
}

METHOD void lock_slow(uint32_t thread, SELF void *mutex) {
    library_lock_slow(thread, mutex);
    __tsan_acquire(mutex);
}

METHOD void unlock_slow(SELF void *mutex) {
    __tsan_release(mutex);
    library_unlock_slow(mutex);
}
