// Package driver is what the Go drivers of `chaos/live/peers` share: the commands, which its `driver.py` describes, the
// messages and the checks.
package driver

import (
	"bufio"
	"bytes"
	"crypto/rand"
	"encoding/binary"
	"fmt"
	"os"
	"runtime/debug"
	"strconv"
	"strings"
	"sync"
	"time"
)

const (
	// Window is how many messages may be under way, in either direction.
	Window       = 10_000
	messageBytes = 1024
	ackEvery     = 1000
)

// Library is a client library. It ends the process on an error, by Check.
type Library interface {
	Create(url, topic string)
	Drop(url, topic string)
	OpenWriter(url, topic string, batched bool)
	OpenReader(url, topic string)
	// Send calls stored when the receipt is there.
	Send(message []byte, stored func())
	Flush()
	Receive() []byte
	// Acknowledge covers all that was received, and does not wait.
	Acknowledge()
	Close()
}

// Check says an error and ends the process.
func Check(err error) {
	if err != nil {
		fmt.Println(err)
		os.Exit(1)
	}
}

// Must is Check for a call with a result.
func Must[T any](value T, err error) T {
	Check(err)
	return value
}

// Serve obeys standard input until it ends. The library comes from the Go module of that path.
func Serve(library Library, module string) {
	// Little stays alive here, so by default the collector would run every few thousand messages.
	debug.SetGCPercent(-1)
	debug.SetMemoryLimit(512 << 20)
	for lines := bufio.NewScanner(os.Stdin); lines.Scan(); {
		answer := ""
		switch words := strings.Fields(lines.Text()); words[0] {
		case "version":
			answer = version(module)
		case "create":
			library.Create(words[1], words[2])
		case "drop":
			library.Drop(words[1], words[2])
		case "writer":
			library.OpenWriter(words[1], words[2], words[3] == "batched")
		case "reader":
			library.OpenReader(words[1], words[2])
		case "write":
			answer = write(library, Must(strconv.Atoi(words[1])), Must(strconv.Atoi(words[2])))
		case "read":
			answer = read(library, Must(strconv.Atoi(words[1])), Must(strconv.Atoi(words[2])))
		case "close":
			library.Close()
		default:
			Check(fmt.Errorf("no such command: %s", words[0]))
		}
		fmt.Println("ok", answer)
	}
}

func write(library Library, count, pace int) string {
	pattern := make([]byte, messageBytes)
	Must(rand.Read(pattern))
	var latencies []int64
	if pace > 0 {
		latencies = make([]int64, count)
	}
	var open sync.WaitGroup
	open.Add(count)
	began, done := time.Now(), open.Done
	for number := range count {
		message := bytes.Clone(pattern)
		binary.BigEndian.PutUint64(message, uint64(number))
		if pace == 0 {
			library.Send(message, done)
			continue
		}
		time.Sleep(time.Until(began.Add(time.Duration(number) * time.Second / time.Duration(pace))))
		sent := time.Now()
		binary.BigEndian.PutUint64(message[8:], uint64(sent.UnixMicro()))
		library.Send(message, func() {
			latencies[number] = time.Since(sent).Microseconds()
			done()
		})
	}
	library.Flush()
	open.Wait()
	return account(count, latencies)
}

func read(library Library, count, pace int) string {
	var latencies []int64
	for due := range count {
		message := library.Receive()
		if number := binary.BigEndian.Uint64(message); number != uint64(due) || len(message) != messageBytes {
			Check(fmt.Errorf("message %d of %d bytes came where %d was due", number, len(message), due))
		}
		if pace > 0 {
			latencies = append(latencies, time.Now().UnixMicro()-int64(binary.BigEndian.Uint64(message[8:])))
		}
		if (due+1)%ackEvery == 0 || due+1 == count {
			library.Acknowledge()
		}
	}
	return account(count, latencies)
}

func account(count int, latencies []int64) string {
	return fmt.Sprint(count, " ", strings.Trim(fmt.Sprint(latencies), "[]"))
}

func version(module string) string {
	if built, known := debug.ReadBuildInfo(); known {
		for _, dependency := range built.Deps {
			if dependency.Path == module {
				return strings.TrimPrefix(dependency.Version, "v")
			}
		}
	}
	return "unknown"
}
