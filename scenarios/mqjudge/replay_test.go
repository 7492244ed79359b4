package mqjudge

import (
	"bytes"
	"fmt"
	"math/rand/v2"
	"slices"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"quorumlab/internal/testing/testflags"
	"quorumlab/mq"
)

// testService is a queue that records its log and its responses, as the replicas of a run do.
type testService struct {
	Replicas
	now time.Duration
}

func newTestService() *testService {
	return &testService{Replicas: Replicas{Responses: new(Responses)}}
}

// execute returns the entry that c produces after the given entries.
func execute(log []Applied, c mq.Command, now time.Duration) Applied {
	m := mq.New()
	for _, entry := range log {
		m.Apply(entry.Encoded)
	}
	encoded := m.Stamp(mq.Encode(c), 1, now)
	return Applied{c, encoded, slices.Clone(m.Apply(encoded))}
}

// try returns the response to c after the first n entries of the log, without changing the log.
func (s *testService) try(c mq.Command, n int) []byte {
	now := s.now
	if n < len(s.Log) {
		now = 0 // the clock ignores earlier timestamps
	}
	entry := execute(s.Log[:n], c, now)
	s.Responses.Add(entry.Encoded, entry.Response)
	return entry.Response
}

func (s *testService) apply(c mq.Command) []byte {
	entry := execute(s.Log, c, s.now)
	s.Responses.Add(entry.Encoded, entry.Response)
	s.Log = append(s.Log, entry)
	return entry.Response
}

func publishOf(body string) mq.Publish {
	return mq.Publish{Key: workQueue, Messages: [][]byte{[]byte(body)}}
}

// randomCommand returns a command for either the queue or the log. The choices are few, so that
// commands often conflict or repeat.
func randomCommand(r *rand.Rand, usesLog bool) mq.Command {
	body, consumer := fmt.Sprint("m", r.IntN(3)), mq.ConsumerID(1+r.IntN(4)/3)
	number := []mq.Number{{}, {Producer: 1, Sequence: 1}}[r.IntN(2)]
	leases := []mq.Lease{{Message: 1, Attempt: 1}}
	numbered := publishOf(body)
	numbered.Number = number
	choices := []mq.Command{
		publishOf(body), numbered, mq.Receive{Queue: workQueue, Consumer: consumer, Max: 1 + r.IntN(2)},
		mq.Receive{Queue: workQueue, Consumer: 1, Max: 1}, mq.Statistics{Queue: workQueue}, mq.Statistics{Queue: workQueue},
		mq.Acknowledge{Queue: workQueue, Consumer: consumer, Leases: leases}, mq.Return{Queue: workQueue, Consumer: consumer, Leases: leases},
		[]mq.Command{mq.Purge{Queue: workQueue}, mq.DeleteQueue{Queue: workQueue}}[r.IntN(2)],
	}
	if usesLog {
		choices = []mq.Command{
			mq.Append{Log: eventLog, Records: []mq.Record{{Body: []byte(body)}}, Number: number},
			mq.Fetch{Log: eventLog, Max: 5}, mq.DescribeLog{Log: eventLog}, mq.DescribeGroup{Log: eventLog, Group: eventGroup},
			mq.Join{Log: eventLog, Group: eventGroup, Member: consumer, SessionTimeout: time.Second},
			mq.Leave{Log: eventLog, Group: eventGroup, Member: consumer},
		}
	}
	return choices[r.IntN(len(choices))]
}

// randomRun returns a short history of overlapping commands. One of them suffers the given fault,
// which does not always make the history invalid.
func randomRun(r *rand.Rand, fault string) ([]Asked, *testService) {
	const commands = 7
	s, usesLog := newTestService(), r.IntN(3) == 0
	options := mq.QueueOptions{Lease: time.Second, TTL: time.Duration(r.IntN(2)) * 3 * time.Second, MaxLength: uint64(r.IntN(3))}
	var declaration mq.Command = mq.DeclareQueue{Queue: workQueue, Options: options}
	if usesLog {
		declaration = mq.DeclareLog{Log: eventLog}
	}
	asked := []Asked{{Command: declaration, Call: 1, End: 2, Answer: s.apply(declaration)}}
	victim := r.IntN(commands - 2)
	for i := range commands {
		if r.IntN(6) == 0 {
			s.now += 2 * time.Second
			s.apply(mq.Batch{})
		}
		point := int64(100 + 10*i)
		a := Asked{Machine: i, Command: randomCommand(r, usesLog), Call: point - r.Int64N(15), End: point + r.Int64N(15)}
		for i == victim && a.Command.ReadOnly() != (fault == "stale") {
			a.Command = randomCommand(r, usesLog)
		}
		isFaulty := i == victim && fault != "none"
		switch {
		case isFaulty && fault == "stale":
			a.Answer = s.try(a.Command, r.IntN(len(s.Log)))
		case isFaulty && fault == "repeated":
			a.Answer = [][]byte{s.apply(a.Command), s.apply(a.Command)}[r.IntN(2)]
		case isFaulty, a.Command.ReadOnly() && r.IntN(3) > 0:
			a.Answer = s.try(a.Command, len(s.Log))
		case r.IntN(10) == 0: // the request is lost
			a.End = 0
		case r.IntN(8) == 0: // the response is lost
			s.apply(a.Command)
			a.End = 0
		default:
			a.Answer = s.apply(a.Command)
		}
		asked = append(asked, a)
		if fault == "late" && i == victim+2 {
			s.apply(asked[victim+1].Command)
		}
	}
	return asked, s
}

// isLinearizable tries every order of the commands on package mq's own machine. The clock may jump
// at any point, until it reaches end.
func isLinearizable(log []Applied, now, end time.Duration, left []Asked) bool {
	if !slices.ContainsFunc(left, func(a Asked) bool { return a.End != 0 }) {
		return true
	}
	for i, a := range left {
		if slices.ContainsFunc(left, func(b Asked) bool { return b.End != 0 && b.End < a.Call }) {
			continue
		}
		entry := execute(log, a.Command, now)
		fits := a.End == 0 || bytes.Equal(entry.Response, a.Answer)
		if fits && isLinearizable(append(slices.Clip(log), entry), now, end, slices.Concat(left[:i], left[i+1:])) {
			return true
		}
	}
	later := now + 2*time.Second
	return later <= end && len(log) > 0 && isLinearizable(append(slices.Clip(log), execute(log, mq.Batch{}, later)), later, end, left)
}

func replayOf(t *testing.T, transcript *Transcript, replicas Replicas) (violation string, found Findings) {
	t.Helper()
	violation = checker{Read(Case{Transcript: transcript, Replicas: replicas}), &found}.replay()
	require.NoError(t, found.Err)
	return violation, found
}

func TestReplayAgreesWithBruteForce(t *testing.T) {
	histories := testflags.Amount(30, 300)
	for _, fault := range []string{"none", "lost", "repeated", "stale", "late"} {
		invalid, excused := 0, 0
		for seed := range uint64(histories) {
			asked, s := randomRun(rand.New(rand.NewPCG(seed, 0)), fault)
			isValid := isLinearizable(nil, 0, s.now, asked)
			violation, found := replayOf(t, &Transcript{Asked: asked}, Replicas{Log: s.Log})
			ofCustom, foundInCustom := replayOf(t, &Transcript{Asked: asked}, s.Replicas)
			require.Equal(t, found.Replayed, foundInCustom.Replayed)
			require.Equal(t, found.Replayed == 0, violation != "", "%s, seed %d", fault, seed)
			require.Equal(t, found.Replayed == 0, ofCustom != "" || len(foundInCustom.Notes) > 0, "%s, seed %d", fault, seed)
			switch {
			case fault == "none":
				require.True(t, isValid, seed)
				require.Empty(t, violation, seed)
			case !isValid:
				require.NotEmpty(t, violation, "%s, seed %d", fault, seed)
				invalid++
				if ofCustom == "" {
					excused++
				}
			}
		}
		t.Logf("%s: %d of %d histories are invalid, of which %d would only be noted for custom servers", fault, invalid, histories, excused)
		if fault != "none" {
			assert.Greater(t, invalid, histories/10, fault)
			assert.LessOrEqual(t, excused, invalid/10, fault)
		}
	}
}

// The verifier must not trust the planner.
func TestVerifyRejectsDamagedOrders(t *testing.T) {
	accepted, rejected := 0, 0
	for seed := range uint64(testflags.Amount(60, 600)) {
		r := rand.New(rand.NewPCG(seed, 1))
		asked, s := randomRun(r, []string{"lost", "repeated", "stale", "late"}[seed%4])
		if isLinearizable(nil, 0, s.now, asked) {
			accepted++
			continue
		}
		rejected++
		turns := turnsOf(asked)
		// This order follows the faulty service, so it explains the responses of a repeated command.
		var order []placement
		for i, entry := range s.Log {
			if turn := slices.IndexFunc(turns, func(t turn) bool { return key(mq.Encode(t.Command)) == key(entry.Encoded) }); turn >= 0 {
				order = append(order, placement{turn: int32(turn), entries: int32(i + 1)})
			}
		}
		planned, _ := plan(turns, s.Log)
		for _, order := range [][]placement{order, planned, nil} {
			_, _, isConfirmed := verify(turns, order, s.Log)
			require.False(t, isConfirmed, seed)
		}
	}
	require.Positive(t, accepted)
	require.Positive(t, rejected)
}

// A push that never arrives still leases messages, but only as many as the consumer's credit allows.
func TestReplayOfLostPushes(t *testing.T) {
	for _, c := range []struct {
		grants, pushes []int
		isValid        bool
	}{
		{[]int{2}, []int{1, 1}, true}, {[]int{1, 2}, []int{3}, true}, {[]int{2}, nil, true},
		{[]int{2}, []int{3}, false}, {[]int{1, 1}, []int{1, 1, 1}, false},
	} {
		s, transcript := newTestService(), NewTranscript(func() time.Duration { return 0 })
		producer, consumer := transcript.Channel(1), transcript.Channel(2)
		send := func(command mq.Command) {
			producer.Send(command)
			producer.Answer(s.apply(command))
		}
		send(mq.DeclareQueue{Queue: workQueue})
		for _, body := range []string{"a", "b", "c"} {
			send(publishOf(body))
		}
		for _, credit := range c.grants {
			consumer.Grant(mq.Receive{Queue: workQueue, Consumer: 2, Max: credit})
		}
		consumer.Answer(nil)
		for _, size := range c.pushes {
			s.apply(mq.Receive{Queue: workQueue, Consumer: 2, Max: size})
		}
		send(mq.Statistics{Queue: workQueue})
		violation, found := replayOf(t, transcript, Replicas{Log: s.Log})
		assert.Equal(t, c.isValid, violation == "", "%v: %s", c, violation)
		assert.Equal(t, c.isValid, found.Replayed == 5, c)

		// An order that ignores the credit would explain every response.
		turns := turnsOf(Read(Case{Transcript: transcript}).replayable())
		order := []placement{{0, 1, 0}, {1, 2, 0}, {2, 3, 0}, {3, 4, 0}}
		total := 0
		for _, size := range c.pushes {
			order = append(order, placement{5, 4, int32(size)})
			total += size
		}
		_, _, isConfirmed := verify(turns, append(order, placement{4, 4, 0}), s.Log)
		assert.Equal(t, total <= c.grants[0], isConfirmed, c)
	}
}
