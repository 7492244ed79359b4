package replicas

import (
	"errors"
	"strings"
	"testing"

	"quorumlab/lab/workload"
	"quorumlab/node"
	"quorumlab/rsm"
)

// concatenation is a state machine that responds with all the commands that it has applied.
type concatenation struct{ state string }

func (c *concatenation) Apply(command []byte) []byte {
	c.state += string(command)
	return []byte(c.state)
}

func (c *concatenation) Read([]byte) []byte { return []byte(c.state) }

func (c *concatenation) Snapshot() []byte { return []byte(c.state) }

func (c *concatenation) Restore(snapshot []byte) error {
	c.state = string(snapshot)
	return nil
}

type reference struct{ state string }

func (r *reference) Apply(command, response []byte) error {
	r.state += string(command)
	return r.Read(command, response)
}

func (r *reference) Read(_, response []byte) error {
	if string(response) != r.state {
		return errors.New("wrong response")
	}
	return nil
}

func (*reference) Describe(command []byte) string { return string(command) }

func TestLostCommandsAreDisregarded(t *testing.T) {
	for events, want := range map[string]string{
		"1a 1stop 2b 2read 3b 3c 2c":          "",
		"1a 1sync 2a 1b 1c 1stop 2d 2read 2e": "",
		"1a 1b 1stop 2a 2c 2stop 3a 3d 3read": "",
		"1a 2a 1stop 2stop 3b":                "",
		"1a 2b":                               StateEquality,
		"1a 3stop 2b":                         StateEquality,
		"1a 1sync 1stop 2b":                   StateEquality,
		"1a 2a 1stop 3b":                      StateEquality,
		"1a 1sync 1b 1stop 2c":                StateEquality,
		"1a 1stop 2b 3a":                      StateEquality,
		"1a 2restore 1stop 3b":                StateEquality,
		"1a 1stop 2corrupt 2a":                StateEquality,
		"1a 1stop 2corrupt 2b":                RightAnswer,
		"1a 2a 1b 1stop 2c 2corrupt 2read":    RightAnswer,
	} {
		if got := violationIn(t, events, false); got != want {
			t.Errorf("%s: violated %q, want %q", events, got, want)
		}
	}
}

func TestReplicasAreNotComparedAfterPermittedReordering(t *testing.T) {
	for events, want := range map[string]string{
		"1a 2b 2read 1b 2a 2read 2c 1c": "",
		"1a 2a 2corrupt 1b 2b":          StateEquality,
		"1a 1corrupt 1b":                RightAnswer,
		"1a 1stop 2b 2corrupt 2read":    RightAnswer,
	} {
		if got := violationIn(t, events, true); got != want {
			t.Errorf("%s: violated %q, want %q", events, got, want)
		}
	}
}

// violationIn runs a sequence of events, and returns the name of the violated invariant or "". Each
// event is a server number followed by an action or a command. A server that applies a command is
// syncing until its next "sync".
func violationIn(t *testing.T, events string, mayReorder bool) string {
	syncing := map[node.ID]bool{}
	tracker := &Tracker{Syncing: func(id node.ID) bool { return syncing[id] }}
	c := New(func() workload.Reference { return new(reference) }, 0, tracker)
	c.MayReorder = mayReorder
	var inner [4]concatenation
	var machines [4]rsm.StateMachine
	for id := node.ID(1); id <= 3; id++ {
		machines[id] = c.Wrap(&inner[id])
		tracker.Update(id)
	}
	for event := range strings.FieldsSeq(events) {
		id := node.ID(event[0] - '0')
		switch action := event[1:]; action {
		case "sync":
			syncing[id] = false
		case "stop":
			tracker.Stopped(id)
		case "read":
			machines[id].Read(nil)
		case "corrupt":
			inner[id].state += "?"
		case "restore":
			if err := machines[id].Restore(machines[1].Snapshot()); err != nil {
				t.Fatal(err)
			}
		default:
			syncing[id] = true
			machines[id].Apply([]byte(action))
		}
		tracker.Update(id)
	}
	if c.violation == nil {
		return ""
	}
	return c.violation.Invariant
}
