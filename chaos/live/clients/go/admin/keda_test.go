// The request of KEDA's Pulsar scaler.
package admin

import (
	"context"
	"encoding/json"
	"net/http"
	"os"
	"testing"

	"github.com/apache/pulsar-client-go/pulsar"
)

// The scaler uses only MsgBacklog, and fails when any of these has another type, such as 0.0 for a whole number.
type scaledOn struct {
	MsgRateIn, MsgRateOut, MsgThroughputIn, MsgThroughputOut, AverageMsgSize               float64
	MsgInCounter, MsgOutCounter, BytesInCounter, BytesOutCounter, StorageSize, BacklogSize int
	MsgChunkPublished                                                                      bool
	DeduplicationStatus                                                                    string
	Publishers                                                                             []any
	Replication                                                                            struct{}

	Subscriptions map[string]struct {
		MsgRateOut, MsgRateRedeliver, MsgRateExpired, MsgThroughputOut                               float64
		MsgBacklog, MsgBacklogNoDelayed, MsgDelayed, UnackedMessages, MsgOutCounter, BytesOutCounter int
		LastAckedTimestamp, LastConsumedTimestamp, LastConsumedFlowTimestamp, LastExpireTimestamp    int
		BlockedSubscriptionOnUnackedMsgs, IsDurable, IsReplicated                                    bool
		Type                                                                                         string
		Consumers                                                                                    []any
		ConsumersAfterMarkDeletePosition                                                             struct{}
	}
}

func TestKedaSeesTheBacklogWithAndWithoutConsumers(t *testing.T) {
	s := enter(t)
	for partitions, route := range map[int]string{0: "/stats", 2: "/partitioned-stats"} {
		topic := s.topic(partitions)
		backlog := func() int {
			answer := got(http.Get(os.Getenv("CONFORMANCE_HTTP") + "/admin/v2/" + topic.GetRestPath() + route)).in(t)
			defer answer.Body.Close()
			same(t, answer.StatusCode, http.StatusOK)
			var stats scaledOn
			s.ok(json.NewDecoder(answer.Body).Decode(&stats))
			subscription, found := stats.Subscriptions["workers"]
			same(t, found, true)
			return subscription.MsgBacklog
		}
		options := pulsar.ConsumerOptions{Topic: topic.String(), SubscriptionName: "workers", Type: pulsar.Shared, AckWithResponse: true}
		consumer := got(s.connect().Subscribe(options)).in(t)
		same(t, backlog(), 0)
		s.publish(topic, 5)
		s.ok(consumer.Ack(got(consumer.Receive(context.Background())).in(t)))
		same(t, backlog(), 4)
		consumer.Close()
		same(t, backlog(), 4)
	}
}
