#include "CViewerPage.h"

// Part of C23. The compiler accepts it in older versions of C, too.
#pragma clang diagnostic ignored "-Wc23-extensions"

static const unsigned char page[] = {
#embed "viewer.html"
    , 0};

const char *const viewer_page = (const char *)page;
