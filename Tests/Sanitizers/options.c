// The settings of Tools/scripts/check-sanitizers, which links this file into every program that it builds.
// Environment variables would miss the processes that tests start with an environment of their own.

const char *__tsan_default_options(void) { return "log_path='" REPORTS "'"; }

const char *__asan_default_options(void) { return "log_path='" REPORTS "'"; }
