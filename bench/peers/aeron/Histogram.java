import java.util.Locale;

/** Counts latencies. A bucket is the exponent of a float and its first seven bits, so it is under 1 % wide. */
final class Histogram {
    private static final int DROPPED_BITS = 16;

    private final int[] buckets = new int[1 << (31 - DROPPED_BITS)];
    private long count;

    void add(long ns) {
        buckets[Float.floatToRawIntBits(ns) >> DROPPED_BITS]++;
        count++;
    }

    private double quantileUs(double share) {
        int bucket = 0;
        for (long seen = buckets[0]; seen < share * count; seen += buckets[bucket]) bucket++;
        return Float.intBitsToFloat(bucket << DROPPED_BITS) / 1e3;
    }

    String json() {
        return String.format(Locale.ROOT,
            "{\"count\": %d, \"p50_us\": %.2f, \"p90_us\": %.2f, \"p99_us\": %.2f, \"p999_us\": %.2f, \"max_us\": %.2f}",
            count, quantileUs(0.5), quantileUs(0.9), quantileUs(0.99), quantileUs(0.999), quantileUs(1));
    }
}
