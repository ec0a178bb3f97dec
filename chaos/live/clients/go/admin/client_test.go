// The main calls of pulsaradmin that Terraform does not make. Go refuses an answer in which one field has another type.
package admin

import (
	"slices"
	"strings"
	"testing"

	"github.com/apache/pulsar-client-go/pulsar"
	"github.com/apache/pulsar-client-go/pulsaradmin/pkg/utils"
)

func TestNamespacesHaveTheBundlesThatWereAskedFor(t *testing.T) {
	s := enter(t)
	api := s.Namespaces()
	for name, bundles := range map[string]int{s.tenant + "/few": 3, s.tenant + "/many": 130} {
		s.ok(api.CreateNsWithNumBundles(name, bundles))
		same(t, len(got(api.GetPolicies(name)).in(t).Bundles.Boundaries), bundles+1)
	}
	policies := utils.NewDefaultPolicies()
	policies.MessageTTLInSeconds = new(60)
	s.ok(api.CreateNsWithPolices(s.tenant+"/set", *policies))
	got(api.GetNamespaceMessageTTL(s.tenant+"/set")).is(t, 60)
}

func TestBrokersTellOfThemselves(t *testing.T) {
	s := enter(t)
	api := s.Brokers()
	s.publish(s.topic(0), 1)
	active := got(api.GetActiveBrokers(cluster)).in(t)
	got(api.GetListActiveBrokers()).is(t, active)
	same(t, slices.Contains(active, got(api.GetLeaderBroker()).in(t).BrokerID), true)
	same(t, len(got(api.GetOwnedNamespaces(cluster, active[0])).in(t)) > 0, true)
	same(t, slices.Contains(got(api.GetDynamicConfigurationNames()).in(t), "allowAutoTopicCreation"), true)
	same(t, got(api.GetRuntimeConfigurations()).in(t)["clusterName"], cluster)
	s.ok(api.HealthCheckWithTopicVersion(utils.TopicVersionV2))
	same(t, slices.Contains(got(s.Clusters().List()).in(t), cluster), true)
	same(t, slices.Contains(got(s.Tenants().List()).in(t), s.tenant), true)
	same(t, len(got(s.BrokerStats().GetMetrics()).in(t)) > 0, true)
	same(t, strings.HasPrefix(got(s.BrokerStats().GetLoadReport()).in(t).WebServiceURL, "http://"), true)
}

func TestStatisticsOfTopicsInUseAreRead(t *testing.T) {
	s := enter(t)
	api, plain, parted := s.Topics(), s.topic(0), s.topic(2)
	options := pulsar.ConsumerOptions{Topics: []string{plain.String(), parted.String()}, SubscriptionName: "s", Type: pulsar.KeyShared}
	got(s.connect().Subscribe(options)).in(t)
	s.publish(plain, 3)
	s.publish(parted, 3)
	stats := got(api.GetStatsWithOption(plain, utils.GetStatsOptions{GetPreciseBacklog: true, GetEarliestTimeInBacklog: true})).in(t)
	same(t, stats.Subscriptions["s"].MsgBacklog, 3)
	same(t, []int{len(stats.Publishers), len(stats.Subscriptions["s"].Consumers)}, []int{1, 1})
	same(t, got(api.GetPartitionedStats(parted, true)).in(t).Subscriptions["s"].MsgBacklog, 3)
	same(t, got(api.GetInternalStats(plain)).in(t).NumberOfEntries, 3)
	same(t, len(got(api.GetInternalInfo(plain)).in(t).Cursors), 1)
	same(t, strings.HasPrefix(got(api.Lookup(plain)).in(t).BrokerURL, "pulsar://"), true)
	same(t, strings.HasPrefix(got(api.GetBundleRange(plain)).in(t), "0x"), true)
	same(t, got(api.CompactStatus(plain)).in(t).Status, utils.NOTRUN)
}

func TestMessagesArePeekedSkippedAndSoughtAgain(t *testing.T) {
	s := enter(t)
	api, topic := s.Subscriptions(), s.topic(0)
	next := func() string { return string(got(api.PeekMessages(topic, "s", 1)).in(t)[0].Payload) }
	s.ok(api.Create(topic, "s", utils.Earliest))
	s.ok(api.Create(topic, "keeper", utils.Earliest))
	s.publish(topic, 4)
	last := got(s.Topics().GetLastMessageID(topic)).in(t)
	message := got(api.GetMessagesByID(topic, last.LedgerID, last.EntryID)).in(t)[0]
	same(t, []string{string(message.Payload), message.Properties["team"]}, []string{"m3", "a"})
	s.ok(api.SkipMessages(topic, "s", 2))
	same(t, next(), "m2")
	s.ok(api.ResetCursorToTimestamp(topic, "s", 1))
	same(t, next(), "m0")
	s.ok(api.ResetCursorToMessageID(topic, "s", last))
	same(t, next(), "m3")
	s.ok(api.ClearBacklog(topic, "s"))
	same(t, got(s.Topics().GetStats(topic)).in(t).Subscriptions["s"].MsgBacklog, 0)
	s.ok(s.Namespaces().UnsubscribeNamespace(s.ns, "s"))
	got(api.List(topic)).is(t, []string{"keeper"})
	same(t, got(s.Topics().Terminate(topic)).in(t).EntryID, last.EntryID)
}

func TestSchemasAreFoundAndTried(t *testing.T) {
	s := enter(t)
	api, topic := s.Schemas(), s.topic(0)
	info := utils.SchemaInfo{Type: "JSON", Schema: []byte(`{"type":"record","name":"Order","fields":[]}`)}
	s.ok(api.CreateSchemaBySchemaInfo(topic.String(), info))
	got(api.GetVersionBySchemaInfo(topic.String(), info)).is(t, 0)
	same(t, got(api.GetSchemaInfoByVersion(topic.String(), 0)).in(t).Schema, info.Schema)
	same(t, got(api.TestCompatibilityWithSchemaInfo(topic.String(), info)).in(t).IsCompatibility, true)
	same(t, len(got(api.GetAllSchemas(topic.String())).in(t)), 1)
	s.ok(api.ForceDeleteSchema(topic.String()))
}
