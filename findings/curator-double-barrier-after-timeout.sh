#!/bin/sh
# Software:  Curator 5.4.0, ZooKeeper 3.8.0 (Debian 12; both and a JDK are installed if missing, needs root)
# Expected:  `DistributedDoubleBarrier.enter(time, unit)` returns true once all members have entered, and false if the time
#            elapses first (its Javadoc). After false, the caller has not entered.
# Seen:      A caller that got false still counts as a member. The next caller gets true at once, as the only one that waits
#            at a barrier for two. The first caller cannot try again: it gets NodeExistsException.
# Hurts:     Work that needs all members starts with some of them.
set -eu
dir=$(mktemp -d)
trap 'rm -rf "$dir"' EXIT
cd "$dir"
dpkg -s zookeeper libcurator-recipes-java default-jdk-headless >/dev/null 2>&1 ||
  apt-get install -qqy "zookeeper=3.8.0*" "libcurator-recipes-java=5.4.0*" default-jdk-headless >/dev/null
port=$(python3 -c 'import socket; s = socket.create_server(("127.0.0.1", 0)); print(s.getsockname()[1])')
printf 'tickTime=500\ndataDir=%s/data\nclientPort=%s\nclientPortAddress=127.0.0.1\n' "$dir" "$port" >zoo.cfg
java -Xmx128m -Dzookeeper.admin.enableServer=false -cp /usr/share/java/zookeeper.jar \
  org.apache.zookeeper.server.ZooKeeperServerMain zoo.cfg >server.log 2>&1 &
trap 'kill $! 2>/dev/null || true; wait; rm -rf "$dir"' EXIT

cat >Try.java <<'END'
import java.util.List;
import java.util.concurrent.TimeUnit;
import org.apache.curator.framework.CuratorFrameworkFactory;
import org.apache.curator.framework.recipes.barriers.DistributedDoubleBarrier;
import org.apache.curator.retry.RetryOneTime;
import org.apache.zookeeper.KeeperException;

public class Try {
    static DistributedDoubleBarrier member(String port) throws Exception {
        var client = CuratorFrameworkFactory.newClient("127.0.0.1:" + port, new RetryOneTime(100));
        client.start();
        client.blockUntilConnected();
        return new DistributedDoubleBarrier(client, "/start", 2);
    }

    static String enter(DistributedDoubleBarrier barrier) throws Exception {
        try {
            return String.valueOf(barrier.enter(1, TimeUnit.SECONDS));
        } catch (KeeperException error) {
            return error.code().name();
        }
    }

    public static void main(String[] args) throws Exception {
        var first = member(args[0]);
        var seen = List.of(enter(first), enter(first), enter(member(args[0])));
        System.out.println("the first member, the first again, the second: " + seen);
        System.exit(seen.equals(List.of("false", "NODEEXISTS", "true")) ? 0 : 1);
    }
}
END
timeout 90 java -cp '/usr/share/java/*' Try.java "$port" 2>client.log
