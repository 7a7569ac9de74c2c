#pragma once
#include <libxml/SAX2.h>
#include <libxml/c14n.h>
#include <libxml/parser.h>
#include <libxml/tree.h>
#include <libxml/xmlschemas.h>

// xmlFree is a variable, which Swift does not let concurrent code read.
static inline void suanpan_xml_free(void *memory) { xmlFree(memory); }
