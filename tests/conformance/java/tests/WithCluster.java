import conclave.Client;
import conclave.ClientOptions;
import conclave.LockOptions;
import java.time.Duration;
import java.util.concurrent.Callable;
import org.junit.After;
import org.junit.Before;
import org.junit.Rule;
import org.junit.rules.TestName;
import org.junit.rules.Timeout;

/** Gives each test a client and a name of its own. own.sh starts the cluster. */
public abstract class WithCluster {
  static final Duration HOUR = Duration.ofHours(1);
  static final ClientOptions PATIENT = new ClientOptions().timeout(Duration.ofSeconds(60));

  /** A lock that a test leaks stays held, and a pause loses none. */
  static final LockOptions LONG = new LockOptions().ttl(HOUR);

  static final LockOptions KEPT = new LockOptions().ttl(HOUR).keep(HOUR);
  static final int ROUNDS = System.getenv("FULL") == null ? 200 : 5000;

  @Rule public final TestName test = new TestName();
  @Rule public final Timeout limit = Timeout.seconds(120);

  Client client;
  String name;

  @Before
  public void openClient() {
    client = Client.open(PATIENT);
    name = test.getMethodName();
  }

  @After
  public void closeClient() {
    client.close();
  }

  /** The rule `limit` ends the wait. */
  static void eventually(Callable<Boolean> condition) throws Exception {
    while (!condition.call()) {
      Thread.sleep(2);
    }
  }
}
