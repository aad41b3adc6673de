// The page that a node shows in a browser.

#pragma once

#include <stddef.h>
#include <stdint.h>

// The page, in HTML and UTF-8. It contains no data: its script reads them through the HTTP interface.
extern const uint8_t *const leasehold_page;
extern const size_t leasehold_page_size;

// The value of the header field Content-Security-Policy for it. Ends with a zero byte.
extern const char *const leasehold_page_policy;
