package rsm_test

import (
	"fmt"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"quorumlab/node"
	"quorumlab/rsm"
)

// network is an environment that implements only Send, and records the replies that are sent.
type network struct {
	node.Env
	sent []string
}

func (n *network) Send(to node.ID, m node.Message) {
	n.sent = append(n.sent, fmt.Sprintf("to %d: %s", to, describe(m.(rsm.Reply))))
}

func describe(r rsm.Reply) string {
	request := fmt.Sprintf("%d/%d", r.Client, r.Sequence)
	switch r.Status {
	case rsm.OK:
		result, err := rsm.DecodeCounterResult(r.Result)
		if err != nil {
			return err.Error()
		}
		return fmt.Sprintf("%s was %d", request, result.Value)
	case rsm.NotLeader:
		return fmt.Sprintf("%s ask %d", request, r.Leader)
	default:
		return fmt.Sprintf("%s %v", request, r.Status)
	}
}

// delivery pairs a request with its sender.
type delivery struct {
	from node.ID
	rsm.Request
}

func TestExecutor(t *testing.T) {
	// Each case lists its steps and their expected effects in order. An effect is either a request
	// that is added to the log ("log client/sequence") or a reply.
	admit := func(from node.ID, client rsm.ClientID, sequence uint64) any {
		return delivery{from, add(client, sequence)}
	}
	type apply = rsm.Request
	type abandon node.ID

	tests := map[string]struct {
		steps []any
		want  []string
	}{
		"a request is logged and applied, and receives a response": {
			steps: []any{admit(11, 1, 1), add(1, 1)},
			want:  []string{"log 1/1", "to 11: 1/1 was 0"},
		},
		"a retry of an applied request receives the cached response": {
			steps: []any{admit(11, 1, 1), add(1, 1), admit(11, 1, 1)},
			want:  []string{"log 1/1", "to 11: 1/1 was 0", "to 11: 1/1 was 0"},
		},
		"a retry of a request admitted by another server receives the cached response": {
			steps: []any{add(1, 1), admit(11, 1, 1)},
			want:  []string{"to 11: 1/1 was 0"},
		},
		"a retry of a pending request is not logged twice": {
			steps: []any{admit(11, 1, 1), admit(11, 1, 1), add(1, 1)},
			want:  []string{"log 1/1", "to 11: 1/1 was 0"},
		},
		"the response goes to the sender of the latest retry": {
			steps: []any{admit(11, 1, 1), admit(12, 1, 1), add(1, 1)},
			want:  []string{"log 1/1", "to 12: 1/1 was 0"},
		},
		"a stale request is ignored after a newer request has been applied": {
			steps: []any{add(1, 1), add(1, 2), admit(11, 1, 1)},
			want:  nil,
		},
		"a stale request is ignored while a newer request is pending": {
			steps: []any{admit(11, 1, 2), admit(12, 1, 1), add(1, 2)},
			want:  []string{"log 1/2", "to 11: 1/2 was 0"},
		},
		"a newer request supersedes the client's pending request": {
			steps: []any{admit(11, 1, 1), admit(11, 1, 2), add(1, 1), add(1, 2)},
			want:  []string{"log 1/1", "log 1/2", "to 11: 1/2 was 1"},
		},
		"a duplicate log entry has no effect and receives no response": {
			steps: []any{admit(11, 1, 1), add(1, 1), add(1, 1), admit(11, 1, 2), add(1, 1), add(1, 2)},
			want:  []string{"log 1/1", "to 11: 1/1 was 0", "log 1/2", "to 11: 1/2 was 1"},
		},
		"a request admitted by another server is applied without a response": {
			steps: []any{admit(11, 1, 1), add(2, 1), add(1, 1)},
			want:  []string{"log 1/1", "to 11: 1/1 was 1"},
		},
		"abandoned clients are redirected in order of client ID": {
			steps: []any{
				admit(14, 4, 1), admit(12, 2, 7), admit(11, 1, 1), admit(13, 3, 1), admit(15, 5, 1),
				add(3, 1), abandon(9), abandon(9),
			},
			want: []string{
				"log 4/1", "log 2/7", "log 1/1", "log 3/1", "log 5/1", "to 13: 3/1 was 0",
				"to 11: 1/1 ask 9", "to 12: 2/7 ask 9", "to 14: 4/1 ask 9", "to 15: 5/1 ask 9",
			},
		},
		"an abandoned request is logged again on retry, but applied only once": {
			steps: []any{admit(11, 1, 1), abandon(0), admit(11, 1, 1), add(1, 1), add(1, 1)},
			want:  []string{"log 1/1", "to 11: 1/1 ask 0", "log 1/1", "to 11: 1/1 was 0"},
		},
		"a no-op changes nothing": {
			steps: []any{apply{}, apply{Sequence: 1, Command: rsm.Add(1)}, admit(11, 1, 1), add(1, 1)},
			want:  []string{"log 1/1", "to 11: 1/1 was 0"},
		},
		"a request without a client ID or sequence number is rejected": {
			steps: []any{admit(11, 0, 1), admit(11, 1, 0), abandon(9)},
			want:  []string{"to 11: 0/1 refused", "to 11: 1/0 refused"},
		},
	}
	for name, test := range tests {
		t.Run(name, func(t *testing.T) {
			env := &network{}
			x := rsm.NewExecutor(env, rsm.NewCounter())
			for _, step := range test.steps {
				switch step := step.(type) {
				case delivery:
					if x.Admit(step.from, step.Request) {
						env.sent = append(env.sent, fmt.Sprintf("log %d/%d", step.Client, step.Sequence))
					}
				case rsm.Request:
					x.Apply(step)
				case abandon:
					x.Abandon(node.ID(step))
				}
			}
			require.Equal(t, test.want, env.sent)
		})
	}
}

func TestExecutorRedirects(t *testing.T) {
	env := &network{}
	rsm.NewExecutor(env, rsm.NewCounter()).Redirect(11, add(1, 3), 5)
	require.Equal(t, []string{"to 11: 1/3 ask 5"}, env.sent)
}

func TestExecutorRejectsOversizedCommand(t *testing.T) {
	env := &network{}
	x, r := rsm.NewExecutor(env, rsm.NewCounter()), add(1, 3)
	require.False(t, x.TooLong(11, r, len(r.Command)))
	require.Empty(t, env.sent)
	require.True(t, x.TooLong(11, r, len(r.Command)-1))
	require.Equal(t, []string{"to 11: 1/3 refused"}, env.sent)
}

// A server that restores a snapshot must be able to repeat the responses that other servers sent.
func TestExecutorRestore(t *testing.T) {
	first := rsm.NewExecutor(&network{}, rsm.NewCounter())
	first.Apply(add(1, 1))
	first.Apply(add(2, 1))

	env := &network{}
	second := rsm.NewExecutor(env, rsm.NewCounter())
	require.NoError(t, second.Restore(first.Snapshot()))
	require.Equal(t, first.Snapshot(), second.Snapshot())
	require.False(t, second.Admit(12, add(2, 1)))
	require.Equal(t, []string{"to 12: 2/1 was 1"}, env.sent)

	require.Error(t, second.Restore(nil))
	require.Equal(t, first.Snapshot(), second.Snapshot())
}

func TestExecutorReads(t *testing.T) {
	net := &network{}
	x := rsm.NewExecutor(net, rsm.NewCounter())
	x.Apply(add(1, 1))
	x.Read(11, rsm.Request{Client: 2, Sequence: 5, Command: rsm.ReadCounter(), ReadOnly: true})
	x.Read(11, rsm.Request{Client: 2, Sequence: 5, Command: rsm.ReadCounter(), ReadOnly: true})
	require.Equal(t, []string{"to 11: 2/5 was 1", "to 11: 2/5 was 1"}, net.sent)
}

// clocked is a counter that stamps each command with the term and time.
type clocked struct{ *rsm.Counter }

func (clocked) Stamp(command []byte, term uint64, now time.Duration) []byte {
	return fmt.Appendf(nil, "%s in %d at %v", command, term, now)
}

// clock is an environment that has only an ID and a clock.
type clock struct{ node.Env }

func (clock) ID() node.ID        { return 3 }
func (clock) Now() time.Duration { return 5 * time.Second }

func TestExecutorAddsTermAndTimeToCommands(t *testing.T) {
	r := rsm.Request{Client: 1, Sequence: 2, Command: []byte("command")}
	plain := rsm.NewExecutor(clock{}, rsm.NewCounter())
	require.Equal(t, r, plain.Stamp(r, 3))

	stamped := rsm.NewExecutor(clock{}, clocked{rsm.NewCounter()}).Stamp(r, 3)
	require.Equal(t, "command in 3 at 5s", string(stamped.Command))
	require.Equal(t, "command", string(r.Command))
	stamped.Command = r.Command
	require.Equal(t, r, stamped)
}

func TestSubmitAddsTermAndTimeToCommands(t *testing.T) {
	x := rsm.NewExecutor(clock{}, clocked{rsm.NewCounter()})
	entry, isNew := x.Submit(11, rsm.Request{Client: 1, Sequence: 2, Command: []byte("command")}, 3)
	require.True(t, isNew)
	require.Equal(t, rsm.Request{Client: 1, Sequence: 2, Command: []byte("command in 3 at 5s")}, entry)
}

// Another leader may remove a pending request from the log, so a retry in a later term must be
// treated as new.
func TestSubmitForgetsPendingRequestsInNewTerm(t *testing.T) {
	net := &network{}
	x := rsm.NewExecutor(net, rsm.NewCounter())
	isNew := func(term uint64) bool {
		_, isNew := x.Submit(11, add(1, 1), term)
		return isNew
	}
	require.True(t, isNew(1))
	require.False(t, isNew(1), "a retry of a pending request must not be new")
	require.True(t, isNew(3))
	require.False(t, isNew(3))
	require.Empty(t, net.sent)

	x.Apply(add(1, 1))
	x.Apply(add(1, 1))
	require.Len(t, net.sent, 1)
	require.False(t, isNew(5), "a retry of an applied request must not be new, even in a later term")
	require.Equal(t, []string{net.sent[0], net.sent[0]}, net.sent)
}
