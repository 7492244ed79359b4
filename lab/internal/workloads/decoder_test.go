package workloads

import (
	"slices"
	"testing"

	"github.com/stretchr/testify/assert"

	"quorumlab/internal/text/names"
	"quorumlab/linearizability"
	"quorumlab/rsm"
)

func TestDecoderAcceptsOnlyPossibleResults(t *testing.T) {
	commands := [][]byte{rsm.Get("x"), rsm.Put("x", "2"), rsm.PutIfAbsent("x", "2"), rsm.CompareAndSet("x", "1", "2")}
	results := make([][]string, len(commands))
	for i, command := range commands {
		for _, earlier := range [][]byte{rsm.Get("x"), rsm.Put("x", "1"), rsm.Put("x", "")} {
			store := rsm.NewKeyValue()
			store.Apply(earlier)
			results[i] = append(results[i], string(store.Apply(command)))
		}
	}
	for i, command := range commands {
		for _, result := range slices.Concat(results...) {
			_, ok := DecoderFor(rsm.NewKeyValue()).Decode(linearizability.Operation{
				Input:   linearizability.Command{Text: names.EncodeBinary(string(command))},
				Output:  names.EncodeBinary(result),
				Outcome: linearizability.OutcomeOK,
			})
			assert.Equal(t, slices.Contains(results[i], result), ok, "command %q, result %q", command, result)
		}
	}
}
