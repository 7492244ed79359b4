package reference

import (
	"errors"
	"reflect"

	"quorumlab/mq"
)

// Result decodes the real answer to a command and returns it in the same form as Apply.
func Result(c mq.Command, answer []byte) any {
	out := reflect.ValueOf(c).MethodByName("Result").Call([]reflect.Value{reflect.ValueOf(answer)})
	if err, _ := out[len(out)-1].Interface().(error); err != nil {
		var refused *mq.Error
		if !errors.As(err, &refused) {
			return err
		}
		return refused.Code
	}
	if len(out) == 1 {
		return nil
	}
	if fenced, ok := c.(mq.Fenced); ok {
		c = fenced.Batch
	}
	if batch, ok := c.(mq.Batch); ok {
		var results []any
		for i, answer := range out[0].Interface().([][]byte) {
			results = append(results, Result(batch.Commands()[i], answer))
		}
		return results
	}
	return out[0].Interface()
}
