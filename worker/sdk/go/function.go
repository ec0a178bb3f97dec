// Package function is the SDK for Meridian functions. Register a handler in init, because main does not run.
//
// Times are Unix milliseconds, or 0 if absent.
package function

import (
	"errors"
	"fmt"
)

// MessageID identifies a message in its topic. Partition and BatchIndex are -1 if they do not apply.
type MessageID struct {
	Ledger, Entry         uint64
	Partition, BatchIndex int32
}

// Message is an input. Key is empty if absent, and a nil Value is a null value.
type Message struct {
	ID                     MessageID
	PublishTime, EventTime uint64
	Topic, Key             string
	Value                  []byte
	Properties             map[string]string
	index                  uint32
}

// Window is a group of messages. Start and the exclusive End are times, or counts of messages.
type Window struct {
	Start, End uint64
	Messages   []*Message
}

// Output is a message to publish. With an empty Topic, it goes to the function's output topic.
type Output struct {
	Topic, Key           string
	Value                []byte
	Properties           map[string]string
	EventTime, DeliverAt uint64
}

var (
	messageHandler func(*Message, *Context) (*Output, error)
	windowHandler  func(*Window, *Context) (*Output, error)
)

// Handle registers the handler of messages. The output may be nil. An error discards the invocation's outputs and state changes.
func Handle(handler func(*Message, *Context) (*Output, error)) { messageHandler = handler }

// HandleWindow registers the handler of windows.
func HandleWindow(handler func(*Window, *Context) (*Output, error)) { windowHandler = handler }

//go:wasmexport meridian_process
func process(length int32) {
	defer func() {
		if cause := recover(); cause != nil {
			hostFail(fmt.Sprint("panic: ", cause))
			panic(cause)
		}
	}()
	input := reader(response(length))
	if err := dispatch(input.window(), &Context{}); err != nil {
		hostFail(err.Error())
	}
}

func dispatch(window *Window, context *Context) error {
	publish := func(output *Output, err error) error {
		if err != nil || output == nil {
			return err
		}
		return context.Publish(output)
	}
	if windowHandler != nil && (window.End != 0 || messageHandler == nil) {
		return publish(windowHandler(window, context))
	}
	if messageHandler == nil {
		return errors.New("no handler is registered; call function.Handle in init, because main does not run")
	}
	for _, message := range window.Messages {
		if err := publish(messageHandler(message, context)); err != nil {
			return err
		}
	}
	return nil
}
