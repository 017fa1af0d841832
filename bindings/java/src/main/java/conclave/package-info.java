/**
 * Locks, leases, elections, keys and watches of a Conclave cluster.
 *
 * <pre>{@code
 * try (Client client = Client.open(); Lock lock = client.lock("{report}")) {
 *   client.put("{report}/progress", "step 1", new WriteOptions().ifToken(lock));
 * }
 * }</pre>
 *
 * <p>Threads share a {@link conclave.Client}, which has blocking calls and futures. A {@link
 * conclave.PolledClient} belongs to one thread, and makes no garbage.
 *
 * <h2>Arguments and errors</h2>
 *
 * <p>No argument may be null. Strings are sent as UTF-8, so an unpaired surrogate is an error.
 * Durations are rounded up to milliseconds, and must not be negative. A call reads its options when
 * it starts. You can use them again, and threads can share options that nobody changes.
 *
 * <p>Errors are subclasses of the unchecked {@link conclave.ConclaveException}. A method that
 * returns a future reports them through it, except for those of the previous paragraph.
 *
 * <h2>The native library</h2>
 *
 * <p>The jar contains a library for Linux with glibc 2.28 or later, on the kind of processor that
 * has built it. The client unpacks it into {@code java.io.tmpdir}, loads it, and deletes the file.
 * If that folder is mounted with {@code noexec}, set the system property {@code conclave.library}
 * to another folder, or to a copy of the jar's {@code libconclave-jni.so}.
 *
 * <p>Java warns about native libraries, unless you start it with {@code
 * --enable-native-access=ALL-UNNAMED}, or on the module path {@code
 * --enable-native-access=conclave}.
 */
package conclave;
