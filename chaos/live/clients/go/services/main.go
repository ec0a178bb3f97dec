// The load generator of python/services/benchmark_protocols.py. It encodes MQTT 5 and AMQP 0-9-1 itself, to leave the CPU to the server.
//
// It connects and prints "ready". For each line of input, it then runs one round and prints the result as JSON.
package main

import (
	"bufio"
	"encoding/binary"
	"flag"
	"fmt"
	"log"
	"os"
	"sync"
	"sync/atomic"
	"time"
)

// Publishers stay at most this many messages ahead of the consumers, so that no server drops any.
const backlogMax = 5000

const timeout = 90 * time.Second

var (
	mode          = flag.String("mode", "mqtt", "mqtt, fanout, amqp or idle")
	port          = flag.Int("port", 0, "the server's port on 127.0.0.1")
	source        = flag.String("source", "127.0.0.1", "the local address")
	seconds       = flag.Float64("seconds", 2, "the length of a round")
	size          = flag.Int("size", 64, "payload bytes, at least 8; at most 100 for a fan-out")
	clients       = flag.Int("clients", 100, "publishers or idle connections")
	inFlight      = flag.Int("in-flight", 1, "unacknowledged messages per publisher")
	subscribers   = flag.Int("subscribers", 1, "MQTT connections that share the subscriptions")
	subscriptions = flag.Int("subscriptions", 1, "MQTT filters, of which each message matches one")
	shared        = flag.Bool("shared", false, "the subscribers are one shared group instead")
	qos           = flag.Int("qos", 1, "of the subscriptions of a fan-out: 0 or 1")
)

var bigEndian = binary.BigEndian

type publisher interface {
	publish(payload []byte)
	flush()
	// Waits for an acknowledgement, and returns the number of messages that it covers.
	readAck() int
}

// Calls deliver for each payload and acknowledges it, for ever.
type consumer func(deliver func(payload []byte))

type load struct {
	publishers []publisher
	sequences  []uint32
	backlog    chan struct{}
	received   atomic.Int64
}

func newLoad(publishers []publisher, consumers []consumer) *load {
	l := &load{publishers: publishers, sequences: make([]uint32, len(publishers)), backlog: make(chan struct{}, backlogMax)}
	for _, consume := range consumers {
		last := make([]uint32, len(publishers))
		go consume(func(payload []byte) {
			from, sequence := bigEndian.Uint32(payload), bigEndian.Uint32(payload[4:])
			if len(payload) != *size || sequence <= last[from] {
				log.Fatalf("publisher %d: message %d with %d bytes follows message %d", from, sequence, len(payload), last[from])
			}
			last[from] = sequence
			l.received.Add(1)
			<-l.backlog
		})
	}
	return l
}

// Returns the number of messages, once all are acknowledged.
func (l *load) publishUntil(index int, stop *atomic.Bool) (sent int64) {
	client, payload, pending := l.publishers[index], randomBytes(*size), 0
	bigEndian.PutUint32(payload, uint32(index))
	for ; !stop.Load(); sent++ {
		select {
		case l.backlog <- struct{}{}:
		default:
			client.flush()
			l.backlog <- struct{}{}
		}
		l.sequences[index]++
		bigEndian.PutUint32(payload[4:], l.sequences[index])
		client.publish(payload)
		for pending++; pending >= *inFlight; {
			pending -= client.readAck()
		}
	}
	for pending > 0 {
		pending -= client.readAck()
	}
	return sent
}

// Ends when every message is acknowledged and received.
func (l *load) round() int64 {
	var stop atomic.Bool
	var sent atomic.Int64
	var group sync.WaitGroup
	time.AfterFunc(roundTime(), func() { stop.Store(true) })
	for index := range l.publishers {
		group.Go(func() { sent.Add(l.publishUntil(index, &stop)) })
	}
	group.Wait()
	for deadline := time.Now().Add(timeout / 6); l.received.Load() < sent.Load() && time.Now().Before(deadline); {
		time.Sleep(time.Millisecond)
	}
	if received := l.received.Swap(0); received != sent.Load() {
		log.Fatalf("%d messages were acknowledged, but %d received", sent.Load(), received)
	}
	return sent.Load()
}

func roundTime() time.Duration {
	return time.Duration(*seconds * float64(time.Second))
}

func main() {
	flag.Parse()
	watchdog := time.AfterFunc(timeout, func() { log.Fatalf("the server did not finish a step within %v", timeout) })
	var round func() int64
	switch *mode {
	case "mqtt":
		round = mqttLoad().round
	case "fanout":
		round = fanOut()
	case "amqp":
		round = amqpLoad().round
	case "idle":
		round = idleConnections()
	default:
		log.Fatalf("unknown mode %q", *mode)
	}
	watchdog.Stop()
	fmt.Println("ready")
	for input := bufio.NewScanner(os.Stdin); input.Scan(); watchdog.Stop() {
		watchdog.Reset(roundTime() + timeout)
		started := time.Now()
		count := round()
		fmt.Printf("{\"count\": %d, \"seconds\": %f}\n", count, time.Since(started).Seconds())
	}
}
