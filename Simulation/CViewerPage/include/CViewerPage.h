// The page that shows a simulated run.

#pragma once

// The page, in HTML and UTF-8, with the placeholders {{title}} and {{run}}. Ends with a zero byte.
extern const char *const viewer_page;
