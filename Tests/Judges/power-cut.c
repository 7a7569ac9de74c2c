// Preloaded into the cluster of power_cut.py. It cuts the power at a chosen system call, which no timer could hit.
//
// An event is "sync PATH" before a sync, or "rename PATH" after a file has got that name. The test and this library
// talk through symbolic links in the folder WORK, because those are written and read in one step:
//
//   cut-at   a pattern: the first event that matches it cuts the power
//   skip     a pattern: syncs that match it do nothing
//   cut      the event that has cut the power
#define _GNU_SOURCE
#include <fcntl.h>
#include <fnmatch.h>
#include <limits.h>
#include <stdint.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/ioctl.h>
#include <sys/syscall.h>
#include <unistd.h>

// The kernel's request to shut a file system down, and its flag to write neither data nor journal before.
#define SHUT_DOWN _IOR('X', 125, uint32_t)
#define WITHOUT_FLUSH 2

static int matches(const char *link, const char *event) {
    char pattern[PATH_MAX] = {0};
    return readlink(link, pattern, sizeof pattern - 1) > 0 && fnmatch(pattern, event, 0) == 0;
}

// The event is about an open file, or about a name in an open folder. Returns whether it is to be skipped.
static int meet(const char *action, int file, const char *name) {
    char link[32], path[PATH_MAX] = {0}, event[PATH_MAX];
    snprintf(link, sizeof link, "/proc/self/fd/%d", file);
    if (readlink(link, path, sizeof path - 1) < 0) return 0;
    snprintf(event, sizeof event, "%s %s%s%s", action, path, name ? "/" : "", name ? name : "");
    if (matches(WORK "/cut-at", event)) {
        int cache = open(WORK "/cache", O_RDONLY | O_CLOEXEC);
        if (ioctl(cache, SHUT_DOWN, &(uint32_t){WITHOUT_FLUSH}) != 0) abort();
        close(cache);
        symlink(event, WORK "/cut");
    }
    return matches(WORK "/skip", event);
}

int fsync(int file) { return meet("sync", file, NULL) ? 0 : syscall(SYS_fsync, file); }

int fdatasync(int file) { return meet("sync", file, NULL) ? 0 : syscall(SYS_fdatasync, file); }

int renameat(int from_folder, const char *from, int folder, const char *name) {
    if (syscall(SYS_renameat2, from_folder, from, folder, name, 0) != 0) return -1;
    meet("rename", folder, name);
    return 0;
}
