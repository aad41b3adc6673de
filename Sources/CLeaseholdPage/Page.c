#include "CLeaseholdPage.h"

// Part of C23. The compiler accepts it in older versions of C, too.
#pragma clang diagnostic ignored "-Wc23-extensions"

static const uint8_t page[] = {
#embed "page.html"
};

const uint8_t *const leasehold_page = page;
const size_t leasehold_page_size = sizeof page;

// Only the script and the styles of the page itself can run. Trusted Types forbid the script to create HTML from text.
// Tools/scripts/live-page/policy updates the hashes.
const char *const leasehold_page_policy =
    "default-src 'none'; connect-src 'self'; img-src data:; base-uri 'none'; form-action 'none'; frame-ancestors 'none'; "
    "script-src 'sha256-z7X6HvpYvEM18tFk1ESLx5/rB12/zdVTXFie9H14ivE='; "
    "style-src 'sha256-dqzxtVyhbs6FC+psOOPD0K9bjG+N6NAq4CwwJHOKzWE='; "
    "require-trusted-types-for 'script'; trusted-types 'none'";
