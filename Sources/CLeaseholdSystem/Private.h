// Declarations shared by the files of this target.

#pragma once

#ifndef _GNU_SOURCE
#define _GNU_SOURCE
#endif

#include "CLeaseholdSystem.h"

#include <errno.h>
#include <signal.h>

// Returns the result of a call, or the negative error number.
static inline long checked(long result) { return result < 0 ? -(long)errno : result; }

// Other systems always use the backend in Portable.c. Package.swift can select it on Linux, for tests.
#if !defined(__linux__) && !defined(LEASEHOLD_PORTABLE)
#define LEASEHOLD_PORTABLE
#endif

#ifdef LEASEHOLD_PORTABLE
// OPEN_MAX of Darwin, whose poll() accepts no more descriptors.
enum { portable_descriptors_max = 10240 };

// Must precede the close of a descriptor.
void leasehold_forget_descriptor(int32_t descriptor);
// Blocks the signals of all queues in this thread. The argument may be NULL.
void leasehold_block_queued_signals(sigset_t *previous_mask);
// Before exec: blocks the signals of all queues, and returns the pending ones to the kernel.
void leasehold_preserve_signals(void);
// For the parent, before fork. Returns a negative error number if it fails.
int32_t leasehold_prepare_parent_watch(void);
// For the child, before exec. Starts a process that kills the child when the parent ends. Fails like fork, with errno.
int32_t leasehold_start_parent_watch(void);
#endif
