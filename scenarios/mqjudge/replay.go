package mqjudge

import (
	"encoding/binary"
	"fmt"
	"reflect"
	"slices"
	"time"

	"quorumlab/internal/text/difference"
	"quorumlab/linearizability"
	"quorumlab/mq"
	"quorumlab/mq/reference"
)

// The replicas know an order that should explain the clients' history, so we verify that order
// instead of searching for one. A planner turns the replicas' log into an order of the clients'
// commands (replay_planner.go). Porcupine then applies those commands to a new reference machine,
// and checks every response and interval.
//
// A mistake in the log or in the planner cannot cause a pass, because verify takes the commands,
// responses and intervals from the transcript, and checks that the order contains each command at
// most once. From the log, it takes only the timestamps. The result is therefore a linearization
// for the service's own clock, and only the delivery rules notice if that clock is wrong.

// appliedOnce is the name of the invariant that the replay checks.
const appliedOnce = "Applied Once"

// Replicas exists for package lab. It describes what the servers' state machines did.
type Replicas struct {
	// Log lists the well-formed commands that the replicas applied, in order. It omits any commands
	// that they lost in a crash.
	Log []Applied
	// Responses must be set unless the servers are known to pass every command and response on
	// unchanged.
	Responses *Responses
}

// Applied exists for package lab. It is an entry in the replicas' log.
type Applied struct {
	Command  mq.Command
	Encoded  []byte // Command with its timestamp
	Response []byte
}

// stampBytes is the size of the term and time at the start of an encoded command.
const stampBytes = 16

// key returns a string that is equal for equal commands, whatever their timestamps.
func key(encoded []byte) string { return string(encoded[stampBytes:]) }

const notReplayed = "The clients' history was not confirmed by a replay on the reference queue, " +
	"because the servers did not apply exactly the clients' commands."

// replay checks that the order in which the replicas applied the commands explains every response.
// It returns a description of the first response that the order does not explain, or "" if it finds
// no violation.
func (ck checker) replay() (violation string) {
	log := ck.Replicas.Log
	if len(log) == 0 {
		return ""
	}
	asked := ck.replayable()
	answered, violation, err := replayInOrder(asked, log)
	ck.found.Replayed = answered
	if violation != "" {
		violation = ""
		if adjusted, isComparable := ck.Replicas.adjust(asked); isComparable {
			_, violation, err = replayInOrder(adjusted, log)
		}
		if violation == "" {
			ck.note(notReplayed)
		}
	}
	if err != nil {
		ck.found.Err, ck.found.Undecided = err, true
	}
	return violation
}

// replayable returns the clients' commands as they were sent, and the credit that push consumers had
// left at the end of the run.
func (ev *Evidence) replayable() []Asked {
	var credit []Asked
	for _, c := range ev.recorded.channels {
		credit = append(credit, c.unusedCredit()...)
	}
	return slices.Concat(ev.recorded.Asked, credit)
}

// replayInOrder plans and verifies an order of the commands. It returns either the number of
// responses, all of which Porcupine has confirmed, or a violation, or an error in the planner.
func replayInOrder(asked []Asked, log []Applied) (answered int, violation string, err error) {
	turns := turnsOf(asked)
	order, missing := plan(turns, log)
	wrong, want, isConfirmed := verify(turns, order, log)
	switch {
	case isConfirmed:
		for _, t := range turns {
			if t.End != 0 {
				answered++
			}
		}
		return answered, "", nil
	case wrong != nil:
		return 0, wrong.describe(difference.Describe(wrong.response(), want, reference.Text) +
			", if each of the clients' commands takes effect at most once, in the order of the replicas' log"), nil
	case missing != nil:
		return 0, missing.describe(reference.Text(missing.response()) +
			", but the replicas' log does not produce that response between those times"), nil
	}
	return 0, "", fmt.Errorf("%w: Porcupine rejects the order in which the queue's history was replayed", linearizability.ErrCertificate)
}

// turn is a command that the order must contain if it has a response, and may contain otherwise.
type turn struct {
	*Asked
	index   int32 // in the list of turns
	decoded any   // cached by response
}

// turnsOf omits the commands that had no effect on the queue, and whose responses did not come from
// the queue's state.
func turnsOf(asked []Asked) []turn {
	turns := make([]turn, 0, len(asked))
	for i := range asked {
		a := &asked[i]
		isUnansweredRead := a.End == 0 && a.Command.ReadOnly()
		isWriteSentAsRead := a.sentAsRead && !a.Command.ReadOnly() && a.refusedWith(mq.ErrMalformed)
		if !a.Refused && !isUnansweredRead && !isWriteSentAsRead {
			turns = append(turns, turn{Asked: a, index: int32(len(turns))})
		}
	}
	return turns
}

// response returns the response in the form that the reference machine uses.
func (t *turn) response() any {
	if t.decoded == nil {
		t.decoded = reference.Result(t.Command, t.Answer)
	}
	return t.decoded
}

func (t *turn) describe(result string) string {
	return fmt.Sprintf("C%d sent %s at %v, and at %v it returned %s", t.Machine, reference.Text(t.Command), t.Called, t.Ended, result)
}

// placement is a position in an order.
type placement struct {
	turn    int32
	entries int32 // number of log entries whose timestamps precede the command
	pushed  int32 // if the turn is unused credit, the number of messages to request
}

// verify has Porcupine check an order of the turns. If it finds an incorrect response, it returns
// that turn and the correct response.
func verify(turns []turn, order []placement, log []Applied) (wrong *turn, want any, isConfirmed bool) {
	// The history has one operation for each turn, and one for each use of a consumer's credit.
	h := make(linearizability.History, len(turns))
	for i, t := range turns {
		h[i] = linearizability.Operation{Call: t.Call, Return: t.End, Outcome: linearizability.OutcomeOK}
		if t.End == 0 {
			h[i].Outcome = linearizability.OutcomeUnknown
		}
	}
	indexes := make([]int32, len(order))
	for position, s := range order {
		indexes[position] = s.turn
		if turns[s.turn].isUnusedCredit() {
			indexes[position] = int32(len(h))
			h = append(h, h[s.turn])
		}
	}
	model := specification{log: log}
	spent := make(map[int32]int) // the credit that each turn has used
	isConfirmed = linearizability.Confirm(h, indexes, func(int32) bool {
		s := order[0]
		order = order[1:]
		t := &turns[s.turn]
		want = model.apply(t, s)
		if t.isUnusedCredit() {
			received, _ := want.(mq.Received)
			spent[s.turn] += len(received.Deliveries)
			return spent[s.turn] <= t.Command.(mq.Receive).Max
		}
		if t.End != 0 && !reflect.DeepEqual(t.response(), want) {
			wrong = t
		}
		return wrong == nil
	})
	return wrong, want, isConfirmed
}

// specification is a reference machine whose clock follows the timestamps in a log.
type specification struct {
	machine reference.Machine
	log     []Applied
	entries int32 // number of entries whose timestamps have been applied
}

// apply advances the clock to position s, and then applies the command of t.
func (m *specification) apply(t *turn, s placement) (response any) {
	for ; m.entries < s.entries; m.entries++ {
		stamp := m.log[m.entries].Encoded
		m.machine.Tick(binary.LittleEndian.Uint64(stamp), time.Duration(binary.LittleEndian.Uint64(stamp[8:])))
	}
	if t.isUnusedCredit() {
		receive := t.Command.(mq.Receive)
		receive.Max = int(s.pushed)
		return m.machine.Apply(receive)
	}
	return m.machine.Apply(t.Command)
}
