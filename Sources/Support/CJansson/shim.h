#include <jansson.h>
#include <stdlib.h>
#include <string.h>

// Jansson allocates several times for each value. Here a document takes its memory from a few blocks, and frees those.
typedef struct suanpan_json_block {
    struct suanpan_json_block *older;
    size_t size, used;
} __attribute__((aligned(16))) suanpan_json_block;

// Swift emits no global variable of a header.
static inline suanpan_json_block **suanpan_json_newest(void) {
    static __thread suanpan_json_block *newest;
    return &newest;
}

static inline void *suanpan_json_allocate(size_t count) {
    count = (count + 15) & ~(size_t)15;
    suanpan_json_block **newest = suanpan_json_newest(), *block = *newest;
    if (!block || block->size - block->used < count) {
        // glibc keeps blocks of up to 1 KiB in a cache of the thread.
        size_t size = count > 992 ? count : 992;
        if (!(block = malloc(sizeof *block + size))) return NULL;
        *block = (suanpan_json_block){*newest, size, 0};
        *newest = block;
    }
    block->used += count;
    return (char *)(block + 1) + block->used - count;
}

static inline void suanpan_json_keep(void *memory) { (void)memory; }

/// Call this once, before `suanpan_json_load`.
static inline void suanpan_json_use_blocks(void) { json_set_alloc_funcs(suanpan_json_allocate, suanpan_json_keep); }

/// Like `json_loadb`. Also after an error, the caller frees `blocks`.
static inline json_t *suanpan_json_load(
    const void *text, size_t count, size_t flags, json_error_t *error, suanpan_json_block **blocks) {
    json_t *root = json_loadb(text, count, flags, error);
    *blocks = *suanpan_json_newest();
    *suanpan_json_newest() = NULL;
    return root;
}

static inline void suanpan_json_free(suanpan_json_block *block) {
    while (block) {
        suanpan_json_block *older = block->older;
        free(block);
        block = older;
    }
}
