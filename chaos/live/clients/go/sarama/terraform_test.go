// The requests of Terraform's Kafka provider (Mongey/kafka), with its client library, settings and request versions.
// Each resource is read back after each change: a plan is empty if that read equals the configuration.
package terraform

import (
	"errors"
	"fmt"
	"os"
	"reflect"
	"testing"
	"time"

	"github.com/IBM/sarama"
)

const resourceNotFound = sarama.KError(91)

func must[T any](value T, err error) T {
	if err != nil {
		panic(err)
	}
	return value
}

func equal[T any](t *testing.T, found, expected T) {
	t.Helper()
	if !reflect.DeepEqual(found, expected) {
		t.Fatalf("found %+v, expected %+v", found, expected)
	}
}

func connect(t *testing.T) (sarama.Client, *sarama.Broker) {
	config := sarama.NewConfig()
	config.Version, config.Metadata.AllowAutoTopicCreation = sarama.V2_7_0_0, false
	login := &config.Net.SASL
	login.Enable, login.User, login.Password = true, os.Getenv("KAFKA_USER"), os.Getenv("KAFKA_PASSWORD")
	client := must(sarama.NewClient([]string{os.Getenv("KAFKA_ADDRESS")}, config))
	t.Cleanup(func() { client.Close() })
	controller := must(client.Controller())
	equal(t, must(controller.ApiVersions(&sarama.ApiVersionsRequest{})).ErrorCode, 0)
	return client, controller
}

func TestAcls(t *testing.T) {
	_, broker := connect(t)
	list := func() map[sarama.Resource]sarama.Acl {
		found := map[sarama.Resource]sarama.Acl{}
		for kind := sarama.AclResourceTopic; kind <= sarama.AclResourceDelegationToken; kind++ {
			filter := sarama.AclFilter{ResourceType: kind, ResourcePatternTypeFilter: sarama.AclPatternAny}
			filter.Operation, filter.PermissionType = sarama.AclOperationAny, sarama.AclPermissionAny
			response := must(broker.DescribeAcls(&sarama.DescribeAclsRequest{Version: 1, AclFilter: filter}))
			equal(t, response.Err, sarama.ErrNoError)
			for _, one := range response.ResourceAcls {
				equal(t, len(one.Acls), 1)
				found[one.Resource] = *one.Acls[0]
			}
		}
		return found
	}
	wanted := map[sarama.Resource]sarama.Acl{}
	create, remove := sarama.CreateAclsRequest{Version: 1}, sarama.DeleteAclsRequest{Version: 1}
	for _, text := range [][5]string{
		{"Topic", "logs-", "Prefixed", "Write", "Allow"},
		{"Topic", "logs-audit", "Literal", "All", "Deny"},
		{"Group", "*", "Literal", "Read", "Allow"},
		{"TransactionalID", "logs-", "Prefixed", "Write", "Allow"},
		{"Cluster", "kafka-cluster", "Literal", "IdempotentWrite", "Allow"},
	} {
		on, acl := sarama.Resource{ResourceName: text[1]}, sarama.Acl{Principal: "User:acme.logs", Host: "*"}
		equal(t, on.ResourceType.UnmarshalText([]byte(text[0])), nil)
		equal(t, on.ResourcePatternType.UnmarshalText([]byte(text[2])), nil)
		equal(t, acl.Operation.UnmarshalText([]byte(text[3])), nil)
		equal(t, acl.PermissionType.UnmarshalText([]byte(text[4])), nil)
		wanted[on] = acl
		create.AclCreations = append(create.AclCreations, &sarama.AclCreation{Resource: on, Acl: acl})
		remove.Filters = append(remove.Filters, &sarama.AclFilter{
			ResourceType: on.ResourceType, ResourceName: &on.ResourceName, ResourcePatternTypeFilter: on.ResourcePatternType,
			Principal: &acl.Principal, Host: &acl.Host, Operation: acl.Operation, PermissionType: acl.PermissionType,
		})
	}
	created := must(broker.CreateAcls(&create)).AclCreationResponses
	equal(t, list(), wanted)
	removed := must(broker.DeleteAcls(&remove)).FilterResponses
	equal(t, len(list()), 0)
	for index := range len(wanted) {
		equal(t, created[index].Err, sarama.ErrNoError)
		equal(t, removed[index].Err, sarama.ErrNoError)
		equal(t, len(removed[index].MatchingAcls), 1)
	}
}

// Terraform applies resources concurrently, over one connection. These two change the same user.
func TestScramCredentials(t *testing.T) {
	const user = "acme.logs"
	client, _ := connect(t)
	admin := must(sarama.NewClusterAdminFromClient(client))
	describe := func() *sarama.DescribeUserScramCredentialsResult {
		return must(admin.DescribeUserScramCredentials([]string{user}))[0]
	}
	t.Cleanup(func() { equal(t, describe().ErrorCode, resourceNotFound) })
	for _, mechanism := range []sarama.ScramMechanismType{sarama.SCRAM_MECHANISM_SHA_256, sarama.SCRAM_MECHANISM_SHA_512} {
		t.Run(mechanism.String(), func(t *testing.T) {
			t.Parallel()
			for _, iterations := range []int32{4096, 8192} {
				salt := fmt.Appendf(nil, "%64d", iterations)
				change := []sarama.AlterUserScramCredentialsUpsert{
					{Name: user, Mechanism: mechanism, Iterations: iterations, Salt: salt, Password: []byte("chosen")},
				}
				equal(t, must(admin.UpsertUserScramCredentials(change))[0].ErrorCode, sarama.ErrNoError)
				found := map[sarama.ScramMechanismType]int32{}
				for _, one := range describe().CredentialInfos {
					found[one.Mechanism] = one.Iterations
				}
				equal(t, found[mechanism], iterations)
			}
			removal := []sarama.AlterUserScramCredentialsDelete{{Name: user, Mechanism: mechanism}}
			equal(t, must(admin.DeleteUserScramCredentials(removal))[0].ErrorCode, sarama.ErrNoError)
		})
	}
}

func TestQuotas(t *testing.T) {
	_, broker := connect(t)
	for name, match := range map[string]sarama.QuotaMatchType{"acme.logs": sarama.QuotaMatchExact, "": sarama.QuotaMatchDefault} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			entity := []sarama.QuotaEntityComponent{{EntityType: sarama.QuotaEntityUser, MatchType: match, Name: name}}
			filter := []sarama.QuotaFilterComponent{{EntityType: sarama.QuotaEntityUser, MatchType: match, Match: name}}
			rates := map[string]float64{"producer_byte_rate": 4e6, "consumer_byte_rate": 2.5e6}
			apply := func(removes bool) []sarama.DescribeClientQuotasEntry {
				entries := []sarama.AlterClientQuotasEntry{{Entity: entity}}
				for key, rate := range rates {
					entries[0].Ops = append(entries[0].Ops, sarama.ClientQuotasOp{Key: key, Value: rate, Remove: removes})
				}
				altered := must(broker.AlterClientQuotas(&sarama.AlterClientQuotasRequest{Entries: entries}))
				equal(t, altered.Entries[0].ErrorCode, sarama.ErrNoError)
				found := must(broker.DescribeClientQuotas(&sarama.DescribeClientQuotasRequest{Components: filter, Strict: true}))
				equal(t, found.ErrorCode, sarama.ErrNoError)
				return found.Entries
			}
			equal(t, apply(false), []sarama.DescribeClientQuotasEntry{{Entity: entity, Values: rates}})
			equal(t, len(apply(true)), 0)
		})
	}
}

// The configs that the provider compares: all that are not defaults.
func ownConfigs(broker *sarama.Broker, topic string) map[string]string {
	own, resources := map[string]string{}, []*sarama.ConfigResource{{Type: sarama.TopicResource, Name: topic}}
	for _, entry := range must(broker.DescribeConfigs(&sarama.DescribeConfigsRequest{Version: 2, Resources: resources})).Resources[0].Configs {
		if entry.Source < sarama.SourceDynamicDefaultBroker {
			own[entry.Name] = entry.Value
		}
	}
	return own
}

func pointers(configs map[string]string) map[string]*string {
	entries := map[string]*string{}
	for key, value := range configs {
		entries[key] = &value
	}
	return entries
}

func TestTopics(t *testing.T) {
	client, broker := connect(t)
	variants := []map[string]string{
		{},
		{"cleanup.policy": "compact", "segment.ms": "20000"},
		{"cleanup.policy": "delete", "retention.ms": "86400001", "retention.bytes": "1000000", "max.message.bytes": "500000"},
		{"retention.ms": "-1", "min.insync.replicas": "1", "compression.type": "producer"},
	}
	for index, configs := range variants {
		topic := fmt.Sprint("logs-", index)
		hasNoDrift := func(partitions int) {
			t.Helper()
			equal(t, client.RefreshMetadata(topic), nil)
			equal(t, len(must(client.Partitions(topic))), partitions)
			for partition := range int32(partitions) {
				equal(t, len(must(client.Replicas(topic, partition))), 1)
			}
			equal(t, ownConfigs(broker, topic), configs)
		}
		details := map[string]*sarama.TopicDetail{topic: {NumPartitions: 2, ReplicationFactor: 1, ConfigEntries: pointers(configs)}}
		created := must(broker.CreateTopics(&sarama.CreateTopicsRequest{Version: 3, TopicDetails: details, Timeout: time.Minute}))
		equal(t, created.TopicErrors[topic].Err, sarama.ErrNoError)
		hasNoDrift(2)

		configs = variants[(index+1)%len(variants)]
		changes := []*sarama.AlterConfigsResource{{Type: sarama.TopicResource, Name: topic, ConfigEntries: pointers(configs)}}
		equal(t, must(broker.AlterConfigs(&sarama.AlterConfigsRequest{Version: 1, Resources: changes})).Resources[0].ErrorCode, 0)
		counts := map[string]*sarama.TopicPartition{topic: {Count: 3}}
		grown := must(broker.CreatePartitions(&sarama.CreatePartitionsRequest{Version: 1, TopicPartitions: counts, Timeout: time.Minute}))
		equal(t, grown.TopicPartitionErrors[topic].Err, sarama.ErrNoError)
		hasNoDrift(3)

		deleted := must(broker.DeleteTopics(&sarama.DeleteTopicsRequest{Version: 3, Topics: []string{topic}, Timeout: time.Minute}))
		equal(t, deleted.TopicErrorCodes[topic], sarama.ErrNoError)
		equal(t, errors.Is(client.RefreshMetadata(topic), sarama.ErrUnknownTopicOrPartition), true)
	}
}
