#pragma once
#include <libxml/parser.h>
#include <libxml/tree.h>

// xmlFree is a variable, which Swift does not let concurrent code read.
static inline void suanpan_xml_free(void *memory) { xmlFree(memory); }
