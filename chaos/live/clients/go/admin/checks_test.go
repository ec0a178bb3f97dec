// The Go admin client, and the calls of tools that are written in Go, against the broker at CONFORMANCE_HTTP and
// CONFORMANCE_BROKER, whose cluster is named standalone. It may be Apache Pulsar.
package admin

import (
	"context"
	"errors"
	"fmt"
	"os"
	"reflect"
	"testing"
	"time"

	"github.com/apache/pulsar-client-go/pulsar"
	"github.com/apache/pulsar-client-go/pulsar/log"
	"github.com/apache/pulsar-client-go/pulsaradmin"
	"github.com/apache/pulsar-client-go/pulsaradmin/pkg/rest"
	"github.com/apache/pulsar-client-go/pulsaradmin/pkg/utils"
)

const cluster = "standalone"

// A test with a tenant and a namespace of its own.
type site struct {
	*testing.T
	pulsaradmin.Client
	tenant string
	ns     utils.NameSpaceName
}

func enter(t *testing.T) site {
	t.Parallel()
	client := got(pulsaradmin.NewClient(&pulsaradmin.Config{WebServiceURL: os.Getenv("CONFORMANCE_HTTP")})).in(t)
	tenant := fmt.Sprintf("tour-go-%x", time.Now().UnixNano())
	s := site{t, client, tenant, *got(utils.GetNameSpaceName(tenant, "ns")).in(t)}
	s.ok(s.Tenants().Create(utils.TenantData{Name: tenant, AllowedClusters: []string{cluster}}))
	s.ok(s.Namespaces().CreateNamespace(s.ns.String()))
	t.Cleanup(s.destroy)
	return s
}

// As Terraform destroys a tenant: its namespaces first, without force.
func (s site) destroy() {
	for _, ns := range got(s.Namespaces().GetNamespaces(s.tenant)).in(s) {
		s.ok(s.Namespaces().DeleteNamespace(ns))
	}
	s.ok(s.Tenants().Delete(s.tenant))
	got(s.Tenants().Get(s.tenant)).isMissing(s)
}

func (s site) topic(partitions int) utils.TopicName {
	topic := *got(utils.GetTopicName(fmt.Sprintf("persistent://%s/of-%d", s.ns.String(), partitions))).in(s)
	s.ok(s.Topics().Create(topic, partitions))
	s.Cleanup(func() { s.ok(s.Topics().Delete(topic, true, partitions == 0)) })
	return topic
}

func (s site) connect() pulsar.Client {
	options := pulsar.ClientOptions{URL: os.Getenv("CONFORMANCE_BROKER"), Logger: log.DefaultNopLogger()}
	client := got(pulsar.NewClient(options)).in(s)
	s.Cleanup(client.Close)
	return client
}

// Publishes m0, m1, and so on. The producer stays until the test ends.
func (s site) publish(topic utils.TopicName, count int) {
	producer := got(s.connect().CreateProducer(pulsar.ProducerOptions{Topic: topic.String()})).in(s)
	for n := range count {
		message := pulsar.ProducerMessage{Payload: fmt.Appendf(nil, "m%d", n), Properties: map[string]string{"team": "a"}}
		got(producer.Send(context.Background(), &message)).in(s)
	}
}

func (s site) ok(err error) {
	s.Helper()
	if err != nil {
		s.Error(err)
	}
}

func same[V any](t testing.TB, found, wanted V) {
	t.Helper()
	if !reflect.DeepEqual(found, wanted) {
		t.Errorf("%+v, not %+v", found, wanted)
	}
}

// What a call gave.
type result[V any] struct {
	value V
	err   error
}

func got[V any](value V, err error) result[V] { return result[V]{value, err} }

func (r result[V]) in(t testing.TB) V {
	t.Helper()
	if r.err != nil {
		t.Fatal(r.err)
	}
	return r.value
}

func (r result[V]) is(t testing.TB, wanted V) {
	t.Helper()
	same(t, r.err, nil)
	same(t, r.value, wanted)
}

func (r result[V]) isMissing(t testing.TB) {
	t.Helper()
	if refusal, is := errors.AsType[rest.Error](r.err); !is || refusal.Code != 404 {
		t.Errorf("%+v and %v, not 404", r.value, r.err)
	}
}
