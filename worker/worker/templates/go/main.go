// Converts text to upper case, and counts the messages.
package main

import (
	"errors"
	"strings"

	"meridian/function"
)

func init() { function.Handle(process) }

// Go requires main, but it does not run.
func main() {}

func process(message *function.Message, context *function.Context) (*function.Output, error) {
	if _, err := context.Increment("messages", 1); err != nil {
		return nil, err
	}
	if len(message.Value) == 0 {
		return nil, errors.New("the message is empty")
	}
	suffix, _ := context.Config("suffix")
	return &function.Output{Value: []byte(strings.ToUpper(string(message.Value)) + suffix)}, nil
}
