package mq_test

import (
	"crypto/sha256"
	"reflect"
	"slices"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"quorumlab/internal/queue/table"
	"quorumlab/mq"
)

// oneOfEach and teardownCommands together cover every kind of command. Every command
// succeeds if they are applied in order.
var oneOfEach = []mq.Command{
	mq.DeclareQueue{Queue: "dead"},
	mq.DeclareQueue{Queue: "q", Options: mq.QueueOptions{DeadLetters: "dead", TTL: time.Hour, MaxLength: 9}},
	mq.DeclareLog{Log: "l", Options: mq.LogOptions{Partitions: 2, RetainCount: 9, RetainAge: time.Hour}},
	mq.DeclareExchange{Exchange: "x", Type: mq.Topic},
	mq.DeclareExchange{Exchange: "y", Type: mq.MQTT},
	mq.Bind{Exchange: "x", Queue: "q", Pattern: "a.*"},
	mq.Bind{Exchange: "x", Queue: "l", Pattern: "#"},
	mq.Bind{Exchange: "y", Queue: "q", Pattern: "a/#"},
	mq.Publish{Exchange: "x", Key: "a.b", Mandatory: true, Number: mq.Number{Producer: 1, Sequence: 1}, Messages: bodies(5)},
	mq.Publish{Key: "dead", Messages: bodies(1)},
	mq.Receive{Queue: "q", Consumer: 1, Max: 4, Lease: time.Minute},
	mq.Acknowledge{Queue: "q", Consumer: 1, Leases: firstLeases(1, 1)},
	mq.Reject{Queue: "q", Consumer: 1, Leases: firstLeases(2, 1)},
	mq.Return{Queue: "q", Consumer: 1, Leases: firstLeases(3, 1)},
	mq.Extend{Queue: "q", Consumer: 1, Leases: firstLeases(4, 1), Timeout: time.Hour},
	mq.Statistics{Queue: "q"},
	mq.Append{Log: "l", Partition: 1, Number: mq.Number{Producer: 1, Sequence: 2}, Records: []mq.Record{{Key: "k", Body: []byte("v")}}},
	mq.Fetch{Log: "l", Partition: 1, Max: 3},
	mq.DescribeLog{Log: "l"},
	mq.Join{Log: "l", Group: "g", Member: 1},
	mq.Heartbeat{Log: "l", Group: "g", Member: 1, Generation: 1},
	mq.Commit{Log: "l", Group: "g", Member: 1, Generation: 1, Partition: 1, Offset: 1},
	mq.DescribeGroup{Log: "l", Group: "g"},
	mq.DescribeProducer{Producer: 1},
	batch(mq.Purge{Queue: "dead"}, mq.Statistics{Queue: "unknown"}, mq.Publish{Key: "dead", Messages: bodies(2)}),
	mq.KeepAlive{Timeout: time.Minute},
	mq.DeclareQueue{Queue: "r", Options: mq.QueueOptions{
		DeadLetterExchange: "w", DeadLetterKey: "a.c", MaxBytes: 99, MaxPriority: 3, Expires: time.Hour,
		AutoDelete: true, SingleActive: true, Owner: mq.GatewayID(1).Consumer(1), Arguments: "r"}},
	mq.Subscribe{Queue: "r", Consumer: mq.GatewayID(1).Consumer(1), Exclusive: true},
	mq.DeclareExchange{Exchange: "z", Type: mq.Headers, Options: mq.ExchangeOptions{Alternate: "w", Internal: true, Arguments: "z"}},
	mq.DeclareExchange{Exchange: "w"},
	mq.Bind{Exchange: "w", Queue: "z", Pattern: "c", ToExchange: true},
	mq.Bind{Exchange: "z", Queue: "r", Pattern: string(table.Append(nil))},
	mq.Bind{Exchange: "w", Queue: "z", Pattern: "c", ToExchange: true, Label: "second"},
	mq.Bind{Exchange: "w", Queue: "z", Pattern: "c", ToExchange: true, Label: "third"},
	mq.Unbind{Exchange: "w", Queue: "z", Pattern: "c", ToExchange: true, Label: "third"},
	mq.DescribeExchange{Exchange: "z"},
	mq.Publish{Exchange: "w", Key: "c", Messages: bodies(4), TTL: time.Hour, Priority: 2, Properties: table.Append([]byte{0x20, 0})},
	mq.Receive{Queue: "r", Consumer: mq.GatewayID(1).Consumer(1), Max: 2},
	mq.Receive{Queue: "r", Consumer: mq.GatewayID(1).Consumer(1), Max: 1, Remove: true},
	mq.Reject{Queue: "r", Consumer: mq.GatewayID(1).Consumer(1), Leases: firstLeases(2, 1)},
	mq.SetValue{Name: "r", Value: []byte("v")},
	mq.FindValues{Filter: "#"},
	mq.FindHeads{FindValues: mq.FindValues{Filter: "#"}, Bytes: 9},
	mq.PublishValue{Queue: "dead", Name: "r", Head: []byte("v"), Properties: []byte{0, 0}, TTL: time.Hour},
	mq.ReceiveWithin{Receive: mq.Receive{Queue: "dead", Consumer: 1, Max: 2, Remove: true}, Bytes: 80},
	mq.ReplaceValue{Name: "r", HeadSum: sha256.Sum256([]byte("v")), Value: []byte("w")},
	mq.Publish{Key: "dead", Messages: bodies(2), SkipFull: true},
	mq.Fenced{Gateway: 1, Batch: batch(mq.SetValue{Name: "a"})},
}

// teardownCommands removes resources that the commands in oneOfEach depend on.
var teardownCommands = []mq.Command{
	mq.Unsubscribe{Queue: "r", Consumer: mq.GatewayID(1).Consumer(1)},
	mq.Leave{Log: "l", Group: "g", Member: 1},
	mq.Unbind{Exchange: "x", Queue: "q", Pattern: "a.*"},
	mq.Unbind{Exchange: "w", Queue: "z", Pattern: "c", ToExchange: true},
	mq.DeleteExchange{Exchange: "y"},
	mq.Purge{Queue: "q"},
	mq.DeleteQueue{Queue: "q"},
	mq.DeleteLog{Log: "l"},
}

// populatedService returns a service that has applied all of the commands in oneOfEach.
func populatedService(t testing.TB) *service {
	s := newService()
	for _, c := range oneOfEach {
		require.Zero(t, s.do(c)[0], "%T", c)
	}
	return s
}

func allKinds() []mq.Command { return slices.Concat(oneOfEach, teardownCommands) }

func TestEveryCommandAppliesAndRoundTrips(t *testing.T) {
	s := populatedService(t)
	for _, c := range teardownCommands {
		require.Zero(t, s.do(c)[0], "%T", c)
	}
	kinds := map[reflect.Type]bool{}
	for _, c := range allKinds() {
		kinds[reflect.TypeOf(c)] = true
		decoded, err := mq.Decode(mq.Encode(c))
		require.NoError(t, err)
		require.Equal(t, c, decoded)
	}
	require.Len(t, kinds, 37)
}

func FuzzApply(f *testing.F) {
	for _, c := range allKinds() {
		f.Add(newService().stamped(c))
	}
	f.Add([]byte{})
	f.Add(slices.Repeat([]byte{255}, 40))
	template := populatedService(f).Snapshot()
	f.Fuzz(func(t *testing.T, command []byte) {
		m := mq.New()
		require.NoError(t, m.Restore(template))
		given := slices.Clone(command)
		c, err := mq.Decode(command)
		answer := m.Apply(command)
		require.Equal(t, given, command)
		if err != nil {
			require.ErrorIs(t, err, mq.ErrMalformed)
			require.EqualValues(t, mq.ErrMalformed, answer[0])
			require.Equal(t, template, m.Snapshot())
			return
		}
		require.NotEqual(t, mq.ErrMalformed, result(c, answer))
		again, err := mq.Decode(mq.Encode(c))
		require.NoError(t, err)
		require.Equal(t, c, again)
		restored := mq.New()
		require.NoError(t, restored.Restore(m.Snapshot()))
		require.Equal(t, m.Snapshot(), restored.Snapshot())
		require.Equal(t, m.Dump(), restored.Dump())
	})
}

func FuzzRestore(f *testing.F) {
	f.Add(mq.New().Snapshot())
	template := populatedService(f).Snapshot()
	f.Add(template)
	f.Fuzz(func(t *testing.T, snapshot []byte) {
		s := &service{Machine: mq.New()}
		require.NoError(t, s.Restore(template))
		if s.Restore(snapshot) != nil {
			require.Equal(t, template, s.Snapshot())
			return
		}
		require.Equal(t, snapshot, s.Snapshot())
		s.wait(time.Minute)
		for _, c := range allKinds() {
			s.do(c)
			s.wait(time.Hour)
		}
		restored := mq.New()
		require.NoError(t, restored.Restore(s.Snapshot()))
		require.Equal(t, s.Hash(), restored.Hash())
	})
}

func FuzzResult(f *testing.F) {
	s := newService()
	for _, c := range allKinds() {
		f.Add(s.do(c))
	}
	f.Fuzz(func(t *testing.T, answer []byte) {
		for _, c := range allKinds() {
			if code, refused := result(c, answer).(mq.Code); refused {
				require.NotEmpty(t, code.Error())
			}
		}
	})
}
