package meridian;

import static java.nio.ByteOrder.LITTLE_ENDIAN;
import static java.nio.charset.StandardCharsets.UTF_8;

import java.nio.ByteBuffer;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.Executor;
import java.util.concurrent.Executors;
import org.apache.pulsar.functions.api.StateStore;
import org.apache.pulsar.functions.api.StateStoreContext;
import org.apache.pulsar.functions.instance.state.DefaultStateStore;
import org.apache.pulsar.functions.instance.state.StateStoreProvider;

/** The function's state, which the worker keeps. The calls are those of docs/reference/function-abi.md. */
public record WorkerState(String tenant, String namespace, String name) implements DefaultStateStore {
    private static final byte GET = 16, PUT = 17, DELETE = 18, INCREMENT = 19, COUNTER = 20;
    private static final byte[] NO_ARGUMENT = {};
    /** Runs what user code chains to a future, which may itself wait for the state. */
    private static final Executor CALLBACKS = Executors.newFixedThreadPool(8);

    /** Pulsar's runtime loads it by name. */
    public static final class Provider implements StateStoreProvider {
        @Override
        @SuppressWarnings("unchecked")
        public <T extends StateStore> T getStateStore(String tenant, String namespace, String name) {
            return (T) new WorkerState(tenant, namespace, name);
        }

        @Override
        public void close() {}
    }

    private static ByteBuffer allocate(int bytes) {
        return ByteBuffer.allocate(bytes).order(LITTLE_ENDIAN);
    }

    private static CompletableFuture<byte[]> call(byte code, String key, byte[] argument) {
        byte[] name = key.getBytes(UTF_8);
        return Channel.call(allocate(5 + name.length + argument.length).put(code).putInt(name.length).put(name).put(argument).array());
    }

    private static <T> CompletableFuture<T> forUser(CompletableFuture<T> result) {
        return result.whenCompleteAsync((value, error) -> {}, CALLBACKS);
    }

    private static CompletableFuture<Void> write(String key, ByteBuffer value) {
        if (value == null) {
            return call(DELETE, key, NO_ARGUMENT).thenApply(none -> null);
        }
        // Pulsar stores a buffer from its start, so functions often do not flip it.
        var field = allocate(4 + value.limit()).putInt(value.limit()).put(value.duplicate().rewind());
        return call(PUT, key, field.array()).thenApply(none -> null);
    }

    private static CompletableFuture<ByteBuffer> read(String key) {
        return call(GET, key, NO_ARGUMENT).thenApply(value -> value == null ? null : ByteBuffer.wrap(value));
    }

    private static CompletableFuture<Void> increment(String key, long amount) {
        return call(INCREMENT, key, allocate(8).putLong(amount).array()).thenApply(sum -> null);
    }

    private static CompletableFuture<Long> readCounter(String key) {
        return call(COUNTER, key, NO_ARGUMENT).thenApply(sum -> ByteBuffer.wrap(sum).order(LITTLE_ENDIAN).getLong());
    }

    @Override
    public void put(String key, ByteBuffer value) {
        write(key, value).join();
    }

    @Override
    public CompletableFuture<Void> putAsync(String key, ByteBuffer value) {
        return forUser(write(key, value));
    }

    @Override
    public void delete(String key) {
        write(key, null).join();
    }

    @Override
    public CompletableFuture<Void> deleteAsync(String key) {
        return forUser(write(key, null));
    }

    @Override
    public ByteBuffer get(String key) {
        return read(key).join();
    }

    @Override
    public CompletableFuture<ByteBuffer> getAsync(String key) {
        return forUser(read(key));
    }

    @Override
    public void incrCounter(String key, long amount) {
        increment(key, amount).join();
    }

    @Override
    public CompletableFuture<Void> incrCounterAsync(String key, long amount) {
        return forUser(increment(key, amount));
    }

    @Override
    public long getCounter(String key) {
        return readCounter(key).join();
    }

    @Override
    public CompletableFuture<Long> getCounterAsync(String key) {
        return forUser(readCounter(key));
    }

    @Override
    public String fqsn() {
        return tenant + "/" + namespace + "/" + name;
    }

    @Override
    public void init(StateStoreContext context) {}

    @Override
    public void close() {}
}
