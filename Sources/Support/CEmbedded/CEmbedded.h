#pragma once

// This module only declares the table. The target CEmbeddedFiles defines it, and only programs depend on that target.
// So a change of an embedded file relinks the program, and compiles no library.

/// A text file that is a part of the program. Both strings are UTF-8, and end with 0.
typedef struct {
    const char *_Nonnull path;
    const unsigned char *_Nonnull text;
} suanpan_file;

/// Returns all embedded files, and writes their number to `count`.
const suanpan_file *_Nonnull suanpan_files(long *_Nonnull count);
