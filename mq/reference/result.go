package reference

import (
	"errors"
	"reflect"

	"quorumlab/mq"
)

// Result decodes the real state machine's response to c, and returns it in the same form as
// [Machine.Apply] so that the two can be compared.
func Result(c mq.Command, response []byte) any {
	result, err := decodeResult(c, response)
	if err != nil {
		var rejected *mq.Error
		if !errors.As(err, &rejected) {
			return err
		}
		return rejected.Code
	}
	if fenced, ok := c.(mq.Fenced); ok {
		c = fenced.Batch
	}
	if batch, ok := c.(mq.Batch); ok {
		var results []any
		commands := batch.Commands()
		for i, response := range result.([][]byte) {
			results = append(results, Result(commands[i], response))
		}
		return results
	}
	return result
}

// decodeResult calls c's Result method, whose signature differs from command to command. Reflection
// is slow, so the most frequent commands are handled by a type switch.
func decodeResult(c mq.Command, response []byte) (any, error) {
	switch c := c.(type) {
	case nil: // a malformed command in a batch, whose response should be an error
		return mq.Batch{}.Result(response)
	case interface{ Result([]byte) error }:
		return nil, c.Result(response)
	case mq.Publish:
		return c.Result(response)
	case mq.Receive:
		return c.Result(response)
	case mq.Append:
		return c.Result(response)
	case mq.Fetch:
		return c.Result(response)
	case mq.Batch:
		return c.Result(response)
	case mq.Statistics:
		return c.Result(response)
	case mq.DescribeLog:
		return c.Result(response)
	case mq.DescribeGroup:
		return c.Result(response)
	case mq.Extend:
		return c.Result(response)
	case mq.Fenced:
		return c.Result(response)
	case mq.Join:
		return c.Result(response)
	case mq.KeepAlive:
		return c.Result(response)
	case interface {
		Result([]byte) (mq.Declared, error)
	}:
		return c.Result(response)
	}
	out := reflect.ValueOf(c).MethodByName("Result").Call([]reflect.Value{reflect.ValueOf(response)})
	err, _ := out[1].Interface().(error)
	return out[0].Interface(), err
}
