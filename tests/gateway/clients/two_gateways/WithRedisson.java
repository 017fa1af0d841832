// Redisson as a client of Sentinel, with an RLock that its watchdog renews for 30 s, and a topic.
import java.io.FileInputStream;
import java.nio.file.Path;
import java.security.KeyStore;
import java.security.cert.CertificateFactory;
import javax.net.ssl.TrustManagerFactory;
import org.redisson.Redisson;
import org.redisson.api.RLock;
import org.redisson.api.RTopic;
import org.redisson.api.RedissonClient;
import org.redisson.client.RedisException;
import org.redisson.client.codec.StringCodec;
import org.redisson.config.Config;

public class WithRedisson extends Holder {
    static TrustManagerFactory trust() throws Exception {
        KeyStore authorities = KeyStore.getInstance("PKCS12");
        authorities.load(null);
        authorities.setCertificateEntry("listeners",
            CertificateFactory.getInstance("X.509").generateCertificate(new FileInputStream("app/ca.crt")));
        TrustManagerFactory trust = TrustManagerFactory.getInstance("PKIX");
        trust.init(authorities);
        return trust;
    }

    public static void main(String[] arguments) throws Exception {
        Config config = new Config().setCodec(StringCodec.INSTANCE).setSslTrustManagerFactory(trust())
            .setSslKeystore(Path.of("app/key.p12").toUri().toURL()).setSslKeystorePassword("changeit");
        config.useSentinelServers().setMasterName("mymaster")
            .setMasterConnectionMinimumIdleSize(2).setSlaveConnectionMinimumIdleSize(2) // fewer handshakes
            .addSentinelAddress("rediss://" + ADDRESSES[0], "rediss://" + ADDRESSES[1]);
        RedissonClient client = Redisson.create(config);
        RTopic news = client.getTopic("news");
        news.addListener(String.class, (channel, key) -> say("saw " + key));
        RLock lock = client.getLock("lock");
        say("waiting");
        lock.lock();
        hold(key -> {
            client.getBucket(key).set("1");
            news.publish(key);
        }, RedisException.class);
        lock.unlock(); // throws if the lock is lost
        System.exit(0);
    }
}
