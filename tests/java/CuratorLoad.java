import java.util.concurrent.Callable;
import org.apache.curator.framework.CuratorFramework;
import org.apache.curator.framework.CuratorFrameworkFactory;
import org.apache.curator.framework.recipes.leader.LeaderLatch;
import org.apache.curator.framework.recipes.leader.LeaderLatchListener;
import org.apache.curator.framework.state.ConnectionState;
import org.apache.curator.retry.ExponentialBackoffRetry;

/**
 * A steady load and a leader latch through Curator, with the retry policy of its introduction, for the table of faults.
 * The arguments are the connection string and the session timeout in milliseconds.
 * tests/src/faults/clients.ts describes the lines that it prints.
 */
public class CuratorLoad {
    static void call(Callable<?> send) throws InterruptedException {
        new Thread(() -> {
            long began = System.nanoTime();
            try {
                send.call();
                System.out.println("succeeded " + (System.nanoTime() - began) / 1_000_000);
            } catch (Exception error) {
                System.out.println("failed " + (System.nanoTime() - began) / 1_000_000 + " " + error.getClass().getSimpleName());
            }
        }).start();
        Thread.sleep(200);
    }

    public static void main(String[] args) throws Exception {
        CuratorFramework client = CuratorFrameworkFactory.builder()
                .connectString(args[0])
                .sessionTimeoutMs(Integer.parseInt(args[1]))
                .ensembleTracker(false)
                .retryPolicy(new ExponentialBackoffRetry(1000, 3))
                .build();
        client.getConnectionStateListenable().addListener((ignored, state) -> {
            if (state == ConnectionState.LOST) System.out.println("lost session");
        });
        client.start();
        client.blockUntilConnected();
        client.create().forPath("/key");
        LeaderLatch latch = new LeaderLatch(client, "/election");
        latch.addListener(new LeaderLatchListener() {
            public void isLeader() {
                System.out.println("ready");
            }

            public void notLeader() {
                System.out.println("lost leadership");
            }
        });
        latch.start();
        while (true) {
            call(() -> client.setData().forPath("/key", new byte[5]));
            call(() -> client.getData().forPath("/key"));
        }
    }
}
