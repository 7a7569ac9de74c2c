#pragma once

#include <sys/types.h>

/// Tells the kernel to kill this process when the thread that started it ends. Returns 0 if `parent` has already ended.
int suanpan_die_with_parent(pid_t parent);

/// Tells the kernel to end this process (SIGPROF) after it has used `seconds` more of CPU time.
void suanpan_limit_processor_time(unsigned seconds);

/// Splits this process in two. Everything that the child writes goes to the parent's `output`. Only for a process with
/// one thread. Returns the child's id in the parent, 0 in the child, and -1 on failure.
pid_t suanpan_fork(int *output);
