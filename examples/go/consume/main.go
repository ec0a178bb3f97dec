// Consume receives and acknowledges three orders.
package main

import (
	"context"
	"flag"
	"fmt"
	"log"

	"github.com/apache/pulsar-client-go/pulsar"
	pulsarlog "github.com/apache/pulsar-client-go/pulsar/log"
)

func main() {
	url := flag.String("url", "pulsar://localhost:6650", "service URL")
	flag.Parse()
	if err := consume(context.Background(), *url); err != nil {
		log.Fatal(err)
	}
}

func consume(ctx context.Context, url string) error {
	client, err := pulsar.NewClient(pulsar.ClientOptions{URL: url, Logger: pulsarlog.DefaultNopLogger()})
	if err != nil {
		return err
	}
	defer client.Close()

	consumer, err := client.Subscribe(pulsar.ConsumerOptions{
		Topic:            "orders",
		SubscriptionName: "billing",
		// Consumers of a Shared subscription divide its messages.
		Type: pulsar.Shared,
		// The initial position only applies to a new subscription.
		SubscriptionInitialPosition: pulsar.SubscriptionPositionEarliest,
	})
	if err != nil {
		return err
	}
	defer consumer.Close()

	for range 3 {
		message, err := consumer.Receive(ctx)
		if err != nil {
			return err
		}
		fmt.Printf("received %s from %s\n", message.Payload(), message.Key())
		// Acknowledge after processing: if the program crashes before this line, the message is redelivered.
		if err := consumer.Ack(message); err != nil {
			return err
		}
	}
	return nil
}
