// Lettuce as a client of Sentinel, with a lock by SET NX, and a subscription.
import io.lettuce.core.*;
import io.lettuce.core.pubsub.RedisPubSubAdapter;
import java.io.File;

public class WithLettuce extends Holder {
    static final String IF_OWNER = "if redis.call('get', KEYS[1]) ~= ARGV[1] then return 0 end ";
    static final String[] LOCK = {"lock"};

    public static void main(String[] arguments) throws Exception {
        RedisClient client = RedisClient.create("rediss-sentinel://" + String.join(",", ADDRESSES) + "#mymaster");
        SslOptions tls = SslOptions.builder().trustManager(new File("app/ca.crt"))
            .keyManager(new File("app/tls.crt"), new File("app/tls.key"), null).build();
        client.setOptions(ClientOptions.builder().sslOptions(tls).build());
        var subscription = client.connectPubSub();
        subscription.addListener(new RedisPubSubAdapter<>() {
            @Override
            public void message(String channel, String key) {
                say("saw " + key);
            }
        });
        subscription.sync().subscribe("news");
        var redis = client.connect().sync();
        say("waiting");
        for (String reply = null; reply == null; Thread.sleep(100)) {
            try {
                reply = redis.set(LOCK[0], NAME, SetArgs.Builder.nx().ex(TTL));
            } catch (RedisException error) { // a command can fail with its connection
                System.err.println(error);
            }
        }
        hold(key -> {
            String renew = IF_OWNER + "return redis.call('expire', KEYS[1], " + TTL + ")";
            if (!redis.<Boolean>eval(renew, ScriptOutputType.BOOLEAN, LOCK, NAME)) throw new Exception("the lock is lost");
            redis.set(key, "1");
            redis.publish("news", key);
        }, RedisException.class);
        boolean wasOwner = redis.eval(IF_OWNER + "return redis.call('del', KEYS[1])", ScriptOutputType.BOOLEAN, LOCK, NAME);
        System.exit(wasOwner ? 0 : 1);
    }
}
