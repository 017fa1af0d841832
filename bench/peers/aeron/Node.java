import io.aeron.archive.Archive;
import io.aeron.archive.client.AeronArchive;
import io.aeron.cluster.ConsensusModule;
import io.aeron.cluster.ElectionState;
import io.aeron.cluster.service.Cluster;
import io.aeron.cluster.service.ClusteredServiceContainer;
import io.aeron.driver.MediaDriver;
import java.io.File;
import java.util.Arrays;
import java.util.Comparator;
import org.agrona.concurrent.NoOpLock;

/** One of three nodes on loopback: Node MEMBER BASE-PORT DIRECTORY. It prints its role when the client has connected. */
final class Node {
    static final int MEMBERS = 3;
    static final String ANY_PORT = "aeron:udp?endpoint=127.0.0.1:0";
    private static final String LOCAL = "aeron:ipc?term-length=64k";

    /** In the order of Aeron's list of members. */
    enum Port { INGRESS, CONSENSUS, LOG, CATCH_UP, ARCHIVE }

    static String endpoint(int basePort, int member, Port port) {
        return "127.0.0.1:" + (basePort + 10 * port.ordinal() + member + 1);
    }

    private static String members(int basePort) {
        StringBuilder list = new StringBuilder();
        for (int member = 0; member < MEMBERS; member++) {
            list.append(member);
            for (Port port : Port.values()) list.append(',').append(endpoint(basePort, member, port));
            list.append('|');
        }
        return list.toString();
    }

    private static AeronArchive.Context localArchive() {
        return new AeronArchive.Context().lock(NoOpLock.INSTANCE).controlRequestChannel(LOCAL).controlResponseChannel(LOCAL);
    }

    /**
     * Stands in for the purge after a snapshot, at no cost to Aeron. A log that only grows needs new pages all the time,
     * which takes a fifth of the CPU time in a virtual machine. A segment's name is RECORDING-POSITION.rec.
     */
    private static void dropOldSegments(File archive) {
        File[] segments = archive.listFiles((directory, name) -> name.endsWith(".rec"));
        Arrays.sort(segments, Comparator.comparingLong(file -> Long.parseLong(file.getName().split("[-.]")[1])));
        for (int i = 0; i < segments.length - 2; i++) segments[i].delete();
    }

    public static void main(String[] arguments) throws InterruptedException {
        int member = Integer.parseInt(arguments[0]), basePort = Integer.parseInt(arguments[1]);
        File clusterDirectory = new File(arguments[2], "cluster");
        Agents agents = new Agents(MediaDriver.launch().sharedAgentInvoker());
        Archive archive = Archive.launch(new Archive.Context()
            .archiveDir(new File(arguments[2], "archive"))
            .controlChannel("aeron:udp?endpoint=" + endpoint(basePort, member, Port.ARCHIVE))
            .localControlChannel(LOCAL)
            .replicationChannel(ANY_PORT)
            .archiveClientContext(new AeronArchive.Context().controlResponseChannel(ANY_PORT))
            .idleStrategySupplier(Agents::newIdleStrategy));
        agents.add(archive.invoker());
        ConsensusModule.Context consensus = new ConsensusModule.Context()
            .clusterMemberId(member)
            .clusterMembers(members(basePort))
            .clusterDir(clusterDirectory)
            .replicationChannel(ANY_PORT)
            .archiveContext(localArchive())
            .useAgentInvoker(Boolean.getBoolean("peer.consensus.invoker"))
            .idleStrategySupplier(Agents::newIdleStrategy)
            .errorHandler(Throwable::printStackTrace);
        Locks locks = new Locks();
        ClusteredServiceContainer.launch(new ClusteredServiceContainer.Context()
            .clusterDir(clusterDirectory)
            .clusteredService(locks)
            .archiveContext(localArchive())
            .idleStrategySupplier(() -> agents)
            .errorHandler(Throwable::printStackTrace));
        agents.add(ConsensusModule.launch(consensus).conductorAgentInvoker());
        while (ElectionState.get(consensus.electionStateCounter()) != ElectionState.CLOSED) Thread.sleep(20);
        System.out.println("elected");
        locks.connected.await(); // opening a session blocks on the driver, so a merged node takes no second client
        agents.merge();
        System.out.println("ready as " + Cluster.Role.get(consensus.clusterNodeRoleCounter()));
        for (;; Thread.sleep(100)) dropOldSegments(archive.context().archiveDir());
    }
}
