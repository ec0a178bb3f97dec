// The driver of NATS's Go client, for JetStream. A module of its own, so that only a comparison with NATS fetches that.
//
// A server with `sync_interval: always` syncs for each message, but once for an atomic batch: so batches are atomic ones.
package main

import (
	"context"
	"crypto/rand"
	"strconv"

	"github.com/nats-io/nats.go"
	"github.com/nats-io/nats.go/jetstream"

	"meridian/live/exchange/driver"
)

// The most that a server takes by default.
const batchMessages = 1000

// A receipt that is awaited, and who hears of it.
type awaited struct {
	receipt jetstream.PubAckFuture
	stored  []func()
}

type library struct {
	clients  map[string]jetstream.JetStream
	writer   jetstream.JetStream
	subject  string
	size     int
	batch    [][]byte
	stored   []func()
	awaited  chan awaited
	messages jetstream.MessagesContext
	last     jetstream.Msg
}

func main() {
	driver.Serve(&library{clients: map[string]jetstream.JetStream{}}, "github.com/nats-io/nats.go")
}

func (l *library) Create(url, topic string) {
	stream := driver.Must(l.client(url).CreateStream(context.Background(), jetstream.StreamConfig{
		Name: topic, Storage: jetstream.FileStorage, AllowAtomicPublish: true,
	}))
	driver.Must(stream.CreateConsumer(context.Background(), jetstream.ConsumerConfig{
		Durable: "peers", AckPolicy: jetstream.AckAllPolicy, MaxAckPending: -1,
	}))
}

func (l *library) Drop(url, topic string) {
	driver.Check(l.client(url).DeleteStream(context.Background(), topic))
}

func (l *library) OpenWriter(url, topic string, batched bool) {
	l.writer, l.subject, l.size = l.client(url), topic, 1
	if batched {
		l.size = batchMessages
	}
	// Beside those in the channel, one is being awaited and one is being sent.
	l.awaited = make(chan awaited, driver.Window/l.size-2)
	go await(l.awaited)
}

func (l *library) OpenReader(url, topic string) {
	consumer := driver.Must(l.client(url).Consumer(context.Background(), topic, "peers"))
	l.messages = driver.Must(consumer.Messages(jetstream.PullMaxMessages(driver.Window)))
}

func (l *library) Send(message []byte, stored func()) {
	l.batch, l.stored = append(l.batch, message), append(l.stored, stored)
	if len(l.batch) == l.size {
		l.Flush()
	}
}

func (l *library) Flush() {
	id := rand.Text()
	for index, data := range l.batch {
		message := &nats.Msg{Subject: l.subject, Data: data}
		if l.size > 1 {
			message.Header = nats.Header{"Nats-Batch-Id": {id}, "Nats-Batch-Sequence": {strconv.Itoa(index + 1)}}
			if index+1 < len(l.batch) {
				driver.Check(l.writer.Conn().PublishMsg(message))
				continue
			}
			message.Header.Set("Nats-Batch-Commit", "1")
		}
		l.awaited <- awaited{driver.Must(l.writer.PublishMsgAsync(message)), l.stored}
	}
	l.batch, l.stored = l.batch[:0], nil
}

func (l *library) Receive() []byte {
	l.last = driver.Must(l.messages.Next())
	return l.last.Data()
}

func (l *library) Acknowledge() {
	driver.Check(l.last.Ack())
}

func (l *library) Close() {
	if l.awaited != nil {
		close(l.awaited)
	}
	if l.messages != nil {
		l.messages.Stop()
	}
	l.awaited, l.messages = nil, nil
}

func (l *library) client(url string) jetstream.JetStream {
	if l.clients[url] == nil {
		connection := driver.Must(nats.Connect(url, nats.NoReconnect()))
		l.clients[url] = driver.Must(jetstream.New(connection, jetstream.WithPublishAsyncMaxPending(2*driver.Window)))
	}
	return l.clients[url]
}

func await(all <-chan awaited) {
	for one := range all {
		select {
		case err := <-one.receipt.Err():
			driver.Check(err)
		case <-one.receipt.Ok():
			for _, stored := range one.stored {
				stored()
			}
		}
	}
}
