package difference_test

import (
	"fmt"
	"testing"

	"github.com/stretchr/testify/assert"

	"quorumlab/internal/text/difference"
)

func TestDifference(t *testing.T) {
	type Lease struct{ Message, Attempt int }
	type delivery struct {
		Lease
		Body  []byte
		Death *Lease
	}
	type answer struct {
		Now        int
		Deliveries []delivery
	}
	of := func(deliveries ...delivery) answer { return answer{1, deliveries} }
	first, second := delivery{Lease: Lease{1, 1}}, delivery{Lease: Lease{1, 2}}
	for _, c := range []struct {
		got, want any
		text      string
	}{
		{of(first), of(first), ""},
		{nil, nil, ""},
		{nil, 1, "<nil> instead of 1"},
		{"refused", Lease{1, 2}, "refused instead of {1 2}"},
		{of(first, first), of(first, second), "Deliveries[1].Attempt = 1 instead of 2"},
		{of(first), of(first, second), "Deliveries[1] = nothing instead of {{1 2} [] <nil>}"},
		{of(delivery{Body: []byte{1, 2}}), of(delivery{Body: []byte{1, 3}}), "Deliveries[0].Body = [1 2] instead of [1 3]"},
		{of(delivery{Death: &Lease{1, 1}}), of(delivery{}), "Deliveries[0].Death = {1 1} instead of nothing"},
		{of(delivery{Death: &Lease{1, 1}}), of(delivery{Death: &Lease{2, 2}}), "Deliveries[0].Death.Message = 1 instead of 2"},
		{[]any{nil, 1}, []any{nil, "a"}, "[1] = 1 instead of a"},
	} {
		assert.Equal(t, c.text, difference.Describe(c.got, c.want, func(v any) string { return fmt.Sprint(v) }))
	}
}
