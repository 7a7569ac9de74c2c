#pragma once

/// A text file that is a part of the program. Both strings are UTF-8, and end with 0.
typedef struct {
    const char *_Nonnull path;
    const unsigned char *_Nonnull text;
} suanpan_file;

/// Returns all embedded files, and writes their number to `count`.
const suanpan_file *_Nonnull suanpan_files(long *_Nonnull count);
