package transactions

import (
	"net/http"
	"os"
	"strings"
	"testing"
	"time"

	"github.com/apache/pulsar-client-go/pulsar"
)

func TestCommitSpansTopics(t *testing.T) {
	f := startParallel(t)
	consumer := f.consumer(f.topic, f.topic+"-other")
	txn := f.begin(time.Minute)
	f.send(txn, f.producer(f.topic, false), "a", "b")
	f.send(txn, f.producer(f.topic+"-other", true), "c", "d")
	f.expect(consumer)
	f.ok(txn.Commit(f.ctx))
	f.expect(consumer, "a", "b", "c", "d")
}

// This client names the transaction only in the SEND command, so Apache Pulsar delivers these messages.
func TestAbortHidesMessages(t *testing.T) {
	f := startParallel(t)
	consumer := f.consumer(f.topic)
	txn := f.begin(time.Minute)
	f.send(txn, f.producer(f.topic, false), "aborted")
	f.send(txn, f.producer(f.topic, true), "aborted", "aborted")
	f.ok(txn.Abort(f.ctx))
	f.send(nil, f.producer(f.topic, false), "plain")
	f.expect(consumer, "plain")
}

func TestTimeoutAborts(t *testing.T) {
	f := startParallel(t)
	consumer, producer := f.consumer(f.topic), f.producer(f.topic, false)
	f.send(f.begin(5*time.Second), producer, "expired")
	f.send(nil, producer, "plain")
	f.expect(consumer, "plain")
}

func TestReaderStopsBeforeAnOpenTransaction(t *testing.T) {
	f := startParallel(t)
	producer := f.producer(f.topic, false)
	f.send(nil, producer, "plain")
	f.send(f.begin(time.Minute), producer, "open")
	reader, err := f.client.CreateReader(pulsar.ReaderOptions{Topic: f.topic, StartMessageID: pulsar.EarliestMessageID()})
	f.ok(err)
	_, err = reader.Next(f.ctx)
	f.ok(err)
	if reader.HasNext() {
		t.Fatal("an open message is reported as available")
	}
}

func acksAreAbortedThenCommitted(f fixture, batching bool) {
	consumer := f.consumer(f.topic)
	f.send(nil, f.producer(f.topic, batching), "a", "b", "c")
	for _, end := range []string{"abort", "commit"} {
		txn := f.begin(time.Minute)
		for _, message := range f.expect(consumer, "a", "b", "c") {
			f.ok(consumer.AckWithTxn(message, txn))
		}
		if end == "abort" {
			f.ok(txn.Abort(f.ctx))
		} else {
			f.ok(txn.Commit(f.ctx))
		}
	}
	consumer.Close()
	f.expect(f.consumer(f.topic))
}

func TestAcksAreAbortedThenCommitted(t *testing.T) {
	acksAreAbortedThenCommitted(startParallel(t), false)
}

// Each acknowledgement repeats the earlier indexes of its batch, and the last one names the whole entry.
func TestBatchAcksAreAbortedThenCommitted(t *testing.T) {
	acksAreAbortedThenCommitted(startParallel(t), true)
}

func TestAcksConflict(t *testing.T) {
	f := startParallel(t)
	consumer := f.consumer(f.topic)
	f.send(nil, f.producer(f.topic, false), "a")
	message := f.expect(consumer, "a")[0]
	f.ok(consumer.AckWithTxn(message, f.begin(time.Minute)))
	if err := consumer.AckWithTxn(message, f.begin(time.Minute)); err == nil || !strings.Contains(err.Error(), "TransactionConflict") {
		t.Fatalf("expected a conflict, got %v", err)
	}
}

func TestConsumeTransformProduce(t *testing.T) {
	f := startParallel(t)
	input, results := f.consumer(f.topic), f.consumer(f.topic+"-out")
	output := f.producer(f.topic+"-out", true)
	f.send(nil, f.producer(f.topic, false), "a", "b", "c")
	for _, message := range f.expect(input, "a", "b", "c") {
		txn := f.begin(time.Minute)
		f.send(txn, output, strings.ToUpper(string(message.Payload())))
		f.ok(input.AckWithTxn(message, txn))
		f.ok(txn.Commit(f.ctx))
	}
	f.expect(results, "A", "B", "C")
	input.Close()
	f.expect(f.consumer(f.topic))
}

// This client looks a coordinator up again only when its connection closes. Not parallel: an unload affects every client.
func TestCommitAfterTheCoordinatorsAreUnloaded(t *testing.T) {
	f := start(t)
	consumer := f.consumer(f.topic)
	txn := f.begin(time.Minute)
	f.send(txn, f.producer(f.topic, false), "a")
	request, err := http.NewRequest("PUT", os.Getenv("CONFORMANCE_HTTP")+"/admin/v2/namespaces/pulsar/system/unload", nil)
	f.ok(err)
	response, err := http.DefaultClient.Do(request)
	f.ok(err)
	f.ok(response.Body.Close())
	if response.StatusCode != http.StatusNoContent {
		t.Fatal("unload:", response.Status)
	}
	f.ok(txn.Commit(f.ctx))
	f.expect(consumer, "a")
}
