// The calls of streamnative/terraform-provider-pulsar for each of its resources but functions, sinks, sources and packages.
// What is read back must be what was written: anything else is drift, which every plan would show.
package admin

import (
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/apache/pulsar-client-go/pulsaradmin/pkg/utils"
)

type grants = map[string][]utils.AuthAction

// The values of a resource are made from the first number at its creation, and from the second at its update.
var revisions = []int{100, 200}

var caughtUp = utils.DeleteWhenSubscriptionsCaughtUp

func TestTerraformCluster(t *testing.T) {
	s := enter(t)
	api := s.Clusters()
	for n, write := range []func(utils.ClusterData) error{api.Create, api.Update} {
		data := utils.ClusterData{
			Name:             s.tenant,
			ServiceURL:       fmt.Sprintf("http://tour.invalid:%d", revisions[n]),
			BrokerServiceURL: "pulsar://tour.invalid:6650",
			PeerClusterNames: []string{cluster},
		}
		s.ok(write(data))
		data.Name = ""
		got(api.Get(s.tenant)).is(t, data)
	}
	s.ok(api.Delete(s.tenant))
	got(api.Get(s.tenant)).isMissing(t)
}

func TestTerraformTenant(t *testing.T) {
	s := enter(t)
	same(t, len(got(s.Tenants().Get(s.tenant)).in(t).AdminRoles), 0)
	data := utils.TenantData{Name: s.tenant, AdminRoles: []string{"ops"}, AllowedClusters: []string{cluster}}
	s.ok(s.Tenants().Update(data))
	data.Name = ""
	got(s.Tenants().Get(s.tenant)).is(t, data)
}

func TestTerraformNamespaceConfig(t *testing.T) {
	s := enter(t)
	api, ns, name := s.Namespaces(), s.ns, s.ns.String()
	limits := func() []*int {
		all := got(api.GetPolicies(name)).in(t)
		return []*int{all.MaxConsumersPerTopic, all.MaxConsumersPerSubscription, all.MaxProducersPerTopic, all.MessageTTLInSeconds}
	}
	got(api.GetNamespaces(s.tenant)).is(t, []string{name})
	got(api.GetNamespaceAntiAffinityGroup(name)).is(t, "")
	got(api.GetIsAllowAutoUpdateSchema(ns)).is(t, true)
	got(api.GetOffloadThreshold(ns)).is(t, -1)
	got(api.GetSchemaCompatibilityStrategy(ns)).is(t, utils.SchemaCompatibilityStrategyUndefined)
	for _, n := range revisions {
		on := n == revisions[0]
		s.ok(api.SetNamespaceAntiAffinityGroup(name, fmt.Sprint("group", n)))
		s.ok(api.SetIsAllowAutoUpdateSchema(ns, on))
		s.ok(api.SetMaxConsumersPerTopic(ns, n))
		s.ok(api.SetMaxConsumersPerSubscription(ns, n))
		s.ok(api.SetMaxProducersPerTopic(ns, n))
		s.ok(api.SetNamespaceMessageTTL(name, n))
		s.ok(api.SetNamespaceReplicationClusters(name, []string{cluster}))
		s.ok(api.SetSchemaCompatibilityStrategy(ns, utils.SchemaCompatibilityStrategyForward))
		s.ok(api.SetSchemaAutoUpdateCompatibilityStrategy(ns, utils.Backward))
		s.ok(api.SetSchemaValidationEnforced(ns, on))
		s.ok(api.SetSubscriptionExpirationTime(ns, n))

		same(t, strings.Trim(got(api.GetNamespaceAntiAffinityGroup(name)).in(t), "\"\n"), fmt.Sprint("group", n))
		got(api.GetIsAllowAutoUpdateSchema(ns)).is(t, on)
		same(t, limits(), []*int{&n, &n, &n, &n})
		got(api.GetNamespaceReplicationClusters(name)).is(t, []string{cluster})
		got(api.GetSchemaCompatibilityStrategy(ns)).is(t, utils.SchemaCompatibilityStrategyForward)
		got(api.GetSchemaAutoUpdateCompatibilityStrategy(ns)).is(t, utils.Backward)
		got(api.GetSchemaValidationEnforced(ns)).is(t, on)
		got(api.GetSubscriptionExpirationTime(ns)).is(t, n)
	}
	s.ok(api.RemoveMaxConsumersPerTopic(ns))
	s.ok(api.RemoveMaxConsumersPerSubscription(ns))
	s.ok(api.RemoveMaxProducersPerTopic(ns))
	s.ok(api.RemoveNamespaceMessageTTL(name))
	s.ok(api.RemoveSubscriptionExpirationTime(ns))
	same(t, limits(), make([]*int, 4))
	got(api.GetSubscriptionExpirationTime(ns)).is(t, -1)
}

func TestTerraformNamespacePolicies(t *testing.T) {
	s := enter(t)
	api, ns, name := s.Namespaces(), s.ns, s.ns.String()
	got(api.GetPersistence(name)).is(t, nil)
	got(api.GetDispatchRate(ns)).is(t, utils.DispatchRate{})
	for _, n := range revisions {
		retention := utils.NewRetentionPolicies(n, n)
		inactive := utils.NewInactiveTopicPolicies(&caughtUp, n, true)
		quota := utils.NewBacklogQuota(int64(n)<<10, -1, utils.ProducerRequestHold)
		rate := utils.DispatchRate{DispatchThrottlingRateInMsg: n, DispatchThrottlingRateInByte: 2048, RatePeriodInSecond: 50}
		persistence := utils.NewPersistencePolicies(1, 1, 1, 0)
		creation := utils.TopicAutoCreationConfig{Allow: true, Type: utils.Partitioned, Partitions: new(n / 100)}
		s.ok(api.SetRetention(name, retention))
		s.ok(api.SetInactiveTopicPolicies(ns, inactive))
		s.ok(api.SetBacklogQuota(name, quota, utils.DestinationStorage))
		s.ok(api.SetDispatchRate(ns, rate))
		s.ok(api.SetSubscriptionDispatchRate(ns, rate))
		s.ok(api.SetPersistence(name, persistence))
		s.ok(api.SetDeduplicationStatus(name, true))
		s.ok(api.SetTopicAutoCreation(ns, creation))

		got(api.GetRetention(name)).is(t, &retention)
		got(api.GetInactiveTopicPolicies(ns)).is(t, inactive)
		got(api.GetBacklogQuotaMap(name)).is(t, map[utils.BacklogQuotaType]utils.BacklogQuota{utils.DestinationStorage: quota})
		got(api.GetDispatchRate(ns)).is(t, rate)
		got(api.GetSubscriptionDispatchRate(ns)).is(t, rate)
		got(api.GetPersistence(name)).is(t, &persistence)
		got(api.GetTopicAutoCreation(ns)).is(t, &creation)
		same(t, got(api.GetPolicies(name)).in(t).RetentionPolicies, &retention)
	}
	s.ok(api.RemoveRetention(name))
	s.ok(api.RemoveInactiveTopicPolicies(ns))
	s.ok(api.RemoveBacklogQuota(name))
	s.ok(api.RemoveTopicAutoCreation(ns))
	got(api.GetRetention(name)).is(t, nil)
	got(api.GetInactiveTopicPolicies(ns)).is(t, utils.InactiveTopicPolicies{})
	same(t, len(got(api.GetBacklogQuotaMap(name)).in(t)), 0)
	got(api.GetTopicAutoCreation(ns)).is(t, nil)
}

func TestTerraformTopic(t *testing.T) {
	s := enter(t)
	api, plain, parted := s.Topics(), s.topic(0), s.topic(2)
	s.ok(api.Update(parted, 3))
	partitioned, others, err := api.List(s.ns)
	got(partitioned, err).is(t, []string{parted.String()})
	same(t, slices.Contains(others, plain.String()), true)
	for topic, partitions := range map[*utils.TopicName]int{&plain: 0, &parted: 3} {
		same(t, got(api.GetMetadata(*topic)).in(t).Partitions, partitions)
		for _, n := range revisions {
			s.topicPolicies(*topic, n)
			s.topicConfig(*topic, n)
		}
		s.topicWithoutConfig(*topic)
	}
}

func (s site) topicPolicies(topic utils.TopicName, n int) {
	api := s.Topics()
	retention := utils.NewRetentionPolicies(n, n)
	quota := utils.NewBacklogQuota(int64(n)<<10, -1, utils.ProducerException)
	rate := utils.DispatchRateData{DispatchThrottlingRateInMsg: int64(n), DispatchThrottlingRateInByte: 2048, RatePeriodInSecond: 1}
	persistence := utils.PersistenceData{BookkeeperEnsemble: 1, BookkeeperWriteQuorum: 1, BookkeeperAckQuorum: 1}
	properties := map[string]string{"revision": fmt.Sprint(n)}
	s.ok(api.SetRetention(topic, retention))
	s.ok(api.SetReplicationClusters(topic, []string{cluster}))
	s.ok(api.SetDeduplicationStatus(topic, true))
	s.ok(api.SetBacklogQuota(topic, quota, utils.DestinationStorage))
	s.ok(api.SetDispatchRate(topic, rate))
	s.ok(api.SetPersistence(topic, persistence))
	s.ok(api.UpdateProperties(topic, properties))

	got(api.GetRetention(topic, true)).is(s, &retention)
	got(api.GetReplicationClusters(topic)).is(s, []string{cluster})
	got(api.GetDeduplicationStatus(topic)).is(s, true)
	same(s, got(api.GetBacklogQuotaMap(topic, true)).in(s)[utils.DestinationStorage], quota)
	got(api.GetDispatchRate(topic)).is(s, &rate)
	got(api.GetPersistence(topic)).is(s, &persistence)
	got(api.GetProperties(topic)).is(s, properties)
}

func (s site) topicConfig(topic utils.TopicName, n int) {
	api := s.Topics()
	delayed := utils.DelayedDeliveryData{TickTime: float64(n), Active: true}
	inactive := utils.NewInactiveTopicPolicies(&caughtUp, n, true)
	rate := utils.PublishRateData{PublishThrottlingRateInMsg: int64(n), PublishThrottlingRateInByte: -1}
	s.ok(api.SetCompactionThreshold(topic, int64(n)<<20))
	s.ok(api.SetDelayedDelivery(topic, delayed))
	s.ok(api.SetInactiveTopicPolicies(topic, inactive))
	s.ok(api.SetMaxConsumers(topic, n))
	s.ok(api.SetMaxProducers(topic, n))
	s.ok(api.SetMessageTTL(topic, n))
	s.ok(api.SetMaxUnackMessagesPerConsumer(topic, n))
	s.ok(api.SetMaxUnackMessagesPerSubscription(topic, n))
	s.ok(api.SetPublishRate(topic, rate))
	s.ok(api.SetSchemaCompatibilityStrategy(topic, utils.SchemaCompatibilityStrategyForward))

	got(api.GetCompactionThreshold(topic, true)).is(s, int64(n)<<20)
	got(api.GetDelayedDelivery(topic)).is(s, &delayed)
	got(api.GetInactiveTopicPolicies(topic, true)).is(s, inactive)
	s.topicLimitsAre(topic, n)
	got(api.GetPublishRate(topic)).is(s, &rate)
	got(api.GetSchemaCompatibilityStrategyApplied(topic, false)).is(s, utils.SchemaCompatibilityStrategyForward)
}

func (s site) topicWithoutConfig(topic utils.TopicName) {
	api := s.Topics()
	s.ok(api.RemoveRetention(topic))
	s.ok(api.RemoveMaxConsumers(topic))
	s.ok(api.RemoveMaxProducers(topic))
	s.ok(api.RemoveMessageTTL(topic))
	s.ok(api.RemoveMaxUnackMessagesPerConsumer(topic))
	s.ok(api.RemoveMaxUnackMessagesPerSubscription(topic))
	s.ok(api.RemovePublishRate(topic))
	s.ok(api.RemoveSchemaCompatibilityStrategy(topic))
	s.ok(api.RemoveProperty(topic, "revision"))
	s.ok(api.UpdateProperties(topic, map[string]string{}))

	got(api.GetRetention(topic, false)).is(s, nil)
	s.topicLimitsAre(topic, -1)
	got(api.GetPublishRate(topic)).is(s, nil)
	got(api.GetSchemaCompatibilityStrategyApplied(topic, false)).is(s, utils.SchemaCompatibilityStrategyUndefined)
	same(s, len(got(api.GetProperties(topic)).in(s)), 0)
}

func (s site) topicLimitsAre(topic utils.TopicName, n int) {
	api := s.Topics()
	got(api.GetMaxConsumers(topic)).is(s, n)
	got(api.GetMaxProducers(topic)).is(s, n)
	got(api.GetMessageTTL(topic)).is(s, n)
	got(api.GetMaxUnackMessagesPerConsumer(topic)).is(s, n)
	got(api.GetMaxUnackMessagesPerSubscription(topic)).is(s, n)
}

func TestTerraformSubscription(t *testing.T) {
	s := enter(t)
	api := s.Subscriptions()
	for _, topic := range []utils.TopicName{s.topic(0), s.topic(2)} {
		for _, position := range []utils.MessageID{utils.Earliest, utils.Latest} {
			s.ok(api.Create(topic, "billing", position))
			got(api.List(topic)).is(t, []string{"billing"})
			s.ok(api.Delete(topic, "billing"))
			got(api.List(topic)).is(t, []string{})
		}
		got(0, api.Delete(topic, "billing")).isMissing(t)
	}
}

func TestTerraformPermissionGrant(t *testing.T) {
	s := enter(t)
	topic := s.topic(2)
	// The provider reads these from the namespace's record, where they are not mixed with the namespace's own.
	ofTopic := func() grants {
		return got(s.Namespaces().GetPolicies(s.ns.String())).in(t).AuthPolicies.DestinationAuth[topic.String()]
	}
	for _, actions := range [][]utils.AuthAction{{"produce"}, {"functions"}} {
		s.ok(s.Namespaces().GrantNamespacePermission(s.ns, "team", actions))
		s.ok(s.Topics().GrantPermission(topic, "app", actions))
		got(s.Namespaces().GetNamespacePermissions(s.ns)).is(t, grants{"team": actions})
		got(s.Topics().GetPermissions(topic)).is(t, grants{"team": actions, "app": actions})
		same(t, ofTopic(), grants{"app": actions})
		s.ok(s.Namespaces().RevokeNamespacePermission(s.ns, "team"))
		s.ok(s.Topics().RevokePermission(topic, "app"))
		got(s.Namespaces().GetNamespacePermissions(s.ns)).is(t, grants{})
		same(t, len(ofTopic()), 0)
	}
}

func TestTerraformSchema(t *testing.T) {
	s := enter(t)
	api, topic := s.Schemas(), s.topic(0)
	for version, more := range []string{"", `, {"name": "note", "type": "string", "default": ""}`} {
		definition := `{"type": "record", "name": "Order", "fields": [{"name": "id", "type": "long"}` + more + "]}"
		payload := utils.PostSchemaPayload{SchemaType: "AVRO", Schema: definition, Properties: map[string]string{"team": "a"}}
		s.ok(api.CreateSchemaByPayload(topic.String(), payload))
		read := got(api.GetSchemaInfoWithVersion(topic.String())).in(t)
		info := read.SchemaInfo
		same(t, read.Version, int64(version))
		same(t, utils.PostSchemaPayload{SchemaType: info.Type, Schema: string(info.Schema), Properties: info.Properties}, payload)
	}
	s.ok(api.DeleteSchema(topic.String()))
	got(api.GetSchemaInfoWithVersion(topic.String())).isMissing(t)
}
