package tour;

import org.apache.pulsar.client.admin.PulsarAdmin;
import org.apache.pulsar.client.api.PulsarClient;

/** The broker that is toured, and whether it is Apache Pulsar. */
record Site(PulsarAdmin admin, PulsarClient client, Calls calls, boolean pulsar) {
}
