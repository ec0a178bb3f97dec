package function

import (
	"encoding/binary"
	"math"
)

// Level is the severity of a log line.
type Level byte

// The log levels.
const (
	Debug Level = iota
	Info
	Warn
	Error
)

// Context gives access to the worker. A method returns an error if it would exceed a limit.
type Context struct{}

// Publish publishes a message if the invocation succeeds.
func (*Context) Publish(output *Output) error {
	r := append(make(request, 0, 128+len(output.Value)), callPublish).u64(output.EventTime).u64(output.DeliverAt)
	r = r.optionalText(output.Topic).optionalText(output.Key).field(output.Value).u32(uint32(len(output.Properties)))
	for name, value := range output.Properties {
		r = r.text(name).text(value)
	}
	return errorOf(r.call())
}

// Log writes a line to the function's log.
func (*Context) Log(level Level, text string) {
	// An oversized line is no reason to fail the invocation.
	_, _ = request{callLog, byte(level)}.text(text).call()
}

// Metric sets a user metric.
func (*Context) Metric(name string, value float64) error {
	return errorOf(request{callMetric}.text(name).u64(math.Float64bits(value)).call())
}

// Info returns the instance's identity and settings, as JSON.
func (*Context) Info() string {
	info, _ := textOf(request{callInfo}.call())
	return info
}

// Config looks up a value of the user config: a string as it is, and anything else as JSON.
func (*Context) Config(name string) (string, bool) {
	return textOf(request{callConfig}.text(name).call())
}

// Secret looks up a secret.
func (*Context) Secret(name string) (string, bool) {
	return textOf(request{callSecret}.text(name).call())
}

// Schema looks up the schema with which the message was written, as JSON with "type" and "definition".
func (*Context) Schema(message *Message) (string, bool) {
	return textOf(request{callSchema}.u32(message.index).call())
}

// Ack acknowledges this or an earlier message. It has an effect only with the guarantee MANUAL.
func (*Context) Ack(topic string, id MessageID) error {
	r := request{callAck}.text(topic).u64(id.Ledger).u64(id.Entry)
	return errorOf(r.u32(uint32(id.Partition)).u32(uint32(id.BatchIndex)).call())
}

// Get returns a value of the state, or nil for an unknown key.
func (*Context) Get(key string) ([]byte, error) {
	return request{callGet}.text(key).callState()
}

// Put sets a value of the state.
func (*Context) Put(key string, value []byte) error {
	return errorOf(request{callPut}.text(key).field(value).callState())
}

// Delete removes a value or a counter.
func (*Context) Delete(key string) error {
	return errorOf(request{callDelete}.text(key).callState())
}

// Increment adds to a counter, and returns its new value.
func (*Context) Increment(key string, amount int64) (int64, error) {
	return numberOf(request{callIncrement}.text(key).u64(uint64(amount)).callState())
}

// Counter returns a counter, or 0 for an unknown key.
func (*Context) Counter(key string) (int64, error) {
	return numberOf(request{callCounter}.text(key).callState())
}

func errorOf(_ []byte, err error) error { return err }

func textOf(value []byte, _ error) (string, bool) { return string(value), value != nil }

func numberOf(value []byte, err error) (int64, error) {
	if err != nil {
		return 0, err
	}
	return int64(binary.LittleEndian.Uint64(value)), nil
}
