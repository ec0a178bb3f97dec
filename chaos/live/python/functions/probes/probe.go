// Makes every host call, for sdks.py.
package main

import (
	"errors"
	"fmt"

	"meridian/function"
)

func init() { function.HandleWindow(probe) }

func probe(window *function.Window, context *function.Context) (*function.Output, error) {
	var results []error
	for _, message := range window.Messages {
		switch message.Key {
		case "panic":
			panic("on purpose")
		case "oversized":
			return nil, context.Put("large", make([]byte, 2<<20))
		}
		output := function.Output{
			Topic: message.Topic + "-copy", Key: message.Key, Value: message.Value, Properties: message.Properties,
			EventTime: message.EventTime, DeliverAt: message.PublishTime,
		}
		results = append(results, context.Publish(&output), context.Ack(message.Topic, message.ID))
		if schema, found := context.Schema(message); found {
			results = append(results, context.Put("schema", []byte(schema)))
		}
	}
	old, _ := context.Get("old")
	incremented, _ := context.Increment("count", -7)
	count, _ := context.Counter("count")
	results = append(results, context.Put("new", old), context.Delete("old"), context.Metric("sum", float64(incremented+count)))
	context.Log(function.Warn, context.Info())
	fmt.Println("printed")
	word, _ := context.Secret("word")
	return &function.Output{Value: fmt.Appendf(nil, "%d %d %s", window.Start, window.End, word)}, errors.Join(results...)
}
