package main

import (
	"fmt"
	"log"
	"os"
)

const (
	methodFrame = 1
	headerFrame = 2
	bodyFrame   = 3
	frameEnd    = 0xce
)

// Class and method ids. The id of a response is that of its request plus one.
const (
	connectionStart = 10<<16 | 10
	connectionTune  = 10<<16 | 30
	connectionOpen  = 10<<16 | 40
	channelOpen     = 20<<16 | 10
	queueDeclare    = 50<<16 | 10
	basicQos        = 60<<16 | 10
	basicConsume    = 60<<16 | 20
	basicPublish    = 60<<16 | 40
	basicDeliver    = 60<<16 | 60
	basicAck        = 60<<16 | 80
	confirmSelect   = 85<<16 | 10
)

const (
	reserved   = "\x00\x00"
	noFlags    = "\x00"
	emptyTable = "\x00\x00\x00\x00"
	prefetch   = 1000
	ackEvery   = 100
)

type amqpClient struct {
	*connection
	channel byte
	// The method and header frames, which all messages share.
	prefix []byte
	// All tags up to `confirmed` are confirmed, and so are those in `early`.
	confirmed uint64
	early     map[uint64]bool
}

func shortString(text string) string {
	return string([]byte{byte(len(text))}) + text
}

func longString(text string) string {
	return string(bigEndian.AppendUint32(nil, uint32(len(text)))) + text
}

func connectAmqp() *amqpClient {
	c := &amqpClient{connection: dial(256 << 10), early: map[uint64]bool{}}
	c.output = []byte("AMQP\x00\x00\x09\x01")
	c.expect(connectionStart)
	c.send(connectionStart+1, emptyTable+shortString("PLAIN")+longString("\x00guest\x00guest")+shortString("en_US"))
	// The server's limits, without heartbeats.
	c.send(connectionTune+1, string(c.expect(connectionTune)[:6])+"\x00\x00")
	c.call(connectionOpen, shortString("/")+reserved)
	c.channel = 1
	c.call(channelOpen, shortString(""))
	return c
}

func (c *amqpClient) writeFrame(kind byte, body []byte) {
	c.output = bigEndian.AppendUint32(append(c.output, kind, 0, c.channel), uint32(len(body)))
	c.output = append(append(c.output, body...), frameEnd)
}

func (c *amqpClient) readFrame(kind byte) []byte {
	header := c.take(7)
	actual, length := header[0], int(bigEndian.Uint32(header[3:]))
	body := c.take(length + 1)[:length]
	if actual != kind {
		log.Fatalf("expected frame type %d, got %d: %q", kind, actual, body)
	}
	return body
}

func (c *amqpClient) send(method uint32, arguments string) {
	c.writeFrame(methodFrame, append(bigEndian.AppendUint32(nil, method), arguments...))
}

func (c *amqpClient) expect(method uint32) (arguments []byte) {
	body := c.readFrame(methodFrame)
	if bigEndian.Uint32(body) != method {
		log.Fatalf("expected method %#x, got %q", method, body)
	}
	return body[4:]
}

func (c *amqpClient) call(method uint32, arguments string) {
	c.send(method, arguments)
	c.expect(method + 1)
}

func (c *amqpClient) publish(payload []byte) {
	c.output = append(c.output, c.prefix...)
	c.writeFrame(bodyFrame, payload)
}

func (c *amqpClient) readAck() int {
	arguments, before := c.expect(basicAck), c.confirmed
	if tag, isMultiple := bigEndian.Uint64(arguments), arguments[8] == 1; isMultiple {
		c.confirmed = max(c.confirmed, tag)
	} else {
		c.early[tag] = true
	}
	for c.early[c.confirmed+1] {
		c.confirmed++
		delete(c.early, c.confirmed)
	}
	return int(c.confirmed - before)
}

func (c *amqpClient) consume(deliver func([]byte)) {
	const multiple = "\x01"
	for tag := uint64(1); ; tag++ {
		c.expect(basicDeliver)
		c.readFrame(headerFrame)
		deliver(c.readFrame(bodyFrame))
		if tag%ackEvery == 0 {
			c.send(basicAck, string(bigEndian.AppendUint64(nil, tag))+multiple)
		}
	}
}

func amqpLoad() *load {
	const durable, persistent = "\x02", "\x10\x00\x02"
	queue, reader := shortString(fmt.Sprint("benchmark-", os.Getpid())), connectAmqp()
	reader.call(queueDeclare, reserved+queue+durable+longString(shortString("x-queue-type")+"S"+longString("quorum")))
	reader.call(basicQos, string(bigEndian.AppendUint16(make([]byte, 4), prefetch))+noFlags)
	reader.call(basicConsume, reserved+queue+shortString("reader")+noFlags+emptyTable)
	publishers := make([]publisher, *clients)
	for index := range publishers {
		c := connectAmqp()
		c.call(confirmSelect, noFlags)
		c.send(basicPublish, reserved+shortString("")+queue+noFlags)
		c.writeFrame(headerFrame, append(bigEndian.AppendUint64([]byte{0, 60, 0, 0}, uint64(*size)), persistent...))
		c.prefix, c.output = c.output, nil
		publishers[index] = c
	}
	return newLoad(publishers, []consumer{reader.consume})
}
