// An unmodified LeaderElector of fabric8's Kubernetes client. It has the arguments and the output of `elector.go`.
import io.fabric8.kubernetes.client.Config;
import io.fabric8.kubernetes.client.KubernetesClientBuilder;
import io.fabric8.kubernetes.client.extended.leaderelection.LeaderCallbacks;
import io.fabric8.kubernetes.client.extended.leaderelection.LeaderElectionConfigBuilder;
import io.fabric8.kubernetes.client.extended.leaderelection.resourcelock.LeaseLock;
import java.io.File;
import java.time.Duration;
import java.time.Instant;

public class Elector {
    static void report(String event) {
        var now = Instant.now();
        System.out.printf("%s %d.%09d%n", event, now.getEpochSecond(), now.getNano());
    }

    static Duration seconds(String text) {
        return Duration.ofSeconds(Long.parseLong(text));
    }

    public static void main(String[] arguments) {
        Duration duration = seconds(arguments[3]), renewDeadline = seconds(arguments[4]), retryPeriod = seconds(arguments[5]);
        // The elector checks its renew deadline only between attempts, and an attempt has two requests.
        var connection = Config.fromKubeconfig(new File(arguments[0]));
        connection.setRequestTimeout((int) duration.minus(renewDeadline).minus(retryPeriod).toMillis() / 2);
        connection.setRequestRetryBackoffLimit(0);
        var client = new KubernetesClientBuilder().withConfig(connection).build();
        var config = new LeaderElectionConfigBuilder()
            .withName(arguments[1])
            .withLock(new LeaseLock("default", arguments[1], arguments[2]))
            .withLeaseDuration(duration)
            .withRenewDeadline(renewDeadline)
            .withRetryPeriod(retryPeriod)
            .withLeaderCallbacks(new LeaderCallbacks(() -> report("started"), () -> report("stopped"), leader -> {}))
            .build();
        var elector = client.leaderElector().withConfig(config).build();
        report("ready");
        elector.run();
        System.exit(0);
    }
}
