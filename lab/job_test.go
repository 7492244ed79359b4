package lab

import (
	"bytes"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"quorumlab/linearizability"
	"quorumlab/mq"
	"quorumlab/scenarios/mqjudge"
)

// jobCalls lists handlers that reach a Job method in different ways. Each charges twice if it
// crashes at the given line. Release 0.15 wrote a replay of that crash to testdata/crash-points.
var jobCalls = []struct {
	name    string
	handler func(*Job)
	line    string
}{
	{"direct", callsDirectly, "shop.go:2"},
	{"method-value", callsMethodValue, "shop.go:13"},
	{"deferred", callsDeferred, "shop.go:24"},
	{"inlined-helper", callsInlinedHelper, "shop.go:35"},
	{"helper", callsHelper, "shop.go:47"},
	{"interface", callsInterface, "shop.go:52"},
	{"other-message", callsFor, "shop.go:62"},
}

func jobScenario(handler func(*Job)) Scenario {
	s := Queues{"orders": {Lease: time.Second}}.Scenario(Producer{Queue: "orders", Rate: 3}, Consumer{Queue: "orders"}.Handle(handler))
	s.Servers, s.Duration = 1, time.Second
	s.Expect = []Expectation{ExactlyOnce("orders", "charge")}
	return s
}

func TestCrashPointsNameTheUsersLines(t *testing.T) {
	for _, c := range jobCalls {
		t.Run(c.name, func(t *testing.T) {
			r := queueCrashPointFailure(t, jobScenario(c.handler), Raft)
			require.Len(t, r.Faults, 1)
			assert.Equal(t, c.line, sourceLineOf(r.Faults[0]))
			assert.Contains(t, r.Violation, "crashed after "+c.line)
		})
	}
}

func TestReleasedReplaysFindTheirCrashPoints(t *testing.T) {
	for _, c := range jobCalls {
		t.Run(c.name, func(t *testing.T) {
			saved, err := ReadReplayFile(filepath.Join("testdata", "crash-points", c.name+".json"))
			require.NoError(t, err)
			r := saved.Run(jobScenario(c.handler), Raft)
			require.Equal(t, saved.Failure, r.Failure, r.Err)
			assert.Contains(t, r.Violation, "crashed after "+c.line)
		})
	}
}

// A crash point may name any of the user's frames, including the start of the handler, but no others.
func TestCrashPointsConsistOfTheUsersFrames(t *testing.T) {
	r := Run(jobScenario(callsHelper), Raft, 1)
	require.Equal(t, linearizability.VerdictOK, r.Verdict)
	for _, line := range []string{"shop.go:40", "shop.go:41", "shop.go:47"} {
		assert.True(t, r.handlers.HandlersReached(line), line)
	}
	source, err := os.ReadFile("job.go")
	require.NoError(t, err)
	for i := range bytes.Count(source, []byte("\n")) {
		line := fmt.Sprint("job.go:", i+1)
		assert.False(t, r.handlers.HandlersReached(line), line)
	}
}

func TestJobForwardsEveryMethod(t *testing.T) {
	queues := Queues{"orders": {Lease: time.Second, DeadLetters: "dead"}, "dead": {}, "mail": {}}
	s := queues.Scenario(
		Producer{Queue: "orders", Rate: 3},
		Consumer{Queue: "orders"}.Handle(func(job *Job) {
			start := job.Now()
			job.Work(time.Millisecond)
			assert.Equal(t, time.Millisecond, job.Now()-start)
			assert.Equal(t, 1, job.Attempt)
			assert.True(t, job.EffectOnce("charge", job.Text))
			assert.False(t, job.EffectOnce("charge", job.Text))
			job.Set(job.Text, "new")
			assert.False(t, job.CompareAndSet(job.Text, "paid", "new"))
			assert.True(t, job.CompareAndSet(job.Text, "new", "paid"))
			assert.Equal(t, "paid", job.Get(job.Text))
			job.Delete(job.Text)
			job.For("C1-1").Effect("audit")
			job.Publish("mail", "receipt for "+job.Text)
			assert.NoError(t, job.Extend(time.Minute))
			assert.NoError(t, job.Reject())
			assert.ErrorIs(t, job.Acknowledge(), mq.ErrSettled)
		}),
		Consumer{Queue: "mail"}.Handle(func(job *Job) {
			order := job.For(strings.TrimPrefix(job.Text, "receipt for "))
			assert.Equal(t, job.Text, order.Text)
			order.Effect("mail")
			assert.NoError(t, job.Acknowledge())
		}),
	)
	s.Servers, s.Duration = 1, time.Second
	s.Expect = []Expectation{ExactlyOnce("orders", "charge"), ExactlyOnce("orders", "mail")}
	r := Run(s, Raft, 1)
	require.Equal(t, linearizability.VerdictOK, r.Verdict, "%s %v", r.Violation, r.Err)
	assert.Empty(t, r.Messages.Database)
	assert.Greater(t, len(r.Messages.Journal.Of("C1-1").Effects["audit"]), 1, "each job must work for the first message")
	assert.True(t, slices.ContainsFunc(r.Messages.Messages, func(m mqjudge.Trace) bool { return m.DeadLettered() }))
}

func TestStackTraceOmitsFramesThatForwardJobs(t *testing.T) {
	r := Run(jobScenario(misusesJob), Raft, 1)
	assert.Contains(t, r.Violation, "in the handler, at shop.go:71")
	var functions []string
	for _, frame := range r.PanicCalls() {
		functions = append(functions, strings.Fields(frame)[0])
	}
	assert.Equal(t, []string{"quorumlab/lab/queue.checkDuration", "quorumlab/lab/queue.(*Job).Work", "quorumlab/lab.misusesJob"}, functions)
}

// The saved replays refer to the line numbers that the directives below assign.

//line shop.go:1
func callsDirectly(job *Job) {
	job.Effect("charge")
	job.Acknowledge()
}

//line shop.go:10
func callsMethodValue(job *Job) {
	steps := []func(string){job.Effect}
	for _, step := range steps {
		step("charge")
	}
	job.Acknowledge()
}

//line shop.go:20
func callsDeferred(job *Job) {
	defer job.Acknowledge()
	defer job.Effect("charge")
	job.Work(time.Millisecond)
}

//line shop.go:30
func callsInlinedHelper(job *Job) {
	chargeInline(job)
	job.Acknowledge()
}

func chargeInline(job *Job) { job.Effect("charge") }

//line shop.go:40
func callsHelper(job *Job) {
	chargeInHelper(job)
	job.Acknowledge()
}

//go:noinline
func chargeInHelper(job *Job) {
	job.Effect("charge")
}

//line shop.go:50
func callsInterface(job *Job) {
	services := []interface{ Effect(string) }{struct{ *Job }{job}}
	services[0].Effect("charge")
	job.Acknowledge()
}

//line shop.go:60
func callsFor(job *Job) {
	attributed := job.For(job.Text)
	attributed.Effect("charge")
	job.Acknowledge()
}

//line shop.go:70
func misusesJob(job *Job) {
	job.Work(50)
}
