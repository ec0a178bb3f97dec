// The Go client of python/geo/connected.py, which describes its input and output.
package main

import (
	"bufio"
	"context"
	"fmt"
	"os"

	"github.com/apache/pulsar-client-go/pulsar"
)

func must[T any](value T, err error) T {
	if err != nil {
		fmt.Println("error", err)
		os.Exit(1)
	}
	return value
}

func consume(consumer pulsar.Consumer) {
	for {
		message := must(consumer.Receive(context.Background()))
		fmt.Println("received", string(message.Payload()))
		// An acknowledgement may fail during a reconnect; the message is then redelivered.
		_ = consumer.Ack(message)
	}
}

func main() {
	url, topic := os.Args[1], os.Args[2]
	client := must(pulsar.NewClient(pulsar.ClientOptions{URL: url}))
	go consume(must(client.Subscribe(pulsar.ConsumerOptions{Topic: topic, SubscriptionName: "app", Type: pulsar.Shared})))
	producer := must(client.CreateProducer(pulsar.ProducerOptions{Topic: topic, SendTimeout: -1}))
	for input := bufio.NewScanner(os.Stdin); input.Scan(); {
		number := input.Text()
		report := func(_ pulsar.MessageID, _ *pulsar.ProducerMessage, err error) {
			fmt.Println("receipt", must(number, err))
		}
		producer.SendAsync(context.Background(), &pulsar.ProducerMessage{Payload: []byte(number)}, report)
	}
}
