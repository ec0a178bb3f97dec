// The Go client of python/delivery/gap_trials.py, which describes the commands on standard input.
package main

import (
	"bufio"
	"context"
	"fmt"
	"io"
	"log/slog"
	"os"
	"strconv"
	"strings"
	"time"

	"github.com/apache/pulsar-client-go/pulsar"
	"github.com/apache/pulsar-client-go/pulsar/log"
)

const last = 200

type trial struct {
	consumer   pulsar.Consumer
	producer   pulsar.Producer
	cumulative bool
	first      pulsar.MessageID
}

func must[T any](value T, err error) T {
	check(err)
	return value
}

func check(err error) {
	if err != nil {
		fmt.Println("error:", err)
		os.Exit(1)
	}
}

func message(number int) *pulsar.ProducerMessage {
	return &pulsar.ProducerMessage{Payload: []byte(strconv.Itoa(number))}
}

// receiveThrough receives and acknowledges messages until the one with this number, and returns their numbers.
func (t *trial) receiveThrough(ctx context.Context, number int) []string {
	var received []string
	for len(received) == 0 || received[len(received)-1] != strconv.Itoa(number) {
		next := must(t.consumer.Receive(ctx))
		if t.first == nil {
			t.first = next.ID()
		}
		// An acknowledgement may fail during a reconnect; the message is then redelivered.
		if t.cumulative {
			_ = t.consumer.AckCumulative(next)
		} else {
			_ = t.consumer.Ack(next)
		}
		received = append(received, string(next.Payload()))
	}
	return received
}

func start(ctx context.Context, client pulsar.Client, topic string, cumulative bool) *trial {
	t := &trial{cumulative: cumulative}
	t.consumer = must(client.Subscribe(pulsar.ConsumerOptions{
		Topic: topic, SubscriptionName: "s", ReplicateSubscriptionState: true,
	}))
	t.producer = must(client.CreateProducer(pulsar.ProducerOptions{Topic: topic, BatchingMaxMessages: 10}))
	for number := range last {
		t.producer.SendAsync(ctx, message(number), func(_ pulsar.MessageID, _ *pulsar.ProducerMessage, err error) { check(err) })
	}
	check(t.producer.FlushWithCtx(ctx))
	return t
}

func main() {
	logger := log.NewLoggerWithSlog(slog.New(slog.NewTextHandler(io.Discard, nil)))
	client := must(pulsar.NewClient(pulsar.ClientOptions{URL: os.Args[1], Logger: logger}))
	trials := map[string]*trial{}
	for input := bufio.NewScanner(os.Stdin); input.Scan(); {
		ctx, cancel := context.WithTimeout(context.Background(), time.Minute)
		command, topic, _ := strings.Cut(input.Text(), " ")
		t := trials[topic]
		var received []string
		switch command {
		case "start":
			t = start(ctx, client, topic, strings.HasSuffix(topic, "cumulative"))
			trials[topic] = t
			received = t.receiveThrough(ctx, 4)
		case "seek":
			check(t.consumer.Seek(t.first))
		case "drain":
			received = t.receiveThrough(ctx, last-1)
		case "finish":
			must(t.producer.Send(ctx, message(last)))
			received = t.receiveThrough(ctx, last)
			t.producer.Close()
			t.consumer.Close()
		}
		cancel()
		fmt.Println("received", strings.Join(received, " "))
	}
}
