// A library for LD_PRELOAD, which adds SHIFT_SECONDS to the wall clock of a process.
//
// libfaketime does not serve: it also shifts the deadlines of timerfd on the monotonic clocks, so Swift's tasks never
// wake up. A clock fault does not either, because it reaches only nodes, and not their checks of certificates.
#define _GNU_SOURCE
#include <dlfcn.h>
#include <pthread.h>
#include <semaphore.h>
#include <stdlib.h>
#include <sys/time.h>
#include <time.h>

static int (*real_clock)(clockid_t, struct timespec *);
static time_t shift;

// The constructor of another library may read the clock first. No second thread runs at that time.
__attribute__((constructor)) static void prepare(void) {
    const char *seconds = getenv("SHIFT_SECONDS");
    shift = seconds ? atoll(seconds) : 0;
    real_clock = dlsym(RTLD_NEXT, "clock_gettime");
}

int clock_gettime(clockid_t clock, struct timespec *now) {
    if (!real_clock) prepare();
    int result = real_clock(clock, now);
    if (result == 0 && (clock == CLOCK_REALTIME || clock == CLOCK_REALTIME_COARSE)) now->tv_sec += shift;
    return result;
}

int gettimeofday(struct timeval *now, void *zone) {
    (void)zone;
    struct timespec exact;
    int result = clock_gettime(CLOCK_REALTIME, &exact);
    TIMESPEC_TO_TIMEVAL(now, &exact);
    return result;
}

time_t time(time_t *copy) {
    struct timespec now;
    clock_gettime(CLOCK_REALTIME, &now);
    if (copy) *copy = now.tv_sec;
    return now.tv_sec;
}

// The kernel compares a deadline with the real clock.
static struct timespec unshifted(const struct timespec *deadline) {
    return (struct timespec){deadline->tv_sec - shift, deadline->tv_nsec};
}

int sem_timedwait(sem_t *semaphore, const struct timespec *deadline) {
    struct timespec real = unshifted(deadline);
    return sem_clockwait(semaphore, CLOCK_REALTIME, &real);
}

int pthread_cond_timedwait(pthread_cond_t *condition, pthread_mutex_t *mutex, const struct timespec *deadline) {
    // A condition does not tell its clock. The monotonic one counts from the boot, which is less than 30 years ago.
    if (deadline->tv_sec < 1000000000) return pthread_cond_clockwait(condition, mutex, CLOCK_MONOTONIC, deadline);
    struct timespec real = unshifted(deadline);
    return pthread_cond_clockwait(condition, mutex, CLOCK_REALTIME, &real);
}
