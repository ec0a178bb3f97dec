package main

import (
	"bufio"
	"crypto/rand"
	"io"
	"log"
	"net"
	"slices"
)

// A buffered socket that writes its output before it waits for input. Any error ends the process.
type connection struct {
	socket       *net.TCPConn
	input        *bufio.Reader
	output, body []byte
}

func dial(bufferSize int) *connection {
	socket, err := net.DialTCP("tcp", &net.TCPAddr{IP: net.ParseIP(*source)}, &net.TCPAddr{IP: net.IPv4(127, 0, 0, 1), Port: *port})
	check(err)
	// Sockets in TIME_WAIT would use up the local ports.
	check(socket.SetLinger(0))
	check(socket.SetKeepAlive(false))
	c := &connection{socket: socket}
	c.input = bufio.NewReaderSize(c, bufferSize)
	return c
}

func (c *connection) Read(buffer []byte) (int, error) {
	c.flush()
	return c.socket.Read(buffer)
}

func (c *connection) flush() {
	if len(c.output) > 0 {
		_, err := c.socket.Write(c.output)
		check(err)
		c.output = c.output[:0]
	}
}

// The result is valid until the next call.
func (c *connection) take(count int) []byte {
	c.body = slices.Grow(c.body[:0], count)[:count]
	_, err := io.ReadFull(c.input, c.body)
	check(err)
	return c.body
}

func randomBytes(count int) []byte {
	bytes := make([]byte, count)
	rand.Read(bytes)
	return bytes
}

func check(err error) {
	if err != nil {
		log.Fatal(err)
	}
}
