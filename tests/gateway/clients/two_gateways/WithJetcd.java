// jetcd with both endpoints: a lease, the service Lock, and a watch.
import io.etcd.jetcd.*;
import io.etcd.jetcd.options.WatchOption;
import io.etcd.jetcd.support.Observers;
import java.io.File;
import java.nio.charset.StandardCharsets;
import java.util.concurrent.ExecutionException;

public class WithJetcd extends Holder {
    static ByteSequence bytes(String text) {
        return ByteSequence.from(text, StandardCharsets.UTF_8);
    }

    public static void main(String[] arguments) throws Exception {
        Client client = Client.builder().endpoints("https://" + ADDRESSES[0], "https://" + ADDRESSES[1])
            .sslContext(tls -> tls.trustManager(new File("app/ca.crt"))
                .keyManager(new File("app/tls.crt"), new File("app/tls.key")))
            .build();
        long lease = client.getLeaseClient().grant(TTL).get().getID();
        client.getLeaseClient().keepAlive(lease, Observers.observer(response -> {}));
        client.getWatchClient().watch(bytes("data/"), WatchOption.builder().isPrefix(true).build(),
            response -> response.getEvents().forEach(event -> say("saw " + event.getKeyValue().getKey())));
        say("waiting");
        client.getLockClient().lock(bytes("lock"), lease).get();
        hold(key -> client.getKVClient().put(bytes(key), bytes("1")).get(), ExecutionException.class);
        client.getLeaseClient().revoke(lease).get(); // throws if the lease has ended
        System.exit(0);
    }
}
