package linearizability

import (
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
)

func TestCheckDeliveries(t *testing.T) {
	receive := func(client int, call, ret int64) Operation { return done(client, call, ret, Receive{}, "a") }
	first, second := receive(1, 10, 12), receive(2, 50, 52)
	rules := DeliveryRules{Lease: 100, Limit: 2, DeadLetters: "dead"}
	ack := done(1, 20, 21, Acknowledge{"a"}, true)
	both := [][2]Operation{{first, second}}
	tests := []struct {
		name    string
		history History
		want    Deliveries
	}{
		{"single delivery", History{first}, Deliveries{}},
		{"held by two consumers", History{second, first}, Deliveries{HeldByTwo: both}},
		{"redelivered after the lease expired", History{first, receive(2, 105, 110)}, Deliveries{}},
		{"lease may have expired", History{receive(1, 10, 115), receive(2, 11, 12)}, Deliveries{}},
		{"returned before redelivery", History{first, done(1, 20, 21, Expire{"a"}, true), second}, Deliveries{}},
		{"may have been returned", History{first, open(1, 20, Expire{"a"}), second}, Deliveries{}},
		{"rejected acknowledgement does not release the lease", History{first, done(1, 20, 21, Acknowledge{"a"}, false), second}, Deliveries{HeldByTwo: both}},
		{"expired only after redelivery", History{first, second, open(9, 110, Expire{"a"})}, Deliveries{HeldByTwo: both}},
		{"another queue", History{first, on("x", second)}, Deliveries{}},
		{"delivery limit exceeded", History{receive(1, 0, 1), receive(1, 200, 201), receive(1, 400, 401)},
			Deliveries{TooOften: []Message{{"", "a"}}}},
		{"dead-lettered at the limit", History{receive(1, 0, 1), receive(1, 200, 201), on("dead", receive(3, 300, 301))}, Deliveries{}},
		{"dead-lettered below the limit", History{receive(1, 0, 1), on("dead", receive(3, 300, 301))},
			Deliveries{DeadTooEarly: []Message{{"dead", "a"}}}},
		{"dead-lettered after a possible delivery", History{receive(1, 0, 1), open(2, 200, Receive{}), on("dead", receive(3, 300, 301))},
			Deliveries{}},
		{"dead-lettered before the last delivery", History{receive(1, 0, 1), on("dead", receive(3, 100, 101)), receive(1, 200, 201)},
			Deliveries{DeadTooEarly: []Message{{"dead", "a"}}}},
		{"redelivered after acknowledgement", History{first, ack, receive(2, 300, 301)},
			Deliveries{Revived: [][2]Operation{{ack, receive(2, 300, 301)}}}},
		{"redelivered after a rejected acknowledgement", History{first, done(1, 20, 21, Acknowledge{"a"}, false), receive(2, 300, 301)}, Deliveries{}},
		{"redelivered after a possible acknowledgement", History{first, open(1, 20, Acknowledge{"a"}), receive(2, 300, 301)}, Deliveries{}},
	}
	for _, test := range tests {
		t.Run(test.name, func(t *testing.T) {
			got, err := CheckDeliveries(test.history, rules)
			require.NoError(t, err)
			require.Equal(t, test.want, got)
			require.Contains(t, got.String(), got.Verdict().String())
			require.Equal(t, assert.ObjectsAreEqual(Deliveries{}, got), got.Verdict() == VerdictOK)
		})
	}
	_, err := CheckDeliveries(History{done(0, 1, 2, Dequeue{}, nil)}, rules)
	require.EqualError(t, err, "operation 1: op: the leased queue model does not support dequeue")
}
