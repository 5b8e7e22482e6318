import java.io.BufferedReader;
import java.io.InputStreamReader;
import org.apache.curator.framework.CuratorFramework;
import org.apache.curator.framework.CuratorFrameworkFactory;
import org.apache.curator.framework.recipes.leader.LeaderLatch;
import org.apache.curator.framework.recipes.leader.LeaderLatchListener;
import org.apache.curator.framework.state.SessionConnectionStateErrorPolicy;
import org.apache.curator.retry.RetryForever;

/**
 * Two candidates in a leader election, each with its own session. Prints a line whenever one of them gains or loses the
 * leadership or its connection. The argument is the connection string.
 *
 * Commands on standard input: "owner" prints whether the first candidate's session owns its node, and "leave" closes that
 * session.
 */
public class CuratorElection {
    static final int SESSION_MS = 120_000;

    static CuratorFramework connect(String servers, String name) {
        CuratorFramework client = CuratorFrameworkFactory.builder()
                .connectString(servers)
                .sessionTimeoutMs(SESSION_MS)
                .retryPolicy(new RetryForever(100))
                // By default a leader steps down at every disconnection. With this policy it leads as long as its session lasts.
                .connectionStateErrorPolicy(new SessionConnectionStateErrorPolicy())
                .build();
        client.getConnectionStateListenable().addListener((ignored, state) -> System.out.println(name + " " + state));
        client.start();
        return client;
    }

    static LeaderLatch enter(CuratorFramework client, String name) throws Exception {
        LeaderLatch latch = new LeaderLatch(client, "/election", name);
        latch.addListener(new LeaderLatchListener() {
            public void isLeader() {
                System.out.println(name + " leads");
            }

            public void notLeader() {
                System.out.println(name + " stopped leading");
            }
        });
        latch.start();
        while (latch.getOurPath() == null) Thread.sleep(20);
        return latch;
    }

    public static void main(String[] args) throws Exception {
        CuratorFramework first = connect(args[0], "first");
        LeaderLatch latch = enter(first, "first");
        latch.await();
        enter(connect(args[0], "second"), "second");
        long session = first.getZookeeperClient().getZooKeeper().getSessionId();
        System.out.println("session " + session);
        BufferedReader input = new BufferedReader(new InputStreamReader(System.in));
        for (String line = input.readLine(); line != null; line = input.readLine()) {
            if (line.equals("leave")) {
                first.close();
            } else {
                long owner = first.checkExists().forPath(latch.getOurPath()).getEphemeralOwner();
                System.out.println("owner " + owner + " " + latch.hasLeadership());
            }
        }
    }
}
