package tour;

import java.util.List;
import java.util.concurrent.TimeUnit;
import org.apache.pulsar.client.admin.Brokers;
import org.apache.pulsar.client.admin.PulsarAdmin;
import org.apache.pulsar.client.api.PulsarClient;

/**
 * Calls every method of the official admin client and checks what it gives: `Tour HTTP_URL BROKER_URL [--pulsar] [--shutdown]`.
 * Says `FAILED`, the call and why, with tabs between, for each check that does not hold, and `UNCALLED` for each method that was
 * forgotten; ends with 1 after either. `--shutdown` stops the broker in the end.
 */
public final class Tour {
    private Tour() {
    }

    public static void main(String[] words) throws Exception {
        var flags = List.of(words).subList(2, words.length);
        var calls = new Calls();
        var admin = PulsarAdmin.builder().serviceHttpUrl(words[0]).authentication(new Label(calls))
            .requestTimeout(30, TimeUnit.SECONDS).build();
        var client = PulsarClient.builder().serviceUrl(words[1]).build();
        var site = new Site(calls.watch(PulsarAdmin.class, admin), client, calls, flags.contains("--pulsar"));
        var tenancy = new TenancyLeg(site);
        var region = new RegionLeg(site);
        tenancy.open();
        for (var leg : List.of(tenancy, new NamespacePoliciesLeg(site), new TopicPoliciesLeg(site), new TopicsLeg(site),
            new MessagesLeg(site), new SchemasLeg(site), new SpringLeg(site), region, new TransactionsLeg(site, words[1]),
            new AbsentLeg(site))) {
            leg.walk();
        }
        tenancy.close();
        if (flags.contains("--shutdown")) {
            region.shutDown();
        } else {
            calls.excuse(Brokers.class.getMethod("shutDownBrokerGracefully", int.class, boolean.class));
        }
        System.exit(calls.report() ? 0 : 1);
    }
}
