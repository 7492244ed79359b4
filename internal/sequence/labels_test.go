package sequence

import (
	"testing"
	"time"

	"quorumlab/internal/worlds/causal"
	"quorumlab/node"
	"quorumlab/rsm"
)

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
	r := &run{Run: &Run{
		History:         &causal.History{Record: &causal.Record{Names: []string{"prepare"}}},
		DescribeCommand: func(command []byte) string { return string(command) },
	}}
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
	} {
		want := node.DiagramLabel{Name: "prepare", Fields: test.fields, Payload: test.payload}
		if got := r.label(&message{Message: &causal.Message{}, body: test.body}); got != want {
			t.Errorf("got the label %+v, want %+v", got, want)
		}
	}
}

func TestFormatDuration(t *testing.T) {
	for d, want := range map[time.Duration]string{
		0:                         "0 ms",
		2340 * time.Microsecond:   "2.3 ms",
		5 * time.Millisecond:      "5 ms",
		204600 * time.Microsecond: "205 ms",
		12340 * time.Millisecond:  "12.3 s",
	} {
		if got := formatDuration(d); got != want {
			t.Errorf("formatDuration(%v) = %q, want %q", d, got, want)
		}
	}
}
