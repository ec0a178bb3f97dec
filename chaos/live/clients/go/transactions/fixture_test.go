// Transactions with the Go client, against the broker at CONFORMANCE_BROKER. It may be Apache Pulsar with
// transactionCoordinatorEnabled=true; docs/guides/transactions.md says where that differs.
package transactions

import (
	"context"
	"fmt"
	"os"
	"slices"
	"testing"
	"time"

	"github.com/apache/pulsar-client-go/pulsar"
	"github.com/apache/pulsar-client-go/pulsar/log"
)

const (
	patience = 30 * time.Second
	// How long to wait for a message that must not arrive.
	silence = 500 * time.Millisecond
)

// A test with a client and a topic of its own.
type fixture struct {
	*testing.T
	ctx    context.Context
	client pulsar.Client
	topic  string
}

func start(t *testing.T) fixture {
	ctx, cancel := context.WithTimeout(context.Background(), 2*patience)
	t.Cleanup(cancel)
	f := fixture{T: t, ctx: ctx, topic: fmt.Sprintf("persistent://public/default/%s-%x", t.Name(), time.Now().UnixNano())}
	var err error
	f.client, err = pulsar.NewClient(pulsar.ClientOptions{
		URL: os.Getenv("CONFORMANCE_BROKER"), EnableTransaction: true, Logger: log.DefaultNopLogger(),
	})
	f.ok(err)
	t.Cleanup(f.client.Close)
	return f
}

func startParallel(t *testing.T) fixture {
	t.Parallel()
	return start(t)
}

func (f fixture) ok(err error) {
	f.Helper()
	if err != nil {
		f.Fatal(err)
	}
}

func (f fixture) begin(timeout time.Duration) pulsar.Transaction {
	f.Helper()
	txn, err := f.client.NewTransaction(timeout)
	f.ok(err)
	return txn
}

// A batching producer sends only when it is flushed.
func (f fixture) producer(topic string, batching bool) pulsar.Producer {
	f.Helper()
	producer, err := f.client.CreateProducer(pulsar.ProducerOptions{
		Topic: topic, DisableBatching: !batching, BatchingMaxPublishDelay: time.Hour,
	})
	f.ok(err)
	return producer
}

func (f fixture) consumer(topics ...string) pulsar.Consumer {
	f.Helper()
	consumer, err := f.client.Subscribe(pulsar.ConsumerOptions{
		Topics: topics, SubscriptionName: "s", Type: pulsar.Shared, EnableBatchIndexAcknowledgment: true,
		SubscriptionInitialPosition: pulsar.SubscriptionPositionEarliest,
	})
	f.ok(err)
	return consumer
}

// send waits for the receipts. txn may be nil.
func (f fixture) send(txn pulsar.Transaction, producer pulsar.Producer, texts ...string) {
	f.Helper()
	results := make(chan error, len(texts))
	for _, text := range texts {
		message := &pulsar.ProducerMessage{Payload: []byte(text), Transaction: txn}
		producer.SendAsync(f.ctx, message, func(_ pulsar.MessageID, _ *pulsar.ProducerMessage, err error) { results <- err })
	}
	f.ok(producer.FlushWithCtx(f.ctx))
	for range texts {
		f.ok(<-results)
	}
}

// expect receives exactly these texts, in any order, and does not acknowledge them.
func (f fixture) expect(consumer pulsar.Consumer, texts ...string) []pulsar.Message {
	f.Helper()
	var messages []pulsar.Message
	var received []string
	for {
		wait := patience
		if len(messages) >= len(texts) {
			wait = silence
		}
		ctx, cancel := context.WithTimeout(f.ctx, wait)
		message, err := consumer.Receive(ctx)
		cancel()
		if err != nil {
			break
		}
		messages, received = append(messages, message), append(received, string(message.Payload()))
	}
	if !slices.Equal(slices.Sorted(slices.Values(received)), slices.Sorted(slices.Values(texts))) {
		f.Fatalf("received %q, expected %q", received, texts)
	}
	return messages
}
