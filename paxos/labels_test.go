package paxos

import (
	"bytes"
	"strings"
	"testing"

	"quorumlab/node"
	"quorumlab/rsm"
)

// A membership change is stored in the Command field, but the state machine cannot describe it.
func TestLabelsDescribeOnlyClientCommands(t *testing.T) {
	describe := func(command []byte) string { return "command " + string(command) }
	for want, request := range map[string]rsm.Request{
		"command a":     {Client: 1, Command: []byte("a")},
		"members [2 3]": {Command: []byte{0, 2, 0, 3}},
		"no-op":         {},
	} {
		for _, got := range []string{
			Promise{Accepted: []Proposal{{Request: request}}}.Label(describe),
			Accept{Requests: []rsm.Request{request}}.Label(describe),
			CatchUp{Requests: []rsm.Request{request}}.Label(describe),
		} {
			if !strings.Contains(got, want) {
				t.Errorf("the label of %v is %q, want it to contain %q", request, got, want)
			}
		}
	}
}

func TestDiagramLabels(t *testing.T) {
	describe := func(commands ...[]byte) string { return string(bytes.Join(commands, []byte("+"))) }
	a, b := rsm.Request{Client: 1, Command: []byte("a")}, rsm.Request{Client: 1, Command: []byte("b")}
	change := rsm.Request{Command: []byte{0, 2, 0, 3}}
	const ballot Ballot = 12345
	name := ballot.String()
	for _, test := range []struct {
		message node.DiagramLabeler
		want    node.DiagramLabel
	}{
		{Prepare{Ballot: ballot, First: 4}, node.DiagramLabel{Name: "Prepare", Fields: "ballot " + name + ", slots ≥ 4"}},
		{Prepare{Ballot: ballot, Trial: true}, node.DiagramLabel{Name: "Trial Prepare", Fields: "ballot " + name}},
		{
			Promise{Ballot: ballot, Accepted: []Proposal{{4, ballot, a}}},
			node.DiagramLabel{Name: "Promise", Fields: name, Payload: "slot 4: a @" + name},
		},
		{
			Promise{Ballot: ballot, Accepted: []Proposal{{4, ballot, a}, {7, ballot, b}}},
			node.DiagramLabel{Name: "Promise", Fields: name, Payload: "2 values, slots 4–7"},
		},
		{
			Accept{Ballot: ballot, First: 4, Requests: []rsm.Request{a, b}},
			node.DiagramLabel{Name: "Accept", Fields: "ballot " + name + ", slots 4–5", Payload: "a+b", First: 4, Last: 5},
		},
		{
			Accept{Ballot: ballot, First: 4, Requests: []rsm.Request{change}},
			node.DiagramLabel{Name: "Accept", Fields: "ballot " + name + ", slot 4", Payload: "members [2 3]", First: 4, Last: 4},
		},
		{Accepted{Ballot: ballot, First: 4, Last: 5}, node.DiagramLabel{Name: "Accepted", Fields: name + ", slots 4–5", First: 4, Last: 5}},
		{Nack{Promised: ballot}, node.DiagramLabel{Name: "Nack", Fields: "promised " + name}},
		{CatchUp{First: 4}, node.DiagramLabel{Name: "CatchUp", Payload: "no values"}},
	} {
		got := test.message.DiagramLabel(describe)
		if got.Notation = ""; got != test.want {
			t.Errorf("%v has the label %+v, want %+v", test.message, got, test.want)
		}
	}
}
