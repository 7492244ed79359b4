package reference

import (
	"errors"
	"reflect"

	"quorumlab/mq"
)

// Result decodes the real answer to a command and returns it in the same form as Apply.
func Result(c mq.Command, answer []byte) any {
	result, err := decodeResult(c, answer)
	if err != nil {
		var refused *mq.Error
		if !errors.As(err, &refused) {
			return err
		}
		return refused.Code
	}
	if fenced, ok := c.(mq.Fenced); ok {
		c = fenced.Batch
	}
	if batch, ok := c.(mq.Batch); ok {
		var results []any
		for i, answer := range result.([][]byte) {
			results = append(results, Result(batch.Commands()[i], answer))
		}
		return results
	}
	return result
}

// decodeResult calls the method Result of a command. Its type differs from command to command.
// Reflection is slow, so the most frequent commands do without it.
func decodeResult(c mq.Command, answer []byte) (any, error) {
	switch c := c.(type) {
	case interface{ Result([]byte) error }:
		return nil, c.Result(answer)
	case mq.Publish:
		return c.Result(answer)
	case mq.Receive:
		return c.Result(answer)
	case mq.Append:
		return c.Result(answer)
	case mq.Fetch:
		return c.Result(answer)
	case mq.Batch:
		return c.Result(answer)
	case mq.Statistics:
		return c.Result(answer)
	}
	out := reflect.ValueOf(c).MethodByName("Result").Call([]reflect.Value{reflect.ValueOf(answer)})
	err, _ := out[1].Interface().(error)
	return out[0].Interface(), err
}
