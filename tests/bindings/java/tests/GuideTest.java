import static org.junit.Assert.assertEquals;

import java.io.BufferedReader;
import java.util.List;
import org.junit.Test;

/** The leader and the follower of the guide. own.sh runs its other examples. */
public class GuideTest extends WithCluster {
  @Test
  public void leaderCampaignsAgainAndFollowerSeesIt() throws Exception {
    BufferedReader leader = startJava(List.of("Database", "first")).inputReader();
    assertEquals("leading", leader.readLine());
    BufferedReader follower = startJava(List.of("Database")).inputReader();
    assertEquals("leader first", follower.readLine());
    String cli = System.getenv("CLI");
    outputOf(new ProcessBuilder(cli, "force-release", "db", "--election", "--yes").start(), 0);
    assertEquals("campaigning again", leader.readLine());
    assertEquals("leading", leader.readLine());
    assertEquals("nobody", follower.readLine());
    assertEquals("leader first", follower.readLine());
  }
}
