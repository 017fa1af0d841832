import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;

/** The CPU time of the servers and of this process, and the machine's steal time, at one moment. */
record Usage(long serversNs, long ownNs, long stealTicks, long allTicks) {
    private static final int STEAL_COLUMN = 8; // in /proc/stat

    private static long cpuNs(ProcessHandle process) {
        return process.info().totalCpuDuration().orElseThrow().toNanos();
    }

    /** Takes process ids, separated by commas. */
    static Usage read(String servers) throws IOException {
        long serversNs = 0, allTicks = 0;
        for (String id : servers.split(","))
            if (!id.isEmpty()) serversNs += cpuNs(ProcessHandle.of(Long.parseLong(id)).orElseThrow());
        String[] ticks = Files.readAllLines(Path.of("/proc/stat")).get(0).split(" +");
        for (int column = 1; column <= STEAL_COLUMN; column++) allTicks += Long.parseLong(ticks[column]);
        return new Usage(serversNs, cpuNs(ProcessHandle.current()), Long.parseLong(ticks[STEAL_COLUMN]), allTicks);
    }
}
