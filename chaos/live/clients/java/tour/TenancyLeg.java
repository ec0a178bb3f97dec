package tour;

import java.util.List;
import java.util.Map;
import java.util.Set;
import org.apache.pulsar.client.admin.GrantTopicPermissionOptions;
import org.apache.pulsar.client.admin.ListNamespaceTopicsOptions;
import org.apache.pulsar.client.admin.Mode;
import org.apache.pulsar.client.admin.RevokeTopicPermissionOptions;
import org.apache.pulsar.client.admin.Tenants;
import org.apache.pulsar.client.api.MessageId;
import org.apache.pulsar.common.policies.data.AuthAction;
import org.apache.pulsar.common.policies.data.BundlesData;
import org.apache.pulsar.common.policies.data.ResourceGroup;
import org.apache.pulsar.common.policies.data.TenantInfo;

/** Tenants, namespaces, their bundles, permissions and resource groups. */
final class TenancyLeg extends Leg {
    private static final TenantInfo INFO = TenantInfo.builder().adminRoles(Set.of()).allowedClusters(Set.of(CLUSTER)).build();
    private static final Set<AuthAction> PRODUCE = Set.of(AuthAction.produce);

    private final Tenants tenants = admin.tenants();

    TenancyLeg(Site site) {
        super(site);
    }

    void open() {
        stop("open", () -> tenants.createTenant(TENANT, INFO));
    }

    void close() {
        stop("close", () -> tenants.deleteTenant(TENANT));
    }

    @Override
    void walk() {
        stop("tenants", this::tenants);
        stopIn("namespaces", this::namespaces);
        stopIn("bundles", this::bundles);
        stopIn("positions", this::positions);
        stopIn("namespace-wide", this::allTopics);
        stopIn("permissions", this::permissions);
        stopIn("resource-groups", this::resourceGroups);
    }

    private void tenants() {
        String tenant = TENANT + "-other";
        var changed = TenantInfo.builder().adminRoles(Set.of(ROLE)).allowedClusters(Set.of(CLUSTER)).build();
        fails(412, () -> tenants.createTenant(tenant,
            TenantInfo.builder().allowedClusters(Set.of("tour-cluster-missing")).build()));
        does(() -> tenants.createTenant(tenant, INFO));
        fails(409, () -> tenants.createTenant(tenant, INFO));
        holds(() -> tenants.getTenants().contains(tenant));
        gives(INFO, () -> tenants.getTenantInfo(tenant));
        does(() -> tenants.updateTenant(tenant, changed));
        gives(changed, () -> tenants.getTenantInfo(tenant));
        gives(List.of(), () -> namespaces.getNamespaces(tenant));
        does(() -> tenants.deleteTenant(tenant, false));
        fails(404, () -> tenants.getTenantInfo(tenant));
        fails(404, () -> namespaces.getNamespaces(tenant));
    }

    private void namespaces(String ns) {
        String other = ns + "-other";
        holds(() -> namespaces.getNamespaces(TENANT).contains(ns));
        fails(409, () -> namespaces.createNamespace(ns));
        fails(409, () -> tenants.deleteTenant(TENANT));
        does(() -> namespaces.createNamespace(other, Set.of(CLUSTER)));
        gives(Set.of(CLUSTER), () -> namespaces.getPolicies(other).replication_clusters);
        does(() -> namespaces.deleteNamespace(other, false));
        fails(404, () -> namespaces.getPolicies(other));
        gives(List.of(), () -> namespaces.getTopics(ns));
        does(() -> topics.createNonPartitionedTopic(topic(ns, "a")));
        gives(List.of(topic(ns, "a")), () -> namespaces.getTopics(ns));
        gives(List.of(), () -> namespaces.getTopics(ns, ListNamespaceTopicsOptions.builder().mode(Mode.NON_PERSISTENT).build()));
        fails(409, () -> namespaces.deleteNamespace(ns));
        does(() -> namespaces.setNamespaceAntiAffinityGroup(ns, "tour-group"));
        gives(List.of(ns), () -> namespaces.getAntiAffinityNamespaces(TENANT, CLUSTER, "tour-group"));
        does(() -> namespaces.unload(ns));
    }

    private void bundles(String ns) {
        String topic = topic(ns, "a");
        does(() -> topics.createNonPartitionedTopic(topic));
        gives(BUNDLE, () -> admin.lookups().getBundleRange(topic));
        gives(Set.of(topic), () -> namespaces.getTopicHashPositions(ns, BUNDLE, List.of(topic)).getTopicHashPositions().keySet());
        fails(409, () -> namespaces.deleteNamespaceBundle(ns, BUNDLE));
        does(() -> namespaces.unloadNamespaceBundle(ns, BUNDLE));
        does(() -> namespaces.unloadNamespaceBundle(ns, BUNDLE, null));
        holds(() -> admin.lookups().lookupTopic(topic).startsWith("pulsar://"));
        does(() -> namespaces.splitNamespaceBundle(ns, BUNDLE, false, "range_equally_divide"));
        gives(List.of("0x00000000", "0x7fffffff", "0xffffffff"), () -> namespaces.getBundles(ns).getBoundaries());
        var uneven = BundlesData.builder().boundaries(List.of("0x00000000", "0x10000000", "0xffffffff")).numBundles(2).build();
        does(() -> namespaces.createNamespace(ns + "-uneven", uneven));
        gives(uneven, () -> namespaces.getBundles(ns + "-uneven"));
        does(() -> namespaces.deleteNamespace(ns + "-uneven"));
    }

    private void positions(String ns) throws Exception {
        // Apache Pulsar splits at positions only where there are several topics.
        publish(topic(ns, "a"), 1);
        publish(topic(ns, "b"), 1);
        does(() -> namespaces.splitNamespaceBundle(ns, BUNDLE, false, "specified_positions_divide", List.of(16L)));
        gives(List.of("0x00000000", "0x00000010", "0xffffffff"), () -> namespaces.getBundles(ns).getBoundaries());
        does(() -> namespaces.deleteNamespaceBundle(ns, "0x00000000_0x00000010", false));
    }

    private void allTopics(String ns) throws Exception {
        String topic = topic(ns, "a");
        topics.createNonPartitionedTopic(topic);
        for (var unsubscribe : List.<Action>of(() -> namespaces.unsubscribeNamespace(ns, SUB),
            () -> namespaces.unsubscribeNamespaceBundle(ns, BUNDLE, SUB))) {
            does(() -> topics.createSubscription(topic, SUB, MessageId.latest));
            does(unsubscribe);
            gives(List.of(), () -> topics.getSubscriptions(topic));
        }
        does(() -> topics.createSubscription(topic, SUB, MessageId.latest));
        for (var clear : List.<Action>of(() -> namespaces.clearNamespaceBacklog(ns),
            () -> namespaces.clearNamespaceBacklogForSubscription(ns, SUB),
            () -> namespaces.clearNamespaceBundleBacklog(ns, BUNDLE),
            () -> namespaces.clearNamespaceBundleBacklogForSubscription(ns, BUNDLE, SUB))) {
            publish(topic, 2);
            leaves(0, topic, clear);
        }
    }

    private void permissions(String ns) throws Exception {
        String topic = topic(ns, "a");
        topics.createNonPartitionedTopic(topic);
        does(() -> namespaces.grantPermissionOnNamespace(ns, ROLE, PRODUCE));
        gives(Map.of(ROLE, PRODUCE), () -> namespaces.getPermissions(ns));
        gives(Map.of(ROLE, PRODUCE), () -> topics.getPermissions(topic));
        does(() -> namespaces.revokePermissionsOnNamespace(ns, ROLE));
        gives(Map.of(), () -> namespaces.getPermissions(ns));
        does(() -> namespaces.grantPermissionOnSubscription(ns, SUB, Set.of(ROLE)));
        gives(Map.of(SUB, Set.of(ROLE)), () -> namespaces.getPermissionOnSubscription(ns));
        does(() -> namespaces.revokePermissionOnSubscription(ns, SUB, ROLE));
        // In Meridian a subscription that has lost its last role stays closed.
        gives(site.pulsar() ? Map.of() : Map.of(SUB, Set.of()), () -> namespaces.getPermissionOnSubscription(ns));
        does(() -> topics.grantPermission(topic, ROLE, PRODUCE));
        gives(Map.of(ROLE, PRODUCE), () -> topics.getPermissions(topic));
        does(() -> topics.revokePermissions(topic, ROLE));
        gives(Map.of(), () -> topics.getPermissions(topic));
        does(() -> namespaces.grantPermissionOnTopics(
            List.of(GrantTopicPermissionOptions.builder().topic(topic).role(ROLE).actions(PRODUCE).build())));
        gives(Map.of(ROLE, PRODUCE), () -> topics.getPermissions(topic));
        does(() -> namespaces.revokePermissionOnTopics(
            List.of(RevokeTopicPermissionOptions.builder().topic(topic).role(ROLE).build())));
        gives(Map.of(), () -> topics.getPermissions(topic));
    }

    private void resourceGroups(String ns) {
        var groups = admin.resourcegroups();
        String name = "tour-group";
        var first = new ResourceGroup();
        first.setPublishRateInMsgs(1000);
        var change = new ResourceGroup();
        change.setDispatchRateInBytes(5000L);
        fails(412, () -> namespaces.setNamespaceResourceGroup(ns, name));
        does(() -> groups.createResourceGroup(name, first));
        holds(() -> groups.getResourceGroups().contains(name));
        does(() -> groups.updateResourceGroup(name, change));
        gives(5000L, () -> groups.getResourceGroup(name).getDispatchRateInBytes());
        gives(1000, () -> groups.getResourceGroup(name).getPublishRateInMsgs());
        does(() -> namespaces.setNamespaceResourceGroup(ns, name));
        gives(name, () -> namespaces.getNamespaceResourceGroup(ns));
        fails(412, () -> groups.deleteResourceGroup(name));
        does(() -> namespaces.removeNamespaceResourceGroup(ns));
        gives("", () -> namespaces.getNamespaceResourceGroup(ns));
        does(() -> groups.deleteResourceGroup(name));
        fails(404, () -> groups.getResourceGroup(name));
    }
}
