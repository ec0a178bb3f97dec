// The driver of Apache Pulsar's Go client.
package main

import (
	"context"
	"log/slog"
	"os"

	"github.com/apache/pulsar-client-go/pulsar"
	"github.com/apache/pulsar-client-go/pulsar/log"

	"meridian/live/exchange/driver"
)

type library struct {
	clients  map[string]pulsar.Client
	producer pulsar.Producer
	consumer pulsar.Consumer
	last     pulsar.Message
}

func main() {
	driver.Serve(&library{clients: map[string]pulsar.Client{}}, "github.com/apache/pulsar-client-go")
}

func (l *library) Create(url, topic string) {
	l.subscribe(url, topic, 1).Close()
}

func (l *library) Drop(url, topic string) {
	consumer := l.subscribe(url, topic, 1)
	driver.Check(consumer.Unsubscribe())
	consumer.Close()
}

func (l *library) OpenWriter(url, topic string, batched bool) {
	l.producer = driver.Must(l.client(url).CreateProducer(pulsar.ProducerOptions{
		Topic: topic, DisableBatching: !batched, MaxPendingMessages: driver.Window, SendTimeout: -1,
	}))
}

func (l *library) OpenReader(url, topic string) {
	l.consumer = l.subscribe(url, topic, driver.Window)
}

func (l *library) Send(message []byte, stored func()) {
	l.producer.SendAsync(context.Background(), &pulsar.ProducerMessage{Payload: message},
		func(_ pulsar.MessageID, _ *pulsar.ProducerMessage, err error) {
			driver.Check(err)
			stored()
		})
}

func (l *library) Flush() {
	driver.Check(l.producer.FlushWithCtx(context.Background()))
}

func (l *library) Receive() []byte {
	l.last = (<-l.consumer.Chan()).Message
	return l.last.Payload()
}

func (l *library) Acknowledge() {
	driver.Check(l.consumer.AckCumulative(l.last))
}

func (l *library) Close() {
	if l.producer != nil {
		l.producer.Close()
	}
	if l.consumer != nil {
		l.consumer.Close()
	}
	l.producer, l.consumer = nil, nil
}

func (l *library) subscribe(url, topic string, window int) pulsar.Consumer {
	return driver.Must(l.client(url).Subscribe(pulsar.ConsumerOptions{
		Topic: topic, SubscriptionName: "peers", ReceiverQueueSize: window,
		// The default holds ten messages, and two goroutines would take turns that often.
		MessageChannel: make(chan pulsar.ConsumerMessage, window/10),
	}))
}

func (l *library) client(url string) pulsar.Client {
	if l.clients[url] == nil {
		warnings := slog.New(slog.NewTextHandler(os.Stderr, &slog.HandlerOptions{Level: slog.LevelWarn}))
		l.clients[url] = driver.Must(pulsar.NewClient(pulsar.ClientOptions{URL: url, Logger: log.NewLoggerWithSlog(warnings)}))
	}
	return l.clients[url]
}
