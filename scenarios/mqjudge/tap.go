package mqjudge

import (
	"reflect"

	"quorumlab/mq"
	"quorumlab/node"
	"quorumlab/rsm"
)

// Listen makes a client whose messages are recorded. Each call starts a new life of the machine
// with this number.
func (t *Transcript) Listen(env node.Env, machine int, boot func(node.Env) node.Handler) node.Handler {
	delete(t.meant, machine) // it was meant by a process that has ended
	tap := &tap{Env: env, transcript: t, machine: machine, open: make(map[rsm.ClientID]int)}
	return tapped{boot(tap), tap}
}

// tap is an environment that records a client's messages.
type tap struct {
	node.Env
	transcript *Transcript
	machine    int
	open       map[rsm.ClientID]int // the number of each session since the last boot
	calls      []openCall
	exited     bool
}

// openCall is a command without an answer.
type openCall struct {
	client   rsm.ClientID
	sequence uint64
	kind     reflect.Type
	place    int // index in the transcript
}

// Send implements node.Env.
func (t *tap) Send(to node.ID, m node.Message) {
	if r, ok := m.(rsm.Request); ok && !t.exited {
		t.recordRequest(r)
	}
	t.Env.Send(to, m)
}

// Exit implements node.Env. Messages sent after it are lost.
func (t *tap) Exit(reason error) {
	t.exited = true
	t.Env.Exit(reason)
}

// recordRequest records a new command. A client that repeats it in a new session no longer waits
// for the old one.
func (t *tap) recordRequest(r rsm.Request) {
	for _, c := range t.calls {
		if c.client == r.Client && c.sequence == r.Sequence {
			return
		}
	}
	command, err := mq.Decode(r.Command)
	if err != nil {
		panic(err) // the client made it
	}
	kind := reflect.TypeOf(command)
	kept := t.calls[:0]
	for _, c := range t.calls {
		if c.client != r.Client && c.kind != kind {
			kept = append(kept, c)
		}
	}
	session, known := t.open[r.Client]
	if !known {
		t.transcript.sessions++
		session = t.transcript.sessions
		t.open[r.Client] = session
	}
	t.calls = append(kept, openCall{r.Client, r.Sequence, kind, len(t.transcript.Asked)})
	t.transcript.Asked = append(t.transcript.Asked, Asked{
		Machine: t.machine, Session: session, Command: command, Meant: t.transcript.meant[t.machine],
		Call: t.transcript.tick(), Called: t.transcript.now(),
	})
	delete(t.transcript.meant, t.machine)
}

// recordReply records the answer to an open command.
func (t *tap) recordReply(r rsm.Reply) {
	if r.Status == rsm.NotLeader {
		return
	}
	for i, c := range t.calls {
		if c.client == r.Client && c.sequence == r.Sequence {
			a := &t.transcript.Asked[c.place]
			a.End, a.Ended = t.transcript.tick(), t.transcript.now()
			a.Answer, a.Refused = r.Result, r.Status == rsm.Refused
			t.transcript.answered[t.machine] = c.place
			t.calls = append(t.calls[:i], t.calls[i+1:]...)
			return
		}
	}
}

// tapped passes a client's messages to its tap.
type tapped struct {
	node.Handler
	tap *tap
}

// Receive implements node.Handler.
func (t tapped) Receive(from node.ID, m node.Message) {
	if r, ok := m.(rsm.Reply); ok {
		t.tap.recordReply(r)
	}
	t.Handler.Receive(from, m)
}
