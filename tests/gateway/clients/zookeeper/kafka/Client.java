import java.time.Duration;
import java.util.List;
import java.util.Map;
import java.util.Scanner;
import org.apache.kafka.clients.admin.Admin;
import org.apache.kafka.clients.admin.AlterConfigOp;
import org.apache.kafka.clients.admin.ConfigEntry;
import org.apache.kafka.clients.admin.NewTopic;
import org.apache.kafka.clients.consumer.KafkaConsumer;
import org.apache.kafka.clients.producer.KafkaProducer;
import org.apache.kafka.clients.producer.ProducerRecord;
import org.apache.kafka.common.KafkaFuture;
import org.apache.kafka.common.TopicPartition;
import org.apache.kafka.common.config.ConfigResource;
import org.apache.kafka.common.serialization.IntegerDeserializer;
import org.apache.kafka.common.serialization.IntegerSerializer;

/** The client of kafka.sh. It answers each word on its input with a number, or with an error. */
public class Client {
  static final int PARTITIONS = 6;
  static final String TOPIC = "trial";
  static final String SETTING = "num.io.threads";
  static final ConfigResource BROKER = new ConfigResource(ConfigResource.Type.BROKER, "1");
  static final Map<String, Object> SETTINGS =
      Map.of(
          "bootstrap.servers", "127.0.0.1:9091,127.0.0.1:9092,127.0.0.1:9093",
          "acks", "all",
          "delivery.timeout.ms", 240_000,
          "auto.offset.reset", "earliest",
          "enable.metrics.push", false);
  static final Admin ADMIN = Admin.create(SETTINGS);
  static final Thread WRITER = new Thread(Client::write);
  static volatile int acknowledged;
  static volatile boolean stopping;

  static void write() {
    var numbers = new IntegerSerializer();
    try (var producer = new KafkaProducer<>(SETTINGS, numbers, numbers)) {
      for (; !stopping; acknowledged++) {
        int partition = acknowledged % PARTITIONS;
        producer.send(new ProducerRecord<>(TOPIC, partition, 0, acknowledged)).get();
        Thread.sleep(50);
      }
    } catch (Exception e) {
      e.printStackTrace();
    }
  }

  /** Stops the writer, and counts the messages. Each must come once, and in order. */
  static int readAll() throws Exception {
    stopping = true;
    WRITER.join();
    int count = 0;
    var numbers = new IntegerDeserializer();
    try (var consumer = new KafkaConsumer<>(SETTINGS, numbers, numbers)) {
      for (int number = 0; number < PARTITIONS; number++) {
        var partition = new TopicPartition(TOPIC, number);
        consumer.assign(List.of(partition));
        long end = consumer.endOffsets(List.of(partition)).get(partition);
        int next = number;
        while (consumer.position(partition) < end) {
          for (var message : consumer.poll(Duration.ofSeconds(1))) {
            if (message.value() != next) {
              throw new Exception(message.value() + " instead of " + next);
            }
            next += PARTITIONS;
            count++;
          }
        }
      }
    }
    return count;
  }

  static int replicasInSync() throws Exception {
    var topic = ADMIN.describeTopics(List.of(TOPIC)).allTopicNames().get().get(TOPIC);
    return topic.partitions().stream().mapToInt(partition -> partition.isr().size()).sum();
  }

  static int finish(KafkaFuture<Void> change) throws Exception {
    change.get();
    return 0;
  }

  static Object answer(String word) throws Exception {
    var topic = new NewTopic(TOPIC, PARTITIONS, (short) 3);
    var change = new AlterConfigOp(new ConfigEntry(SETTING, "3"), AlterConfigOp.OpType.SET);
    return switch (word) {
      case "brokers" -> ADMIN.describeCluster().nodes().get().size();
      case "controller" -> ADMIN.describeCluster().controller().get().id();
      case "topics" -> ADMIN.listTopics().names().get().size();
      case "in-sync" -> replicasInSync();
      case "setting" ->
          ADMIN.describeConfigs(List.of(BROKER)).all().get().get(BROKER).get(SETTING).value();
      case "acknowledged" -> acknowledged;
      case "read" -> readAll();
      case "create" -> finish(ADMIN.createTopics(List.of(topic)).all());
      case "delete" -> finish(ADMIN.deleteTopics(List.of(TOPIC)).all());
      case "configure" ->
          finish(ADMIN.incrementalAlterConfigs(Map.of(BROKER, List.of(change))).all());
      case "write" -> {
        WRITER.start();
        yield 0;
      }
      default -> throw new Exception("unknown word " + word);
    };
  }

  public static void main(String[] arguments) {
    for (var input = new Scanner(System.in); input.hasNext(); ) {
      try {
        System.out.println(answer(input.next()));
      } catch (Exception e) {
        System.out.println(e.toString().replace('\n', ' '));
      }
    }
    System.exit(0);
  }
}
