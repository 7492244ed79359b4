package lab

import (
	"crypto/sha256"
	"fmt"
	"go/ast"
	"go/parser"
	"go/token"
	"go/types"
	"maps"
	"path/filepath"
	"slices"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"quorumlab/internal/queue/topics"
	"quorumlab/mq"
)

// queueCommandTypes returns the names of the types that implement mq.Command, which all have a
// kind method.
func queueCommandTypes(t *testing.T) (all []string) {
	paths, err := filepath.Glob("../mq/*.go")
	require.NoError(t, err)
	for _, path := range paths {
		file, err := parser.ParseFile(token.NewFileSet(), path, nil, parser.SkipObjectResolution)
		require.NoError(t, err)
		for _, declaration := range file.Decls {
			if f, ok := declaration.(*ast.FuncDecl); ok && f.Recv != nil && f.Name.Name == "kind" {
				all = append(all, "mq."+types.ExprString(f.Recv.List[0].Type))
			}
		}
	}
	return all
}

func queueBatch(commands ...mq.Command) (batch mq.Batch) {
	for _, c := range commands {
		batch.Add(c)
	}
	return batch
}

func TestStepsDescribeEveryQueueCommand(t *testing.T) {
	var reported errorRecorder
	s := NewQueueScript(&reported, Raft, 1)
	client := s.Client()
	described := make(map[string]bool)
	send := func(command mq.Command, want string) []byte {
		t.Helper()
		described[fmt.Sprintf("%T", command)] = true
		answer, _ := client.try(command)
		_, text := splitStep(t, s.steps[len(s.steps)-1])
		assert.Equal(t, "C1: "+want, text)
		return answer
	}
	receive := func(want string) []mq.Lease {
		t.Helper()
		command := mq.Receive{Queue: "q", Consumer: 1, Max: 1}
		received, err := command.Result(send(command, "receive from q → "+want))
		require.NoError(t, err)
		return []mq.Lease{received.Deliveries[0].Lease}
	}
	s.WaitForLeader()

	send(mq.DeclareQueue{Queue: "q"}, `declare queue "q" → ok`)
	send(mq.DeclareExchange{Exchange: "shop", Type: mq.Topic}, `declare topic exchange "shop" → ok`)
	send(mq.DescribeExchange{Exchange: "shop"}, `look up exchange "shop" → topic exchange`)
	send(mq.Bind{Exchange: "shop", Queue: "q", Pattern: "*"}, `bind q to shop with pattern "*" → ok`)
	send(mq.Publish{Exchange: "shop", Key: "k", Number: mq.Number{Producer: 7, Sequence: 1}, Messages: [][]byte{[]byte("a"), []byte("b"), []byte("c")}},
		`publish "a", "b", "c" to shop with key "k" → stored in 1 queue`)
	send(mq.DescribeProducer{Producer: 7}, `get the highest sequence number of producer 7 → 1`)
	send(mq.Unbind{Exchange: "shop", Queue: "q", Pattern: "*"}, `unbind q from shop with pattern "*" → ok`)
	send(mq.DeleteExchange{Exchange: "shop", IfUnused: true}, `delete exchange "shop" if it is unused → ok`)

	leases := receive(`"a"`)
	send(mq.Extend{Queue: "q", Consumer: 1, Leases: leases, Timeout: time.Minute}, `extend the lease on "a" to 1m0s → ok`)
	send(mq.Return{Queue: "q", Consumer: 1, Leases: leases}, `return "a" → ok`)
	send(mq.Acknowledge{Queue: "q", Consumer: 1, Leases: receive(`"a" (attempt 2)`)}, `acknowledge "a" → ok`)
	send(mq.Reject{Queue: "q", Consumer: 1, Leases: receive(`"b"`)}, `reject "b" → ok`)
	send(mq.ReceiveWithin{Receive: mq.Receive{Queue: "q", Consumer: 1, Max: 1}, Bytes: 1000}, `receive up to 1000 bytes from q → "c"`)
	send(mq.Statistics{Queue: "q"}, `count the messages in q → 0 ready, 1 leased`)

	send(mq.SetValue{Name: "v", Value: []byte("h\x00b")}, `set value "v" to "h\x00b" → ok`)
	send(mq.FindValues{Filter: "#", After: "a"}, `find the values after "a" that match "#" → "v" is "h\x00b"`)
	send(mq.FindHeads{FindValues: mq.FindValues{Filter: "#"}, Bytes: 100}, `find the heads of the values that match "#" → "v" is "h\x00"`)
	send(mq.PublishValue{Queue: "q", Name: "v", Head: []byte("h\x00")}, `publish the body of value "v" to q → ok`)
	send(mq.ReplaceValue{Name: "v", HeadSum: sha256.Sum256([]byte("h\x00")), Value: []byte("w")}, `set value "v" to "w" if the hash of its head starts with 9617c7ca → ok`)
	send(mq.SetValue{Name: "v"}, `delete value "v" → ok`)
	send(mq.Purge{Queue: "q"}, `purge q → 1 message removed`)

	send(mq.KeepAlive{Timeout: time.Minute}, `register a gateway for 1m0s → gateway 1`)
	send(mq.KeepAlive{Gateway: 1, Timeout: time.Second}, `keep gateway 1 alive for 1s → gateway 1`)
	consumer := mq.GatewayID(1).Consumer(1)
	send(mq.Subscribe{Queue: "q", Consumer: consumer, Exclusive: true}, `subscribe exclusively to q → ok`)
	send(mq.Unsubscribe{Queue: "q", Consumer: consumer}, `unsubscribe from q → ok`)
	send(mq.Fenced{Gateway: 1, Batch: queueBatch(mq.Purge{Queue: "q"})}, `if gateway 1 is alive, in one batch, purge q → 0 messages removed`)
	send(mq.KeepAlive{Gateway: 1}, `shut down gateway 1 → gateway 1`)
	send(mq.Batch{}, `advance the queue's clock → ok`)
	send(queueBatch(mq.Purge{Queue: "q"}, mq.DescribeProducer{}), `in one batch, purge q, get the highest sequence number of producer 0 → 0 messages removed, 0`)
	send(mq.DeleteQueue{Queue: "q", IfEmpty: true}, `delete queue "q" if it is empty → 1 message removed`)

	send(mq.DeclareLog{Log: "events"}, `declare log "events" → ok`)
	send(mq.Append{Log: "events", Records: []mq.Record{{Body: []byte("r")}}}, `append "r" to events/0 → offset 0`)
	send(mq.Fetch{Log: "events", Max: 1}, `fetch events/0 from offset 0 → "r"`)
	send(mq.DescribeLog{Log: "events"}, `get the offsets of events → 0 to 1`)
	send(mq.Join{Log: "events", Group: "g", Member: 1}, `join group g on the events log → partition 0 in generation 1`)
	send(mq.Heartbeat{Log: "events", Group: "g", Member: 1, Generation: 1}, `send a heartbeat to group g in generation 1 → ok`)
	send(mq.Commit{Log: "events", Group: "g", Member: 1, Generation: 1, Offset: 1}, `commit offset 1 of events/0 → ok`)
	send(mq.DescribeGroup{Log: "events", Group: "g"}, `look up group g on the events log → 1 member in generation 1, committed offset 1 of partition 0`)
	send(mq.Leave{Log: "events", Group: "g", Member: 1}, `leave group g → ok`)
	send(mq.DeleteLog{Log: "events"}, `delete log "events" → ok`)

	// The reference model, which checks a script's responses, does not implement Kafka's commands.
	kafka := mq.Topics{Command: topics.Encode(topics.ListGroups{})}
	described[fmt.Sprintf("%T", kafka)] = true
	assert.Equal(t, "apply a Kafka command of 1 byte", s.describeCommand(kafka))
	assert.Equal(t, "a response of 1 byte", describeResponse(kafka, mq.New().Apply(mq.Encode(kafka))))

	assert.Empty(t, reported)
	assert.ElementsMatch(t, queueCommandTypes(t), slices.Collect(maps.Keys(described)), "every queue command needs a description and a case in this test")
}

func TestStepDescribesNestedBatch(t *testing.T) {
	nested := queueBatch(mq.Batch{})
	assert.Equal(t, "in one batch, apply a malformed command", new(Script).describeCommand(nested))
	assert.Contains(t, describeResponse(nested, mq.New().Apply(mq.Encode(nested))), "rejected: ")
}
