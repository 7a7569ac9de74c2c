import Glibc

/// The CPU time that the current thread has used so far, in seconds. Other tests do not disturb it.
package func threadTime() -> Double {
    var time = timespec()
    precondition(clock_gettime(CLOCK_THREAD_CPUTIME_ID, &time) == 0)
    return Double(time.tv_sec) + Double(time.tv_nsec) * 1e-9
}
