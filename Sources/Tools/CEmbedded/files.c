#include "CConsolePage.h"

// SwiftPM compiles C as C17. The compiler knows #embed there too, but warns.
#pragma clang diagnostic ignored "-Wc23-extensions"

static const unsigned char html[] = {
#embed "console.html"
    , 0};

static const unsigned char css[] = {
#embed "console.css"
    , 0};

static const unsigned char js[] = {
#embed "console.js"
    , 0};

const char *suanpan_console_html(void) { return (const char *)html; }
const char *suanpan_console_css(void) { return (const char *)css; }
const char *suanpan_console_js(void) { return (const char *)js; }
