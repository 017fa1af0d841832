import io.aeron.driver.Configuration;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.locks.LockSupport;
import org.agrona.concurrent.AgentInvoker;
import org.agrona.concurrent.IdleStrategy;

/**
 * Runs several of Aeron's agents on one thread, as that thread's idle strategy. With fewer cores than agents, this
 * saves the switches between threads. Agents block on each other while they start, so each has a thread until merge().
 */
final class Agents implements IdleStrategy {
    private static final int DRIVER_ROUNDS = Integer.getInteger("peer.driver.rounds");

    private final IdleStrategy idle = newIdleStrategy();
    private final List<Thread> starters = new ArrayList<>();
    private final List<AgentInvoker> others = new ArrayList<>();
    private final AgentInvoker driver;
    private volatile boolean starting = true, merged;

    static IdleStrategy newIdleStrategy() {
        return Configuration.agentIdleStrategy(System.getProperty("peer.idle"), null);
    }

    /** Here and in add(), null stands for an agent that is configured to have its own thread. */
    Agents(AgentInvoker driver) {
        this.driver = driver;
        if (driver != null) start(driver);
    }

    void add(AgentInvoker agent) {
        if (agent == null) return;
        others.add(0, agent); // a request passes the agents in the reverse order of their start
        start(agent);
    }

    private void start(AgentInvoker agent) {
        Thread starter = new Thread(() -> {
            agent.start();
            while (starting)
                if (agent.invoke() == 0) LockSupport.parkNanos(500_000);
        });
        starters.add(starter);
        starter.start();
    }

    void merge() throws InterruptedException {
        starting = false;
        for (Thread starter : starters) starter.join();
        merged = true;
    }

    /** The driver moves few datagrams in a round. Repeating it sends the log before the archive blocks in a sync. */
    private int drive() {
        int rounds = 0;
        while (driver != null && rounds < DRIVER_ROUNDS && driver.invoke() > 0) rounds++;
        return rounds;
    }

    @Override
    public void idle(int work) {
        if (!merged) {
            if (work == 0) LockSupport.parkNanos(500_000);
            return;
        }
        work += drive();
        for (AgentInvoker agent : others)
            if (agent.invoke() > 0) work += 1 + drive();
        idle.idle(work);
    }

    @Override
    public void idle() {
        idle(0);
    }

    @Override
    public void reset() {
        idle.reset();
    }
}
