// Runs a program whose wall clock and boot clock are ahead by a time that can change, as after a suspension.
//
//   shift-clocks FILE PROGRAM [ARGUMENT...]      FILE has 8 bytes: the seconds to add
//
// The program keeps this process ID. A child traces it, and answers its system calls for these clocks. Unlike a
// preloaded library, that also works for programs without the C library, such as those in Go. Only for x86-64.
#define _GNU_SOURCE
#include <elf.h>
#include <err.h>
#include <fcntl.h>
#include <linux/filter.h>
#include <linux/seccomp.h>
#include <stddef.h>
#include <stdint.h>
#include <sys/mman.h>
#include <sys/prctl.h>
#include <sys/ptrace.h>
#include <sys/syscall.h>
#include <sys/user.h>
#include <sys/wait.h>
#include <time.h>
#include <unistd.h>

static long read_word(pid_t thread, long address) { return ptrace(PTRACE_PEEKDATA, thread, address, 0); }

// Without the address of the vDSO, a program reads its clocks with system calls.
static void hide_vdso(pid_t thread, long stack) {
    long address = stack + 8 * (read_word(thread, stack) + 2);
    while (read_word(thread, address) != 0) address += 8;
    for (address += 8; read_word(thread, address) != AT_NULL; address += 16) {
        if (read_word(thread, address) == AT_SYSINFO_EHDR) ptrace(PTRACE_POKEDATA, thread, address, AT_IGNORE);
    }
}

static void answer_system_call(pid_t thread, struct user_regs_struct *registers, int64_t shift) {
    int is_legacy = registers->orig_rax == SYS_gettimeofday;
    long result = is_legacy ? registers->rdi : registers->rsi;
    struct timespec now;
    clock_gettime(is_legacy ? CLOCK_REALTIME : (clockid_t)registers->rdi, &now);
    ptrace(PTRACE_POKEDATA, thread, result, now.tv_sec + shift);
    ptrace(PTRACE_POKEDATA, thread, result + 8, is_legacy ? now.tv_nsec / 1000 : now.tv_nsec);
    // The kernel skips a system call with the number -1.
    registers->orig_rax = -1;
    registers->rax = 0;
    ptrace(PTRACE_SETREGS, thread, 0, registers);
}

static void trace(const volatile int64_t *shift) {
    int status;
    for (pid_t thread; (thread = waitpid(-1, &status, __WALL)) > 0;) {
        if (!WIFSTOPPED(status)) continue;
        int event = status >> 16;
        struct user_regs_struct registers;
        ptrace(PTRACE_GETREGS, thread, 0, &registers);
        if (event == PTRACE_EVENT_EXEC) hide_vdso(thread, registers.rsp);
        if (event == PTRACE_EVENT_SECCOMP) answer_system_call(thread, &registers, *shift);
        ptrace(PTRACE_CONT, thread, 0, event ? 0 : WSTOPSIG(status));
    }
}

static void trap_clock_calls(void) {
    struct sock_filter rules[] = {
        BPF_STMT(BPF_LD | BPF_W | BPF_ABS, offsetof(struct seccomp_data, nr)),
        BPF_JUMP(BPF_JMP | BPF_JEQ, SYS_gettimeofday, 5, 0),
        BPF_JUMP(BPF_JMP | BPF_JEQ, SYS_clock_gettime, 0, 3),
        BPF_STMT(BPF_LD | BPF_W | BPF_ABS, offsetof(struct seccomp_data, args[0])),
        BPF_JUMP(BPF_JMP | BPF_JEQ, CLOCK_REALTIME, 2, 0),
        BPF_JUMP(BPF_JMP | BPF_JEQ, CLOCK_BOOTTIME, 1, 0),
        BPF_STMT(BPF_RET, SECCOMP_RET_ALLOW),
        BPF_STMT(BPF_RET, SECCOMP_RET_TRACE),
    };
    struct sock_fprog filter = {sizeof rules / sizeof *rules, rules};
    if (prctl(PR_SET_NO_NEW_PRIVS, 1, 0, 0, 0) || prctl(PR_SET_SECCOMP, SECCOMP_MODE_FILTER, &filter)) err(1, "seccomp");
}

int main(int count, char **arguments) {
    if (count < 3) errx(64, "usage: shift-clocks FILE PROGRAM [ARGUMENT...]");
    const int64_t *shift = mmap(NULL, sizeof *shift, PROT_READ, MAP_SHARED, open(arguments[1], O_RDONLY | O_CLOEXEC), 0);
    int attached[2];
    if (shift == MAP_FAILED || pipe2(attached, O_CLOEXEC)) err(1, "%s", arguments[1]);
    prctl(PR_SET_PTRACER, PR_SET_PTRACER_ANY);
    if (fork() == 0) {
        long children = PTRACE_O_TRACECLONE | PTRACE_O_TRACEFORK | PTRACE_O_TRACEVFORK;
        if (ptrace(PTRACE_SEIZE, getppid(), 0, children | PTRACE_O_TRACEEXEC | PTRACE_O_TRACESECCOMP)) err(1, "ptrace");
        if (write(attached[1], "", 1) == 1) trace(shift);
        return 0;
    }
    close(attached[1]);
    if (read(attached[0], &(char){0}, 1) != 1) return 1;
    trap_clock_calls();
    execvp(arguments[2], arguments + 2);
    err(127, "%s", arguments[2]);
}
