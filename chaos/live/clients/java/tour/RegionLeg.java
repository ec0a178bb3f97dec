package tour;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertTrue;

import java.util.HashSet;
import java.util.LinkedHashSet;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.concurrent.atomic.AtomicReference;
import org.apache.pulsar.client.admin.Brokers;
import org.apache.pulsar.client.admin.Clusters;
import org.apache.pulsar.common.policies.data.AutoFailoverPolicyData;
import org.apache.pulsar.common.policies.data.AutoFailoverPolicyType;
import org.apache.pulsar.common.policies.data.BookieInfo;
import org.apache.pulsar.common.policies.data.ClusterData;
import org.apache.pulsar.common.policies.data.ClusterPolicies;
import org.apache.pulsar.common.policies.data.FailureDomain;
import org.apache.pulsar.common.policies.data.NamespaceIsolationData;
import org.apache.pulsar.common.policies.data.NamespaceIsolationPolicyUnloadScope;
import org.apache.pulsar.common.policies.data.ResourceQuota;

/** Clusters, brokers and bookies. What is set here concerns only the tour's own names, or is put back at once. */
@SuppressWarnings({"deprecation", "try"})
final class RegionLeg extends Leg {
    private final Clusters clusters = admin.clusters();
    private final Brokers brokers = admin.brokers();

    RegionLeg(Site site) {
        super(site);
    }

    @Override
    void walk() {
        stop("clusters", this::clusters);
        stop("failure-domains", this::failureDomains);
        stop("isolation", this::isolation);
        stopIn("brokers", this::brokers);
        stop("settings", this::settings);
        stop("bookies", this::bookies);
        stopIn("resource-quotas", this::quotas);
        stopIn("broker-stats", this::brokerStats);
    }

    void shutDown() {
        stop("shutdown", () -> await(brokers.shutDownBrokerGracefully(0, true)));
    }

    private void clusters() {
        String other = "tour-cluster";
        var first = ClusterData.builder().serviceUrl("http://tour.invalid:8080")
            .brokerServiceUrl("pulsar://tour.invalid:6650").build();
        var second = first.clone().serviceUrl("http://tour.invalid:8081").build();
        does(() -> clusters.createCluster(other, first));
        fails(409, () -> clusters.createCluster(other, first));
        holds(() -> clusters.getClusters().containsAll(List.of(CLUSTER, other)));
        gives(first, () -> clusters.getCluster(other));
        does(() -> clusters.updateCluster(other, second));
        gives(second, () -> clusters.getCluster(other));
        gives(null, () -> clusters.getPeerClusterNames(other));
        does(() -> clusters.updatePeerClusterNames(other, new LinkedHashSet<>(List.of(CLUSTER))));
        gives(Set.of(CLUSTER), () -> clusters.getPeerClusterNames(other));
        fails(412, () -> clusters.updatePeerClusterNames(other, new LinkedHashSet<>(List.of(other))));
        offers(() -> assertEquals(false, clusters.getClusterMigration(other).isMigrated()));
        offers(() -> clusters.updateClusterMigration(other, true,
            new ClusterPolicies.ClusterUrl(first.getServiceUrl(), null, first.getBrokerServiceUrl(), null)));
        does(() -> clusters.deleteCluster(other));
        fails(404, () -> clusters.getCluster(other));
    }

    private void failureDomains() {
        String name = "tour-domain";
        var first = FailureDomain.builder().brokers(Set.of("a.invalid:8080")).build();
        var second = FailureDomain.builder().brokers(Set.of("b.invalid:8080")).build();
        does(() -> clusters.createFailureDomain(CLUSTER, name, first));
        gives(first, () -> clusters.getFailureDomain(CLUSTER, name));
        fails(409, () -> clusters.createFailureDomain(CLUSTER, name + "-other", first));
        does(() -> clusters.updateFailureDomain(CLUSTER, name, second));
        gives(second, () -> clusters.getFailureDomains(CLUSTER).get(name));
        does(() -> clusters.deleteFailureDomain(CLUSTER, name));
        fails(404, () -> clusters.getFailureDomain(CLUSTER, name));
    }

    private void isolation() throws Exception {
        String name = "tour-policy";
        String broker = brokers.getActiveBrokers(CLUSTER).get(0);
        does(() -> clusters.createNamespaceIsolationPolicy(CLUSTER, name, isolatedOn("a\\.invalid.*")));
        gives(List.of("a\\.invalid.*"), () -> clusters.getNamespaceIsolationPolicy(CLUSTER, name).getPrimary());
        does(() -> clusters.updateNamespaceIsolationPolicy(CLUSTER, name, isolatedOn("b\\.invalid.*")));
        gives(List.of("b\\.invalid.*"), () -> clusters.getNamespaceIsolationPolicies(CLUSTER).get(name).getPrimary());
        holds(() -> clusters.getBrokersWithNamespaceIsolationPolicy(CLUSTER).stream()
            .anyMatch(one -> one.getBrokerName().equals(broker)));
        gives(broker, () -> clusters.getBrokerWithNamespaceIsolationPolicy(CLUSTER, broker).getBrokerName());
        does(() -> clusters.deleteNamespaceIsolationPolicy(CLUSTER, name));
        fails(404, () -> clusters.getNamespaceIsolationPolicy(CLUSTER, name));
    }

    private static NamespaceIsolationData isolatedOn(String primary) {
        var failover = AutoFailoverPolicyData.builder().policyType(AutoFailoverPolicyType.min_available)
            .parameters(Map.of("min_limit", "1", "usage_threshold", "100")).build();
        return NamespaceIsolationData.builder().namespaces(List.of(TENANT + "/isolated")).primary(List.of(primary))
            .secondary(List.of(".*")).autoFailoverPolicy(failover).unloadScope(NamespaceIsolationPolicyUnloadScope.none).build();
    }

    private void brokers(String ns) throws Exception {
        publish(topic(ns, "a"), 1);
        var active = brokers.getActiveBrokers(CLUSTER);
        gives(active, brokers::getActiveBrokers);
        holds(() -> active.contains(brokers.getLeaderBroker().getBrokerId()));
        holds(() -> {
            var owned = new HashSet<String>();
            for (String broker : active) {
                owned.addAll(brokers.getOwnedNamespaces(CLUSTER, broker).keySet());
            }
            return owned.contains(ns + "/" + BUNDLE);
        });
        holds(() -> brokers.getInternalConfigurationData().getMetadataStoreUrl() != null);
        holds(() -> brokers.getVersion().matches("[^\"]*\\d+\\.\\d+[^\"]*"));
        gives("NOT_STARTED", () -> admin.metadataMigration().status().get().getPhase().name());
        does(brokers::backlogQuotaCheck);
        does(brokers::healthcheck);
        does(() -> brokers.healthcheck(Optional.of(active.get(0))));
    }

    private void settings() {
        String name = "dispatchThrottlingRatePerTopicInMsg";
        String rate = "100000000";
        holds(() -> brokers.getDynamicConfigurationNames().containsAll(List.of(name, "allowAutoTopicCreation")));
        does(() -> brokers.updateDynamicConfiguration(name, rate));
        gives(rate, () -> brokers.getAllDynamicConfigurations().get(name));
        gives(rate, () -> brokers.getRuntimeConfigurations().get(name));
        does(() -> brokers.deleteDynamicConfiguration(name));
        gives(null, () -> brokers.getAllDynamicConfigurations().get(name));
        fails(412, () -> brokers.updateDynamicConfiguration("tour-setting", "1"));
    }

    private void bookies() {
        var bookies = admin.bookies();
        var rack = BookieInfo.builder().rack("rack").hostname("a.invalid").build();
        String bookie = "tour-bookie:3181";
        holds(() -> !bookies.getBookies().getBookies().isEmpty());
        holds(() -> bookies.getBookiesRackInfo().getBookie(bookie).isEmpty());
        fails(404, () -> bookies.getBookieRackInfo(bookie));
        fails(404, () -> bookies.deleteBookieRackInfo(bookie));
        does(() -> bookies.updateBookieRackInfo(bookie, "tour-group", rack));
        gives(rack, () -> bookies.getBookieRackInfo(bookie));
        gives(Optional.of(rack), () -> bookies.getBookiesRackInfo().getBookie(bookie));
        does(() -> bookies.deleteBookieRackInfo(bookie));
    }

    private void quotas(String ns) {
        var quotas = admin.resourceQuotas();
        var quota = new ResourceQuota();
        quota.setMsgRateIn(10);
        quota.setMsgRateOut(20);
        quota.setBandwidthIn(10_000);
        quota.setBandwidthOut(20_000);
        quota.setMemory(100);
        quota.setDynamic(false);
        var usual = new AtomicReference<>(quota);
        does(() -> usual.set(quotas.getDefaultResourceQuota()));
        does(() -> quotas.setDefaultResourceQuota(quota));
        gives(quota, quotas::getDefaultResourceQuota);
        does(() -> quotas.setDefaultResourceQuota(usual.get()));
        gives(usual.get(), () -> quotas.getNamespaceBundleResourceQuota(ns, BUNDLE));
        does(() -> quotas.setNamespaceBundleResourceQuota(ns, BUNDLE, quota));
        gives(quota, () -> quotas.getNamespaceBundleResourceQuota(ns, BUNDLE));
        does(() -> quotas.resetNamespaceBundleResourceQuota(ns, BUNDLE));
    }

    private void brokerStats(String ns) throws Exception {
        var stats = admin.brokerStats();
        String topic = topic(ns, "a");
        try (var consumer = site.client().newConsumer().topic(topic).subscriptionName(SUB).subscribe();
            var producer = site.client().newProducer().topic(topic).create()) {
            // Apache Pulsar gathers these once a minute.
            does(() -> within(site.pulsar() ? 70 : 0, () -> assertTrue(stats.getTopics().contains(topic))));
            holds(() -> stats.getMetrics().contains("dimensions"));
            holds(() -> stats.getLoadReport().getWebServiceUrl().startsWith("http://"));
            offers(() -> assertTrue(stats.getPendingBookieOpsStats().startsWith("{")));
            offers(() -> assertTrue(stats.getMBeans().startsWith("[")));
            offers(() -> assertTrue(stats.getAllocatorStats("default").numDirectArenas >= 0));
        }
    }
}
