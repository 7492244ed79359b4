package narrator

import (
	"testing"

	"github.com/stretchr/testify/assert"

	"quorumlab/node"
	"quorumlab/rsm"
)

type accept struct{ requests []rsm.Request }

func TestStateMachineDescribesOnlyClientCommands(t *testing.T) {
	n := &narrator{Case: Case{Describe: func(e node.LogEntry) string { return "command " + e.Command }}}
	for name, c := range map[string]struct {
		request rsm.Request
		want    string
	}{
		"write":                   {rsm.Request{Client: 1, Sequence: 1, Command: []byte("a")}, "command a"},
		"no-op":                   {rsm.Request{}, "no-op"},
		"Paxos membership change": {rsm.Request{Sequence: 7, Command: []byte{0, 2, 0, 3}}, "internal entry"},
		"Raft membership change":  {rsm.Request{Sequence: 7}, "internal entry"},
	} {
		assert.Contains(t, n.message(accept{[]rsm.Request{c.request}}), "requests=["+c.want+"]", name)
	}
}
