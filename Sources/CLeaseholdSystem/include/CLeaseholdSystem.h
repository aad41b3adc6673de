// All kernel interfaces of Leasehold.
//
// Swift's import of the C library lacks much of what a server needs (epoll, eventfd, signalfd, accept4, prctl). All
// differences between operating systems are handled here. Functions that can fail return their result or the negative
// error number. They do not set errno for the caller. Unsupported operations return -ENOSYS.

#pragma once

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

// Error numbers that the Swift code distinguishes.
extern const int32_t leasehold_error_would_block;
extern const int32_t leasehold_error_address_not_available;
extern const int32_t leasehold_error_interrupted;
extern const int32_t leasehold_error_in_progress;
extern const int32_t leasehold_error_address_in_use;
extern const int32_t leasehold_error_connection_refused;
extern const int32_t leasehold_error_connection_reset;
extern const int32_t leasehold_error_broken_pipe;
extern const int32_t leasehold_error_not_found;
extern const int32_t leasehold_error_file_exists;
extern const int32_t leasehold_error_no_space;
extern const int32_t leasehold_error_quota;
extern const int32_t leasehold_error_no_such_process;
extern const int32_t leasehold_error_no_child_process;
extern const int32_t leasehold_error_io;
extern const int32_t leasehold_error_invalid_argument;
extern const int32_t leasehold_error_process_descriptors;
extern const int32_t leasehold_error_system_descriptors;

// Writes the null-terminated description of an error number to the buffer.
void leasehold_error_text(int32_t number, char *buffer, size_t capacity);

// Descriptors.
int32_t leasehold_close(int32_t descriptor);
long leasehold_read(int32_t descriptor, void *buffer, size_t count);
long leasehold_write(int32_t descriptor, const void *buffer, size_t count);
int32_t leasehold_wait_readable(int32_t descriptor);
int32_t leasehold_wait_writable(int32_t descriptor);
int32_t leasehold_is_terminal(int32_t descriptor);
// Raises the soft limit for open descriptors to the hard limit. Returns the limit in force.
long leasehold_raise_descriptor_limit(void);

// Sockets. All are nonblocking and close-on-exec. TCP sockets have TCP_NODELAY.
typedef struct {
    uint8_t bytes[128];
    uint32_t length;
} leasehold_address;

enum { leasehold_addresses_max = 16 };

// Converts a numeric host and a port to an address, without name resolution. Returns 0 or a negative error number.
int32_t leasehold_address_numeric(const char *host, uint16_t port, leasehold_address *address);
// Returns 1 for a wildcard address (0.0.0.0 or [::]), else 0.
int32_t leasehold_address_is_any(const leasehold_address *address);
// Returns 1 if only this machine can connect to the address: a loopback address or a Unix domain socket. Else 0.
int32_t leasehold_address_is_local(const leasehold_address *address);
// Whether a network interface of this machine has the IP address.
int32_t leasehold_address_is_assigned(const leasehold_address *address);
// Writes an IP address with its port, IPv6 in brackets. Returns 0, or -1 for another kind of address.
int32_t leasehold_address_text(const leasehold_address *address, char *buffer, size_t capacity);
int32_t leasehold_address_unix(const char *path, leasehold_address *address);
// Resolves a name, which may wait for a name server. Returns the number of addresses. Returns 0 if the name is
// reported to have no address, and -1 after any other failure. In both cases, it writes the reason.
int32_t leasehold_resolve(
    const char *host, uint16_t port, leasehold_address *addresses, int32_t capacity, char *reason, size_t reason_size);
// Whether a name server says that a name has no address, after leasehold_resolve has returned 0. Waits for the answer.
int32_t leasehold_name_is_missing(const char *host);
// [::] stands for all addresses of both families, and for 0.0.0.0 on a system without IPv6.
int32_t leasehold_listen(const leasehold_address *address, int32_t backlog);
// Changes the length of the queue of a listener. Connections that are already queued stay.
int32_t leasehold_set_backlog(int32_t listener, int32_t backlog);
// Returns the port that a socket is bound to, or zero if it has none.
int32_t leasehold_bound_port(int32_t descriptor);
int32_t leasehold_accept(int32_t listener);
// Returns the first 64 bits of an IPv6 address, 32 set bits followed by an IPv4 address, or 0.
uint64_t leasehold_address_network(const leasehold_address *address);
// The same for the other side of a socket.
uint64_t leasehold_remote_network(int32_t descriptor);
// Whether the other side of a connection is on this machine: a loopback address or a Unix domain socket.
int32_t leasehold_remote_is_local(int32_t descriptor);
// Writes the address and port of the other side.
void leasehold_remote_address(int32_t descriptor, char *buffer, size_t capacity);
// Opens a socket and starts to connect it. Returns the descriptor. Sets *pending to 1 if the connection is not
// established yet.
int32_t leasehold_connect(const leasehold_address *address, int32_t *pending);
// Returns the result of a pending connect after the socket has become writable: 0 or a negative error number. A socket
// that connected to itself counts as refused. This happens if nobody listens on a local port of the ephemeral range.
int32_t leasehold_connect_result(int32_t descriptor);
int32_t leasehold_shutdown_writing(int32_t descriptor);
// Returns 1 if the other side has closed the connection and everything that it has sent was received, else 0.
int32_t leasehold_is_closed_by_peer(int32_t descriptor);
// The milliseconds since data has last arrived on a TCP socket. 0 if the system does not say.
uint32_t leasehold_input_age(int32_t descriptor);
long leasehold_receive(int32_t descriptor, void *buffer, size_t count);
long leasehold_send(int32_t descriptor, const void *buffer, size_t count);

// Polling.
typedef struct {
    uint64_t data;
    uint32_t events;
} leasehold_event;

enum {
    leasehold_event_readable = 1,
    leasehold_event_writable = 2,
    leasehold_event_broken = 4,
    leasehold_event_closed_by_peer = 8,
};

int32_t leasehold_poller_create(void);
int32_t leasehold_poller_add(int32_t poller, int32_t descriptor, uint32_t interest, uint64_t data);
int32_t leasehold_poller_change(int32_t poller, int32_t descriptor, uint32_t interest, uint64_t data);
int32_t leasehold_poller_remove(int32_t poller, int32_t descriptor);
// Waits for at most this many nanoseconds, or without a limit if negative.
int32_t leasehold_poller_wait(int32_t poller, leasehold_event *events, int32_t capacity, int64_t nanoseconds);
int32_t leasehold_wake_up_create(void);
void leasehold_wake_up_signal(int32_t descriptor);
void leasehold_wake_up_clear(int32_t descriptor);

// Clocks, in nanoseconds. The monotonic clock advances while the machine is suspended.
uint64_t leasehold_clock_monotonic(void);
uint64_t leasehold_clock_wall(void);
// The processor time that the calling thread has used.
uint64_t leasehold_clock_thread(void);
// The processor time that all threads have used.
uint64_t leasehold_clock_process(void);
// The number of processors on which the process may run.
int32_t leasehold_processor_count(void);
void leasehold_sleep(int64_t nanoseconds);

// Fills the buffer with random bytes from the kernel.
int32_t leasehold_random(void *buffer, size_t count);

// Signals.
extern const int32_t leasehold_signal_terminate;
extern const int32_t leasehold_signal_interrupt;
extern const int32_t leasehold_signal_child;
extern const int32_t leasehold_signal_hang_up;
extern const int32_t leasehold_signal_kill;
extern const int32_t leasehold_signal_stop;
extern const int32_t leasehold_signal_continue;
extern const int32_t leasehold_signal_quit;
extern const int32_t leasehold_signal_user_1;
extern const int32_t leasehold_signal_user_2;
extern const int32_t leasehold_signal_window;
extern const int32_t leasehold_signal_terminal_stop;
extern const int32_t leasehold_signal_terminal_input;
extern const int32_t leasehold_signal_terminal_output;

/// Returns the name of a signal that can end a process, such as "SIGKILL". Null for any other number.
const char *leasehold_signal_name(int32_t number);

// Blocks the signals for this thread and the threads that it starts, and delivers them through the returned descriptor.
// The portable backend installs handlers for the process instead.
int32_t leasehold_signals_create(const int32_t *signals, int32_t count);
// Returns the number of the next signal, or -EAGAIN.
int32_t leasehold_signals_next(int32_t descriptor);
// Installs handlers for SIGTERM and SIGINT, once for the process. A second SIGINT has its default action.
int32_t leasehold_termination_catch(void);
// Blocks until one of these signals has arrived, now or earlier. Any number of threads can wait.
void leasehold_termination_wait(void);
void leasehold_ignore_broken_pipes(void);
int32_t leasehold_raise(int32_t signal);

// Files. All descriptors are close-on-exec.
enum {
    leasehold_open_read = 0,
    leasehold_open_write = 1,
    leasehold_open_create = 2,
    leasehold_open_exclusive = 4,
    leasehold_open_truncate = 8,
    leasehold_open_append = 16,
    leasehold_open_directory = 32,
};
int32_t leasehold_open(const char *path, int32_t flags, uint32_t mode);
// Returns 1 if the path leads to a pipe or a socket, else 0.
int32_t leasehold_is_pipe(const char *path);
// Creates an empty file without a name.
int32_t leasehold_open_anonymous(void);
long leasehold_read_at(int32_t descriptor, void *buffer, size_t count, int64_t offset);
long leasehold_write_at(int32_t descriptor, const void *buffer, size_t count, int64_t offset);
int32_t leasehold_sync_data(int32_t descriptor);
int32_t leasehold_sync(int32_t descriptor);
int32_t leasehold_truncate(int32_t descriptor, int64_t size);
int64_t leasehold_size(int32_t descriptor);
/// Whether an open file has no name any more.
int32_t leasehold_is_deleted(int32_t descriptor);
// Returns 1 if only the owner and the group of an open file can read it, else 0.
int32_t leasehold_is_private(int32_t descriptor);
// Gives an open file the mode 600 if it is a regular file that all users can read.
int32_t leasehold_make_private(int32_t descriptor);
// Who controls an entry of a directory.
typedef struct {
    bool is_link, is_own, is_of_root, is_of_own_group, group_can_write, all_can_write, is_sticky;
} leasehold_ownership;
// Describes the entry at a path, without following a link. Returns 1, or 0 if it does not exist.
int32_t leasehold_ownership_of(const char *path, leasehold_ownership *ownership);
int32_t leasehold_rename(const char *from, const char *to);
// Like leasehold_rename, but fails if the new name exists.
int32_t leasehold_rename_without_replacing(const char *from, const char *to);
int32_t leasehold_unlink(const char *path);
// Reads the target of a symbolic link, without a terminating null.
long leasehold_link_target(const char *path, char *buffer, size_t capacity);
int32_t leasehold_make_directory(const char *path, uint32_t mode);
int32_t leasehold_remove_directory(const char *path);
// Returns 0 if nothing exists at the path, 1 for a file, 2 for a directory, 3 for anything else.
int32_t leasehold_kind(const char *path);
// Locks an open file exclusively, without waiting. Returns 0, or -EAGAIN if another process holds the lock.
int32_t leasehold_lock(int32_t descriptor);
int64_t leasehold_free_bytes(const char *path);
/// How many more files the file system at a path can have.
int64_t leasehold_free_inodes(const char *path);
int64_t leasehold_volume_bytes(const char *path);
int32_t leasehold_list(const char *path, void *context, void (*visit)(void *context, const char *name));
// The same operations for paths relative to an open directory. They still work after the directory has been moved.
int32_t leasehold_open_at(int32_t directory, const char *path, int32_t flags, uint32_t mode);
int32_t leasehold_rename_at(int32_t directory, const char *from, const char *to);
int32_t leasehold_unlink_at(int32_t directory, const char *path);
int32_t leasehold_make_directory_at(int32_t directory, const char *path, uint32_t mode);
int32_t leasehold_list_at(
    int32_t directory, const char *path, void *context, void (*visit)(void *context, const char *name));
// Returns 1 if the path leads to the open file or directory, else 0.
int32_t leasehold_is_at(int32_t descriptor, const char *path);

// Processes.
typedef struct {
    // NULL: search for the first argument in PATH. Only allowed while the process has a single thread.
    const char *executable;
    char *const *arguments;
    // NULL: inherit.
    char *const *environment;
    // -1: inherit.
    int32_t input, output, error;
    // Creates a process group, so that signals of the terminal do not reach the child.
    int32_t own_group;
    // The working directory. NULL: inherit.
    const char *directory;
    // The kernel kills the child when the thread that started it ends. In the portable backend, the child is killed
    // when this process ends.
    int32_t dies_with_parent;
    // The child inherits ignored signals, as from a shell, except SIGPIPE and SIGCHLD.
    int32_t inherits_ignored_signals;
    // The child inherits the signal mask of this thread.
    int32_t inherits_blocked_signals;
    // Descriptors that stay open in the child, with the same numbers.
    const int32_t *inherited_descriptors;
    size_t inherited_count;
    // The terminal whose foreground group the child's group becomes. -1: none.
    int32_t terminal;
    // Runs in the parent while the child waits. If the parent dies meanwhile, the program never starts. NULL: no wait.
    void (*before_exec)(int32_t child, void *context);
    void *context;
} leasehold_spawn_options;

int32_t leasehold_spawn(const leasehold_spawn_options *options);
// Returns 0 if the process is running, else its PID, and sets *code to its exit code or *signal to the signal that
// killed it.
int32_t leasehold_reap(int32_t pid, int32_t wait, int32_t *code, int32_t *signal);
int32_t leasehold_kill(int32_t pid, int32_t signal);
int32_t leasehold_process_id(void);
int32_t leasehold_parent_id(void);
bool leasehold_is_root(void);
// Returns -1 if there is no such user.
int64_t leasehold_user_id(const char *name);
long leasehold_executable_path(char *buffer, size_t capacity);
int32_t leasehold_working_directory(char *buffer, size_t capacity);
// Replaces the program of this process. Returns only if that fails.
int32_t leasehold_execute(const char *path, char *const *arguments);
int32_t leasehold_host_name(char *buffer, size_t capacity);
const char *leasehold_environment(const char *name);
/// Returns NAME=VALUE, or NULL after the last entry. A higher index is not allowed.
const char *leasehold_environment_entry(size_t index);
void leasehold_exit(int32_t code) __attribute__((noreturn));
// Exits without running exit handlers.
void leasehold_exit_immediately(int32_t code) __attribute__((noreturn));
// Writes up to 4 KiB if that is possible without blocking.
long leasehold_write_nonblocking(int32_t descriptor, const void *bytes, size_t count);
void leasehold_set_process_name(const char *name);
// Sets the nice value of the calling thread to 10.
int32_t leasehold_lower_priority(void);
// The kernel writes no core file of this process.
void leasehold_disable_core_files(void);
// Returns the resident memory of a process in bytes.
int64_t leasehold_resident_bytes(int32_t pid);

// Supervision of processes that others have started.
typedef struct {
    int32_t id, parent, group, session;
    // All its threads have ended, but its parent has not reaped it.
    bool is_zombie;
} leasehold_process;

// False in the portable backend, which has no subreaper, process list or signal probe.
extern const bool leasehold_has_supervision;
// Makes this process the parent of orphaned descendants (a "child subreaper").
int32_t leasehold_become_subreaper(void);
// Reports a state change of any child. Returns its PID and sets *code, *signal or *stopped (the signal that stopped
// it). Returns 0 if nothing changed, and -ECHILD if there is no child.
int32_t leasehold_reap_any(int32_t *code, int32_t *signal, int32_t *stopped);
// Lists the visible processes. Returns how many, at most capacity. Fails if /proc is not of this PID namespace.
int32_t leasehold_processes(leasehold_process *list, int32_t capacity);
// The same for this process and its descendants. Finds no descendant in a kernel without CONFIG_PROC_CHILDREN.
int32_t leasehold_process_tree(leasehold_process *list, int32_t capacity);
// Starts a child that forbids core files, looks for it in /proc, and kills it. Returns 0 if that works, 1 if /proc is
// not of this PID namespace, 2 if it hides the child, and 3 if the signal is not permitted.
int32_t leasehold_probe_supervision(void);
// Starts an idle child that blocks all signals, and ends with the calling thread. Returns its PID.
int32_t leasehold_start_signal_probe(void);
// Returns 1 if /proc shows that the signal is pending for the process, else 0.
int32_t leasehold_is_pending(int32_t pid, int32_t signal);
// Creates a pipe whose ends both send KILL to their owner when the other end closes. They have no owner yet.
int32_t leasehold_kill_switch_create(int32_t ends[2]);
// Makes a process group the owner of one end.
int32_t leasehold_kill_switch_arm(int32_t end, int32_t group);
// Makes the kernel send CONT to this process at a time of the monotonic clock, and then at an interval. Replaces the
// previous time, and zero turns the timer off. Only one thread may call this.
int32_t leasehold_resume_at(uint64_t time, uint64_t interval);
int32_t leasehold_kill_group(int32_t group, int32_t signal);
int32_t leasehold_process_group(void);
int32_t leasehold_set_process_group(int32_t child, int32_t group);
int32_t leasehold_close_at_exec(int32_t descriptor);
int32_t leasehold_set_environment(const char *name, const char *value);
int32_t leasehold_is_ignored(int32_t signal);
// Stops this process and its group, like Ctrl-Z. Returns after they have been resumed.
int32_t leasehold_stop_group(void);
// Ends this process by the default action of a signal, even if it is blocked or handled. Returns only in the first process
// of a PID namespace, which the kernel protects from its own signals.
void leasehold_die_of(int32_t signal);
// Opens closed standard streams, so that no later descriptor gets their numbers.
void leasehold_reserve_standard_streams(void);

// Sends a datagram to a Unix socket: a path, or @ and an abstract name. Waits for at most a second.
int32_t leasehold_notify(const char *path, const char *state);
// Returns 1 if the descriptor is the stream that JOURNAL_STREAM names.
int32_t leasehold_is_journal(int32_t descriptor);
// Copies the commit of a packaged build, at most 64 bytes. Other builds have zeros.
void leasehold_build_commit(char *buffer, size_t capacity);

// The controlling terminal and its foreground process group.
int32_t leasehold_terminal_open(void);
int32_t leasehold_terminal_group(int32_t terminal);
int32_t leasehold_terminal_set_group(int32_t terminal, int32_t group);

// Creates a pair of connected, nonblocking stream sockets.
int32_t leasehold_channel_create(int32_t ends[2]);
// A timer descriptor. It becomes readable at a time of the monotonic clock. Zero turns it off.
// Only the thread that waits for it may set it.
int32_t leasehold_timer_create(void);
int32_t leasehold_timer_set(int32_t timer, uint64_t time);

// Threads, and a lock with a condition variable.
int32_t leasehold_thread_start(const char *name, void (*body)(void *), void *context, uint64_t *thread);
int32_t leasehold_thread_join(uint64_t thread);
// Releases the resources of the thread when it ends. Use this instead of a join.
void leasehold_thread_detach(uint64_t thread);
typedef struct leasehold_monitor leasehold_monitor;
leasehold_monitor *leasehold_monitor_create(void);
void leasehold_monitor_destroy(leasehold_monitor *monitor);
void leasehold_monitor_lock(leasehold_monitor *monitor);
void leasehold_monitor_unlock(leasehold_monitor *monitor);
void leasehold_monitor_wait(leasehold_monitor *monitor);
void leasehold_monitor_wait_for(leasehold_monitor *monitor, int64_t nanoseconds);
// Wakes all waiting threads, not only one.
void leasehold_monitor_signal(leasehold_monitor *monitor);
