#pragma once

#include <sys/prctl.h>

/// Makes this process the parent of its orphaned descendants, and tells the kernel to send it `signal` when the thread
/// that started it ends. Returns 0 on failure.
static inline int suanpan_become_reaper(int signal) {
    return prctl(PR_SET_CHILD_SUBREAPER, 1) == 0 && prctl(PR_SET_PDEATHSIG, signal) == 0;
}
