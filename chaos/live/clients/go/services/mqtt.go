package main

import (
	"encoding/binary"
	"fmt"
	"log"
	"math/rand/v2"
	"os"
	"strconv"
	"sync"
)

// The first byte of each packet.
const (
	mqttConnect     = 0x10
	mqttConnAck     = 0x20
	mqttPublishQoS0 = 0x30
	mqttPublishQoS1 = 0x32
	mqttPubAck      = 0x40
	mqttSubscribe   = 0x82
	mqttSubAck      = 0x90
	mqttPingReq     = 0xc0
	mqttPingResp    = 0xd0
)

// Receive Maximum 1,000 and Session Expiry Interval 3,600 s.
const persistentSession = "\x21\x03\xe8" + "\x11\x00\x00\x0e\x10"

type mqttClient struct {
	*connection
	packetID uint16
	packet   []byte
}

func appendMqttString(to []byte, text string) []byte {
	return append(bigEndian.AppendUint16(to, uint16(len(text))), text...)
}

func connectMqtt(role string, index int, properties string, bufferSize int) *mqttClient {
	c := &mqttClient{connection: dial(bufferSize)}
	// Version 5, a clean start, and a keep-alive of 600 s.
	header := append(appendMqttString(nil, "MQTT"), 5, 2, 0x02, 0x58, byte(len(properties)))
	c.send(mqttConnect, appendMqttString(append(header, properties...), fmt.Sprintf("%s-%d-%d", role, os.Getpid(), index)))
	if response := c.expect(mqttConnAck); response[1] != 0 {
		log.Fatalf("connection refused: %q", response)
	}
	return c
}

func (c *mqttClient) send(kind byte, body []byte) {
	c.output = append(binary.AppendUvarint(append(c.output, kind), uint64(len(body))), body...)
}

func (c *mqttClient) expect(kind byte) []byte {
	actual := c.take(1)[0]
	length, err := binary.ReadUvarint(c.input)
	check(err)
	body := c.take(int(length))
	if actual != kind {
		log.Fatalf("expected packet %#x, got %#x: %q", kind, actual, body)
	}
	return body
}

func (c *mqttClient) appendIDAndNoProperties(to []byte) []byte {
	c.packetID = c.packetID%65535 + 1
	return append(bigEndian.AppendUint16(to, c.packetID), 0)
}

func (c *mqttClient) subscribe(qos byte, filters ...string) {
	for _, filter := range filters {
		c.send(mqttSubscribe, append(appendMqttString(c.appendIDAndNoProperties(nil), filter), qos))
	}
	for _, filter := range filters {
		if response := c.expect(mqttSubAck); response[len(response)-1] != qos {
			log.Fatalf("%s was not granted QoS %d: %q", filter, qos, response)
		}
	}
}

func (c *mqttClient) publish(payload []byte) {
	topic := "devices/" + strconv.Itoa(rand.IntN(*subscriptions)) + "/state"
	c.packet = append(c.appendIDAndNoProperties(appendMqttString(c.packet[:0], topic)), payload...)
	c.send(mqttPublishQoS1, c.packet)
}

func (c *mqttClient) readAck() int {
	if response := c.expect(mqttPubAck); len(response) > 2 && response[2] != 0 {
		log.Fatalf("publish refused: %q", response)
	}
	return 1
}

func (c *mqttClient) consume(deliver func([]byte)) {
	for {
		packet := c.expect(mqttPublishQoS1)
		afterTopic := packet[2+bigEndian.Uint16(packet):]
		properties, width := binary.Uvarint(afterTopic[2:])
		deliver(afterTopic[2+width+int(properties):])
		c.send(mqttPubAck, afterTopic[:2])
	}
}

func mqttLoad() *load {
	shapes := []string{"devices/%d/#", "devices/%d/state", "devices/%d/+", "+/%d/state"}
	consumers, publishers := make([]consumer, *subscribers), make([]publisher, *clients)
	inParallel(*subscribers, func(index int) {
		var filters []string
		for device := index; device < *subscriptions; device += *subscribers {
			filters = append(filters, fmt.Sprintf(shapes[device%len(shapes)], device))
		}
		if *shared {
			filters = []string{"$share/group/devices/#"}
		}
		client := connectMqtt("subscriber", index, persistentSession, 64<<10)
		client.subscribe(1, filters...)
		consumers[index] = client.consume
	})
	inParallel(*clients, func(index int) { publishers[index] = connectMqtt("publisher", index, "", 4<<10) })
	return newLoad(publishers, consumers)
}

// Each connection has a subscription. A round pings them all, to verify that they are open.
func idleConnections() (round func() int64) {
	idle := make([]*mqttClient, *clients)
	inParallel(len(idle), func(index int) {
		idle[index] = connectMqtt("idle", index, "", 128)
		idle[index].subscribe(1, fmt.Sprintf("devices/%d-%d/commands", os.Getpid(), index))
	})
	return func() int64 {
		inParallel(len(idle), func(index int) {
			idle[index].send(mqttPingReq, nil)
			idle[index].expect(mqttPingResp)
		})
		return int64(len(idle))
	}
}

func inParallel(count int, task func(index int)) {
	const workers = 32
	var group sync.WaitGroup
	for first := range workers {
		group.Go(func() {
			for index := first; index < count; index += workers {
				task(index)
			}
		})
	}
	group.Wait()
}
