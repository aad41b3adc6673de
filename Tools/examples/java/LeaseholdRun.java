import java.io.IOException;
import java.nio.charset.StandardCharsets;
import java.util.ArrayList;
import java.util.List;
import java.util.Optional;
import java.util.concurrent.ArrayBlockingQueue;
import java.util.concurrent.BlockingQueue;

/**
 * Runs Java code while a child process, {@code leasehold run}, holds a lease. Needs Java 17, and {@code sh} and
 * {@code leasehold} on the path. The page "Use leases from Java" of the manual says what this does not promise.
 */
public final class LeaseholdRun {
    /** The fencing token, and the occurrence of a scheduled job. The occurrence is empty for other leases. */
    public record Grant(long token, String occurrence) {}

    /** Code that needs the lease. It must end when its thread is interrupted. */
    @FunctionalInterface
    public interface Work {
        void run(Grant grant) throws Exception;
    }

    /** The lease was not granted or was lost, or the work has thrown the exception that is the cause. */
    public static final class Failure extends Exception {
        private static final long serialVersionUID = 1;

        /** The exit status of {@code leasehold run}, such as 75 if the lease is held, or 79 if it was lost. */
        public final int status;

        private Failure(int status, Exception cause) {
            super("leasehold run exited with " + status, cause);
            this.status = status;
        }
    }

    /**
     * The command that stands in for the work. It writes one line for the grant, and one if it is told to stop. It
     * exits, and so ends the lease, only when its input ends: after the work has returned, or when the JVM has died.
     * After a stop it ignores further signals, because they would end its wait while the work still runs. It then
     * exits like a shell after SIGTERM, so that the shutdown of a leader does not count as a failure.
     */
    private static final String STAND_IN = """
        trap 'trap "" TERM INT HUP QUIT; echo stop; read -r result; exit 143' TERM INT HUP QUIT
        printf '%s %s\\n' "$LEASE_TOKEN" "$LEASE_OCCURRENCE"
        read -r result
        test "$result" = succeeded
        """;

    private final Process child;
    /** Receives one element: the line with the grant, or nothing if the child has ended without a grant. */
    private final BlockingQueue<Optional<String>> grantLine = new ArrayBlockingQueue<>(1);
    /** The thread that runs the work, or null before and after the work. Guarded by {@code this}. */
    private Thread worker;
    /** Whether the stand-in was told to stop, or has ended. Guarded by {@code this}. */
    private boolean isStopped;

    private LeaseholdRun(List<String> arguments) throws IOException {
        var command = new ArrayList<>(List.of("leasehold", "run"));
        command.addAll(arguments);
        command.addAll(List.of("--", "sh", "-c", STAND_IN));
        child = new ProcessBuilder(command).redirectError(ProcessBuilder.Redirect.INHERIT).start();
    }

    /**
     * Acquires a lease, runs the work on the calling thread, and releases the lease. A revocation or a loss of the
     * lease interrupts the work.
     *
     * @param arguments the name of the lease and the flags of {@code leasehold run}, except {@code --partitions},
     *     {@code --record} and {@code --output}
     * @return false if the work was skipped, because another run has completed this occurrence of the job
     * @throws InterruptedException if the application has interrupted the calling thread
     */
    public static boolean run(List<String> arguments, Work work) throws Failure, IOException, InterruptedException {
        var run = new LeaseholdRun(arguments);
        // Without the hook, a child that still waits for the lease would outlive the JVM.
        var hook = new Thread(run::terminateChild);
        try {
            Runtime.getRuntime().addShutdownHook(hook);
            var reader = new Thread(run::readOutput, "leasehold-run");
            reader.setDaemon(true);
            reader.start();
            return run.awaitGrantAndWork(work);
        } finally {
            run.terminateChild();
            run.endInput("");
            try {
                Runtime.getRuntime().removeShutdownHook(hook);
            } catch (IllegalStateException shuttingDown) {
                // The hook runs, and does no harm.
            }
        }
    }

    private boolean awaitGrantAndWork(Work work) throws Failure, InterruptedException {
        Optional<String> line = grantLine.take();
        Exception error = null;
        if (line.isPresent() && beginWork()) {
            try {
                String[] fields = line.get().split(" ", 2);
                work.run(new Grant(Long.parseLong(fields[0]), fields[1]));
            } catch (Exception thrown) {
                error = thrown;
            } finally {
                endWork();
            }
            if (error instanceof InterruptedException interruption && !wasStopped()) throw interruption;
        }
        endInput(error == null && !wasStopped() ? "succeeded\n" : "");
        int status = child.waitFor();
        if (status != 0) throw new Failure(status, error);
        return line.isPresent();
    }

    private void readOutput() {
        try (var output = child.inputReader(StandardCharsets.UTF_8)) {
            grantLine.add(Optional.ofNullable(output.readLine()).filter(line -> !line.equals("stop")));
            // A second line and the end of the output both mean that the work must stop.
            output.readLine();
        } catch (IOException unreadable) {
            grantLine.offer(Optional.empty());
        } finally {
            stopWork();
        }
    }

    /** Returns false if the stop has come first. */
    private synchronized boolean beginWork() {
        if (!isStopped) worker = Thread.currentThread();
        return !isStopped;
    }

    private synchronized void stopWork() {
        isStopped = true;
        if (worker != null) worker.interrupt();
    }

    private synchronized void endWork() {
        worker = null;
        // The interrupt was meant for the work, and must not reach the caller.
        if (isStopped) Thread.interrupted();
    }

    private synchronized boolean wasStopped() {
        return isStopped;
    }

    private void endInput(String result) {
        try (var input = child.getOutputStream()) {
            input.write(result.getBytes(StandardCharsets.UTF_8));
        } catch (IOException ended) {
            // The stand-in has ended or never started. The child's exit status says why.
        }
    }

    /** Sends SIGTERM. {@code Process.destroy} would also close the pipes, and so release the lease during the work. */
    private void terminateChild() {
        child.toHandle().destroy();
    }
}
