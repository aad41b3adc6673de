// The settings of Tools/scripts/check-sanitizers, which links this file into every program that it builds.
// Environment variables would miss the processes that tests start with an environment of their own.

const char *__tsan_default_options(void) { return "log_path='" REPORTS "'"; }

// The search for leaks is off, because it reports live memory: Swift stores the case of an enum in the spare bits of a pointer,
// which the sanitizer then does not recognize. It also cannot run under strace. The soak test watches the heap instead.
const char *__asan_default_options(void) { return "log_path='" REPORTS "':detect_leaks=0"; }
