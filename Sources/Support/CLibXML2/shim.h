#pragma once
// The headers of the system's ICU clash with those of Foundation's own, which fails some builds. Without them, only
// the last fields of xmlCharEncodingHandler are missing, and Suanpan does not use that type.
#include <libxml/xmlversion.h>
#undef LIBXML_ICU_ENABLED

#include <libxml/SAX2.h>
#include <libxml/c14n.h>
#include <libxml/parser.h>
#include <libxml/tree.h>
#include <libxml/xmlschemas.h>

// xmlFree is a variable, which Swift does not let concurrent code read.
static inline void suanpan_xml_free(void *memory) { xmlFree(memory); }
