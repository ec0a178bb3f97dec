// The worker's imports and their encoding (docs/reference/function-abi.md in Meridian's manual).

package function

import (
	"encoding/binary"
	"errors"
	"math"
	"unsafe"
)

//go:wasmimport meridian_v1 read
func hostRead(target *byte)

//go:wasmimport meridian_v1 fail
func hostFail(text string)

//go:wasmimport meridian_v1 call
func hostCall(request *byte, length int32) int32

//go:wasmimport meridian_v1 state
func hostState(request *byte, length int32) int32

const (
	callPublish = iota + 1
	callLog
	callMetric
	callInfo
	callConfig
	callSecret
	callSchema
	callAck
)

const (
	callGet = iota + 16
	callPut
	callDelete
	callIncrement
	callCounter
)

const null = math.MaxUint32

func response(length int32) []byte {
	bytes := make([]byte, length)
	hostRead(unsafe.SliceData(bytes))
	return bytes
}

func result(status int32) ([]byte, error) {
	switch {
	case status >= 0:
		return response(status), nil
	case status == -1:
		return nil, nil
	default:
		return nil, errors.New(string(response(-2 - status)))
	}
}

type request []byte

func (r request) u32(value uint32) request  { return binary.LittleEndian.AppendUint32(r, value) }
func (r request) u64(value uint64) request  { return binary.LittleEndian.AppendUint64(r, value) }
func (r request) text(value string) request { return append(r.u32(uint32(len(value))), value...) }

func (r request) optionalText(value string) request {
	if value == "" {
		return r.u32(null)
	}
	return r.text(value)
}

func (r request) field(value []byte) request {
	if value == nil {
		return r.u32(null)
	}
	return append(r.u32(uint32(len(value))), value...)
}

func (r request) call() ([]byte, error) { return result(hostCall(&r[0], int32(len(r)))) }

// The linker drops this import from a function that does not use the state.
func (r request) callState() ([]byte, error) { return result(hostState(&r[0], int32(len(r)))) }

type reader []byte

func (r *reader) take(length uint32) []byte {
	// The capacity is limited, so that appending to a value does not overwrite the next message.
	bytes := (*r)[:length:length]
	*r = (*r)[length:]
	return bytes
}

func (r *reader) u32() uint32 { return binary.LittleEndian.Uint32(r.take(4)) }
func (r *reader) u64() uint64 { return binary.LittleEndian.Uint64(r.take(8)) }

func (r *reader) field() []byte {
	if length := r.u32(); length != null {
		return r.take(length)
	}
	return nil
}

func (r *reader) window() *Window {
	window := &Window{Start: r.u64(), End: r.u64()}
	for index := range r.u32() {
		message := &Message{
			ID:          MessageID{r.u64(), r.u64(), int32(r.u32()), int32(r.u32())},
			PublishTime: r.u64(),
			EventTime:   r.u64(),
			Topic:       string(r.field()),
			Key:         string(r.field()),
			Value:       r.field(),
			Properties:  map[string]string{},
			index:       index,
		}
		for range r.u32() {
			name := string(r.field())
			message.Properties[name] = string(r.field())
		}
		window.Messages = append(window.Messages, message)
	}
	return window
}
