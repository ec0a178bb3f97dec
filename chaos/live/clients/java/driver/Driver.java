// What the Java drivers of `chaos/live/peers` share: the commands, which its `driver.py` describes, the messages and the checks.

import java.io.BufferedReader;
import java.io.InputStreamReader;
import java.nio.ByteBuffer;
import java.nio.charset.StandardCharsets;
import java.time.Instant;
import java.util.Random;
import java.util.concurrent.CountDownLatch;
import java.util.concurrent.locks.LockSupport;
import java.util.function.Consumer;

public abstract class Driver {
    static final int MESSAGE_BYTES = 1024;
    static final int WINDOW = 10_000;
    static final int ACK_EVERY = 1000;

    Driver() {}

    abstract String version();

    abstract void create(String url, String topic) throws Exception;

    abstract void drop(String url, String topic) throws Exception;

    abstract void openWriter(String url, String topic, String batching) throws Exception;

    abstract void openReader(String url, String topic) throws Exception;

    /** Calls {@code done} with null for a receipt, else with the reason. */
    abstract void send(byte[] message, Consumer<Throwable> done);

    abstract void flush() throws Exception;

    abstract byte[] receive() throws Exception;

    /** Acknowledges all that was received, without waiting. */
    abstract void acknowledge();

    abstract void close() throws Exception;

    final void serve() {
        try (var lines = new BufferedReader(new InputStreamReader(System.in, StandardCharsets.UTF_8))) {
            for (String line = lines.readLine(); line != null; line = lines.readLine()) {
                System.out.println("ok " + obey(line.split(" ")));
            }
        } catch (Exception error) {
            fail(error);
        }
        System.exit(0);
    }

    private String obey(String[] words) throws Exception {
        String answer = "";
        switch (words[0]) {
            case "version" -> answer = version();
            case "create" -> create(words[1], words[2]);
            case "drop" -> drop(words[1], words[2]);
            case "writer" -> openWriter(words[1], words[2], words[3]);
            case "reader" -> openReader(words[1], words[2]);
            case "write" -> answer = write(Integer.parseInt(words[1]), Integer.parseInt(words[2]));
            case "read" -> answer = read(Integer.parseInt(words[1]), Integer.parseInt(words[2]));
            case "close" -> close();
            default -> throw new IllegalArgumentException("no such command: " + words[0]);
        }
        return answer;
    }

    private String write(int count, int pace) throws Exception {
        byte[] pattern = new byte[MESSAGE_BYTES];
        new Random().nextBytes(pattern);
        long[] latencies = new long[pace > 0 ? count : 0];
        var open = new CountDownLatch(count);
        long began = System.nanoTime();
        for (int next = 0; next < count; next++) {
            int number = next;
            long sent = pace > 0 ? awaitTurn(began + 1_000_000_000L * number / pace) : 0;
            send(ByteBuffer.wrap(pattern.clone()).putLong(number).putLong(sent).array(), error -> {
                if (error != null) {
                    fail(error);
                }
                if (pace > 0) {
                    latencies[number] = nowMicros() - sent;
                }
                open.countDown();
            });
        }
        flush();
        open.await();
        return account(count, latencies);
    }

    private String read(int count, int pace) throws Exception {
        long[] latencies = new long[pace > 0 ? count : 0];
        for (int due = 0; due < count; due++) {
            ByteBuffer message = ByteBuffer.wrap(receive());
            if (message.getLong(0) != due || message.limit() != MESSAGE_BYTES) {
                throw new IllegalStateException(
                        "message %d of %d bytes came where %d was due".formatted(message.getLong(0), message.limit(), due));
            }
            if (pace > 0) {
                latencies[due] = nowMicros() - message.getLong(8);
            }
            if ((due + 1) % ACK_EVERY == 0 || due + 1 == count) {
                acknowledge();
            }
        }
        return account(count, latencies);
    }

    private static String account(int count, long[] latencies) {
        var words = new StringBuilder().append(count);
        for (long latency : latencies) {
            words.append(' ').append(latency);
        }
        return words.toString();
    }

    private static long awaitTurn(long dueNanos) {
        while (dueNanos - System.nanoTime() > 0) {
            LockSupport.parkNanos(dueNanos - System.nanoTime());
        }
        return nowMicros();
    }

    private static long nowMicros() {
        Instant now = Instant.now();
        return now.getEpochSecond() * 1_000_000 + now.getNano() / 1000;
    }

    private static void fail(Throwable error) {
        System.out.println(error);
        Runtime.getRuntime().halt(1);
    }
}
