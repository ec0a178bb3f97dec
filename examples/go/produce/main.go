// Produce publishes three orders.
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
	if err := produce(context.Background(), *url); err != nil {
		log.Fatal(err)
	}
}

func produce(ctx context.Context, url string) error {
	client, err := pulsar.NewClient(pulsar.ClientOptions{URL: url, Logger: pulsarlog.DefaultNopLogger()})
	if err != nil {
		return err
	}
	defer client.Close()

	producer, err := client.CreateProducer(pulsar.ProducerOptions{Topic: "orders"})
	if err != nil {
		return err
	}
	defer producer.Close()

	for number := 1; number <= 3; number++ {
		// Send returns when the message is on disk. For throughput, use SendAsync.
		id, err := producer.Send(ctx, &pulsar.ProducerMessage{
			Key:     fmt.Sprintf("customer-%d", number),
			Payload: fmt.Appendf(nil, "order %d", number),
		})
		if err != nil {
			return err
		}
		fmt.Printf("sent order %d as %s\n", number, id)
	}
	return nil
}
