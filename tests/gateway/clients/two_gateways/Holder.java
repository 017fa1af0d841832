// What the programs in Java share. run.sh describes what they get and print.
import java.io.File;

class Holder {
    static final String NAME = System.getenv("NAME");
    static final String[] ADDRESSES = System.getenv("ADDRESSES").split(",");
    static final int TTL = Integer.parseInt(System.getenv("TTL"));

    static { // the libraries' threads would keep the program alive
        Thread.currentThread().setUncaughtExceptionHandler((thread, error) -> {
            error.printStackTrace();
            System.exit(1);
        });
    }

    interface Write {
        void to(String key) throws Exception;
    }

    static void say(String event) {
        System.out.print(NAME + " " + event + "\n");
    }

    static void hold(Write write, Class<? extends Exception> passing) throws Exception {
        say("locked");
        for (int number = 1; !new File("release").exists(); Thread.sleep(100)) {
            String key = "data/" + NAME + "/" + number;
            try {
                write.to(key);
                say("wrote " + key);
                number++;
            } catch (Exception error) {
                if (!passing.isInstance(error)) throw error;
                System.err.println(error);
            }
        }
        say("unlocking");
    }
}
