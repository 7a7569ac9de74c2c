#pragma once

// The files of the console's page, as text in UTF-8.

const char *suanpan_console_html(void);
const char *suanpan_console_css(void);
const char *suanpan_console_js(void);
