package meridian;

import static java.nio.ByteOrder.LITTLE_ENDIAN;
import static java.nio.charset.StandardCharsets.UTF_8;

import java.io.BufferedInputStream;
import java.io.DataInputStream;
import java.io.FileDescriptor;
import java.io.FileInputStream;
import java.io.FileOutputStream;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.util.Queue;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ConcurrentLinkedQueue;
import java.util.concurrent.Semaphore;

/** The channel to the worker: the frames of src/frame.rs, on the socket that is standard input. */
final class Channel {
    /** In the order of their codes. */
    enum Kind { CALL, ONE_WAY_CALL, REPORT, FAILED, FATAL, OUT_OF_MEMORY, DEBUG, INFO, WARN, ERROR }

    record Response(int kind, byte[] body) {}

    private static final int RESPONSE_VALUE = 0;
    private static final int RESPONSE_ERROR = 2;
    private static final int TEXT_MAX = 4096;
    private static final int PENDING_CALLS_MAX = 64;
    private static final DataInputStream INPUT =
            new DataInputStream(new BufferedInputStream(new FileInputStream(FileDescriptor.in)));
    private static final FileOutputStream OUTPUT = new FileOutputStream(FileDescriptor.in);
    private static final Queue<CompletableFuture<byte[]>> PENDING = new ConcurrentLinkedQueue<>();
    private static final Semaphore PERMITS = new Semaphore(PENDING_CALLS_MAX);
    private static boolean closed;

    private Channel() {}

    static Response receive() throws IOException {
        var response = new byte[Integer.reverseBytes(INPUT.readInt())];
        int kind = INPUT.readByte();
        INPUT.readFully(response);
        return new Response(kind, response);
    }

    static synchronized void send(Kind kind, byte[] body) {
        var frame = ByteBuffer.allocate(5 + body.length).order(LITTLE_ENDIAN);
        try {
            OUTPUT.write(frame.putInt(body.length).put((byte) kind.ordinal()).put(body).array());
        } catch (IOException workerHasExited) {
            Runtime.getRuntime().halt(1);
        }
    }

    static void send(Kind kind, String text) {
        send(kind, shortened(text).getBytes(UTF_8));
    }

    static String shortened(String text) {
        return text.substring(0, Math.min(text.length(), TEXT_MAX));
    }

    /** The future completes on the thread that reads responses, so nothing that blocks may be chained to it. */
    static CompletableFuture<byte[]> call(byte[] request) {
        var result = new CompletableFuture<byte[]>();
        PERMITS.acquireUninterruptibly();
        synchronized (Channel.class) {
            PENDING.add(result);
            if (closed) {
                close();
            } else {
                send(Kind.CALL, request);
            }
        }
        return result;
    }

    /** Completes calls until the worker closes the channel. */
    static void readResponses() {
        try {
            while (true) {
                complete(receive());
            }
        } catch (IOException endOfStream) {
            close();
        }
    }

    private static void complete(Response response) {
        var result = PENDING.remove();
        PERMITS.release();
        if (response.kind() == RESPONSE_ERROR) {
            result.completeExceptionally(new IllegalStateException(new String(response.body(), UTF_8)));
        } else {
            result.complete(response.kind() == RESPONSE_VALUE ? response.body() : null);
        }
    }

    private static synchronized void close() {
        closed = true;
        while (!PENDING.isEmpty()) {
            complete(new Response(RESPONSE_ERROR, "the instance is stopping".getBytes(UTF_8)));
        }
    }
}
