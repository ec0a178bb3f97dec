package main

import (
	"log"
	"sync/atomic"
	"time"
)

// The publisher sends batches, and stays at most a window ahead of the slowest subscriber.
const (
	fanOutBatch  = 128
	fanOutWindow = 4 * fanOutBatch
)

// One publisher, whose messages all subscribers get. A round counts deliveries.
func fanOut() (round func() int64) {
	received := make([]atomic.Int64, *subscribers)
	inParallel(len(received), func(index int) {
		client := connectMqtt("subscriber", index, "", 64<<10)
		client.subscribe(byte(*qos), "devices/#")
		go client.countMessages(&received[index])
	})
	waitForAll := func(count int64) {
		for index := range received {
			for received[index].Load() < count {
				time.Sleep(time.Millisecond)
			}
		}
	}
	publisher, payload, sent := connectMqtt("publisher", 0, "", 4<<10), randomBytes(*size), int64(0)
	return func() int64 {
		first := sent
		for deadline := time.Now().Add(roundTime()); time.Now().Before(deadline); {
			waitForAll(sent + fanOutBatch - fanOutWindow)
			for range fanOutBatch {
				bigEndian.PutUint64(payload[*size-8:], uint64(sent))
				publisher.publish(payload)
				sent++
			}
			for range fanOutBatch {
				publisher.readAck()
			}
		}
		waitForAll(sent)
		return (sent - first) * int64(len(received))
	}
}

// Verifies and acknowledges consecutive messages without copying them. Their packets must have a length of one byte.
func (c *mqttClient) countMessages(received *atomic.Int64) {
	kind, count, partial := byte(mqttPublishQoS0|*qos<<1), int64(0), 0
	for {
		_, err := c.input.Peek(partial + 1)
		check(err)
		input, err := c.input.Peek(c.input.Buffered())
		check(err)
		for len(input) >= 2 && len(input) >= 2+int(input[1]) {
			packet := input[:2+int(input[1])]
			if packet[0] != kind || bigEndian.Uint64(packet[len(packet)-8:]) != uint64(count) {
				log.Fatalf("expected message %d, got %q", count, packet)
			}
			if kind == mqttPublishQoS1 {
				id := packet[4+bigEndian.Uint16(packet[2:]):]
				c.output = append(c.output, mqttPubAck, 2, id[0], id[1])
			}
			input, count = input[len(packet):], count+1
		}
		partial = len(input)
		_, err = c.input.Discard(c.input.Buffered() - partial)
		check(err)
		received.Store(count)
	}
}
