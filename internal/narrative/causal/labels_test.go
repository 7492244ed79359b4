package causal

import (
	"testing"

	"quorumlab/node"
	"quorumlab/rsm"
)

type labelled struct{ Number int }

func (labelled) Label(describe func([]byte) string) string { return "set " + describe([]byte("x")) }

func TestLabelOfCustomMessage(t *testing.T) {
	type prepare struct {
		hidden                  int
		Text                    string
		View, LastIndex, Commit int
		Log                     []rsm.Request
		Next                    *prepare
	}
	cyclic := &prepare{hidden: 1}
	cyclic.Next = cyclic
	x, y := rsm.Request{Command: []byte("x")}, rsm.Request{Command: []byte("y")}
	g := &Graph{
		History:         &History{Record: &Record{Names: []string{"prepare"}}},
		DescribeCommand: func(command []byte) string { return string(command) },
	}
	for _, test := range []struct {
		body            node.Message
		fields, payload string
	}{
		{prepare{View: 2, LastIndex: 5, Commit: 4}, "view 2, last index 5", ""},
		{prepare{Log: []rsm.Request{x, {}, y}}, "view 0, last index 0", "x, no-op, y"},
		{prepare{Log: []rsm.Request{x, y, x, y}}, "view 0, last index 0", "4 entries"},
		{cyclic, "view 0, last index 0", ""},
		{(*prepare)(nil), "", ""},
		{"text", "", ""},
		{struct{ QoS, PacketID int }{2, 7}, "QoS 2, packet ID 7", ""},
		{labelled{Number: 1}, "set x", ""},
	} {
		want := node.DiagramLabel{Name: "prepare", Fields: test.fields, Payload: test.payload}
		if got := g.Label(&Journey{Message: &Message{}, Body: test.body}); got != want {
			t.Errorf("got label %+v, want %+v", got, want)
		}
	}
}
