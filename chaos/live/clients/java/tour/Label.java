package tour;

import java.util.Map;
import java.util.Set;
import org.apache.pulsar.client.api.Authentication;
import org.apache.pulsar.client.api.AuthenticationDataProvider;

/** Names the current call in a header of each request, for whoever records them. Only a login may add headers in this client. */
final class Label implements Authentication, AuthenticationDataProvider {
    private static final long serialVersionUID = 1;

    private final transient Calls calls;

    Label(Calls calls) {
        this.calls = calls;
    }

    @Override
    public String getAuthMethodName() {
        return "none";
    }

    @Override
    public AuthenticationDataProvider getAuthData(String host) {
        return this;
    }

    @Override
    public boolean hasDataForHttp() {
        return true;
    }

    @Override
    public Set<Map.Entry<String, String>> getHttpHeaders() {
        return Map.of("X-Tour-Call", calls.current()).entrySet();
    }

    @Override
    @SuppressWarnings("deprecation")
    public void configure(Map<String, String> parameters) {
    }

    @Override
    public void start() {
    }

    @Override
    public void close() {
    }
}
