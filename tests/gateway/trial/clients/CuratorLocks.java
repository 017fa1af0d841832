// CuratorLocks lock|latch: InterProcessMutex or LeaderLatch. workload.py describes what a workload gets.
import java.io.IOException;
import java.util.Locale;
import java.util.concurrent.TimeUnit;
import org.apache.curator.framework.CuratorFramework;
import org.apache.curator.framework.CuratorFrameworkFactory;
import org.apache.curator.framework.recipes.leader.LeaderLatch;
import org.apache.curator.framework.recipes.locks.InterProcessMutex;
import org.apache.curator.framework.state.ConnectionState;
import org.apache.curator.retry.RetryForever;
import org.apache.zookeeper.Testable;
import org.apache.zookeeper.WatchedEvent;
import org.apache.zookeeper.Watcher;
import org.apache.zookeeper.ZooKeeper;
import org.apache.zookeeper.data.Stat;

public class CuratorLocks {
    static final int TIMEOUT_MS = 6000;
    static final String PARENT = "/" + System.getenv("WORKLOAD");
    static CuratorFramework client;

    static class Mutex extends InterProcessMutex {
        Mutex() {
            super(client, PARENT);
        }

        String path() {
            return getLockPath();
        }
    }

    // If it reconnects while it creates its node, it can create a second one, and delete the first while it leads.
    static class Latch extends LeaderLatch {
        volatile boolean mayReplaceNode;

        Latch() {
            super(CuratorLocks.client, PARENT);
        }

        @Override
        protected void handleStateChange(ConnectionState state) {
            if (state == ConnectionState.RECONNECTED && getOurPath() == null) mayReplaceNode = true;
            super.handleStateChange(state);
        }
    }

    // Curator gives a session up by injecting its expiry. If the server's handshake arrives at that moment, the client of
    // ZooKeeper 3.9 hangs for ever, with any server. So this one only tells Curator, which then closes it as usual.
    static class Handle extends ZooKeeper {
        Handle(String servers, int timeoutMs, Watcher watcher, boolean readOnly) throws IOException {
            super(servers, timeoutMs, watcher, readOnly);
        }

        @Override
        public Testable getTestable() {
            Testable original = super.getTestable();
            return new Testable() {
                @Override
                public void injectSessionExpiration() {
                    queueEvent(new WatchedEvent(Watcher.Event.EventType.None, Watcher.Event.KeeperState.Expired, null));
                }

                @Override
                public void queueEvent(WatchedEvent event) {
                    original.queueEvent(event);
                }
            };
        }
    }

    static double now() {
        return System.nanoTime() / 1e9; // CLOCK_MONOTONIC
    }

    static void record(String event, String format, Object... values) {
        String fields = String.format(Locale.ROOT, format, values);
        System.out.println(String.format(Locale.ROOT, "{'t': %f, 'event': '%s', %s}", now(), event, fields).replace('\'', '"'));
    }

    // Returns the token, or 0. Curator replaces a session silently, and then the node is promised to nobody.
    static long confirm(String path, long claim) throws Exception {
        double asked = now();
        ZooKeeper session = client.getZookeeperClient().getZooKeeper();
        Stat stat = session.exists(path, false);
        if (stat == null) record("gone", "'claim': %d", claim);
        if (stat == null || stat.getEphemeralOwner() != session.getSessionId()) return 0;
        record("promised", "'claim': %d, 'asked': %f, 'ttl': %f", claim, asked, session.getSessionTimeout() / 1000.0 * 2 / 3);
        return stat.getCzxid();
    }

    static void hold(String path, long claim, double asked) throws Exception {
        try {
            long token = confirm(path, claim);
            if (token == 0) return;
            record("acquired", "'claim': %d, 'asked': %f, 'token': %d", claim, asked, token);
            double end = now() + (Math.random() < 0.02 ? TIMEOUT_MS / 1000.0 : Math.random() * 0.17);
            do Thread.sleep(50);
            while (confirm(path, claim) != 0 && now() < end);
        } finally {
            record("releasing", "'claim': %d", claim);
        }
    }

    static void lock(long claim, double asked) throws Exception {
        Mutex mutex = new Mutex();
        if (!mutex.acquire(2 * TIMEOUT_MS, TimeUnit.MILLISECONDS)) return;
        try {
            hold(mutex.path(), claim, asked);
        } finally {
            mutex.release();
        }
    }

    static void lead(long claim, double asked) throws Exception {
        try (Latch latch = new Latch()) {
            latch.start();
            if (latch.await(2 * TIMEOUT_MS, TimeUnit.MILLISECONDS) && !latch.mayReplaceNode)
                hold(latch.getLastPathIsLeader(), claim, asked);
        }
    }

    static void connect() {
        System.setProperty("zookeeper.client.secure", "true");
        System.setProperty("zookeeper.clientCnxnSocket", "org.apache.zookeeper.ClientCnxnSocketNetty");
        System.setProperty("zookeeper.sasl.client", "false");
        System.setProperty("zookeeper.ssl.keyStore.location", "app/key.p12");
        System.setProperty("zookeeper.ssl.keyStore.password", "trial");
        System.setProperty("zookeeper.ssl.trustStore.location", "app/ca.crt");
        System.setProperty("zookeeper.ssl.trustStore.type", "PEM");
        client = CuratorFrameworkFactory.builder().connectString(System.getenv("WORKLOAD_ZOOKEEPER")).zookeeperFactory(Handle::new)
            .sessionTimeoutMs(TIMEOUT_MS).connectionTimeoutMs(TIMEOUT_MS).retryPolicy(new RetryForever(200)).build();
        client.start();
    }

    public static void main(String[] arguments) throws Exception {
        connect();
        for (long claim = 1;; claim++) {
            double asked = now();
            try {
                if (arguments[0].equals("lock")) lock(claim, asked);
                else lead(claim, asked);
            } catch (Exception error) {
                error.printStackTrace();
                record("failed", "'asked': %f, 'error': '%s'", asked, error.getClass().getSimpleName());
            }
            Thread.sleep(100 + (long) (Math.random() * 200));
        }
    }
}
