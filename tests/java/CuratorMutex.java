import org.apache.curator.framework.CuratorFramework;
import org.apache.curator.framework.CuratorFrameworkFactory;
import org.apache.curator.framework.recipes.locks.InterProcessMutex;
import org.apache.curator.retry.RetryForever;

/** Takes the mutex at a path, and holds it until its input ends: `CuratorMutex SERVERS PATH`. */
public class CuratorMutex {
    public static void main(String[] args) throws Exception {
        try (CuratorFramework curator = CuratorFrameworkFactory.newClient(args[0], new RetryForever(100))) {
            curator.start();
            InterProcessMutex lock = new InterProcessMutex(curator, args[1]);
            lock.acquire();
            System.out.println("held");
            System.in.read();
            lock.release();
        }
    }
}
