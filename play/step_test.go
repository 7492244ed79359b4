package play

import (
	"os"
	"slices"
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"quorumlab/trace"
)

// TestStepsThroughFigure8 visits every step of the trace, and then returns to earlier steps.
func TestStepsThroughFigure8(t *testing.T) {
	file, err := os.ReadFile("../raft/testdata/traces/figure-8-overwritten")
	require.NoError(t, err)
	var e Engine
	step := func(text string, at int, do string) Steps {
		return call[Steps](t, &e, "step", map[string]any{"protocol": "raft", "trace": text, "at": at, "do": do})
	}
	s := step(string(file), 0, "")
	assert.Equal(t, string(file), s.Trace)
	assert.Zero(t, s.Differs)
	assert.Equal(t, 6, s.At, "step mode must open after the logs are set up")
	assert.Contains(t, s.Commands[6].Comment, "(c) S1 is elected again, by S2 and S3,")
	assert.Empty(t, s.View.Messages)
	results := ""
	for at := 1; at <= len(s.Moments); at++ {
		now := step(string(file), at, "")
		require.Equal(t, at, now.At)
		results += now.Moments[at-1].Results
	}
	for line := range strings.SplitSeq(results, "\n") {
		assert.Contains(t, string(file), line)
	}
	end := step(string(file), -1, "")
	assert.Equal(t, "leader", end.View.Servers[4].Role)
	assert.Equal(t, "3", end.View.Servers[1].Entries[1].Term, "the entry of term 2 is overwritten")

	// Entering a different command while a deliver command is in progress replaces the rest of the trace.
	other := step(string(file), 10, "crash server=1")
	assert.Equal(t, "deliver only=(1,2,3) max=5", other.Commands[7].Do)
	assert.Equal(t, "crash server=1", other.Commands[8].Do)
	assert.Len(t, other.Commands, 9)
	assert.Equal(t, len(other.Moments), other.At)
	assert.Contains(t, other.Trace, "# Figure 8 of the Raft paper")

	// Entering the command that would run next leaves the trace unchanged.
	same := step(string(file), 6, "timeout server=1")
	assert.Equal(t, 7, same.At)
	assert.Equal(t, string(file), same.Trace)

	again := step(strings.Replace(string(file), "candidate of term 4", "candidate of term 5", 1), 0, "")
	assert.Equal(t, 29, again.Differs)
	assert.Equal(t, string(file), again.Trace)
}

// The error for an invalid trace or command explains how to correct it.
func TestStepModeRejectsInvalidInput(t *testing.T) {
	for _, c := range []struct{ trace, do, want string }{
		{"", "", "the trace contains no commands; start with a command such as: cluster n=3"},
		{"cluster\n\ntimeout", "", "line 3: missing argument server; usage: timeout server=1"},
		{"cluster", "timeout server=9", `server: invalid value "9"; want a number between 1 and 3`},
	} {
		_, err := StepThrough(trace.Raft, c.trace, 0, c.do)
		require.EqualError(t, err, c.want)
	}
	var e Engine
	_, err := e.Call("step", []byte(`{"protocol":"zab"}`))
	require.EqualError(t, err, `protocol "zab" does not support step mode; choose raft or paxos or synod`)
}

func TestEveryStepExampleOpens(t *testing.T) {
	var e Engine
	unsafe := []string{"membership-2015", "draft-ask-at-once", "draft-first-report", "draft-keep-last", "draft-no-disk", "draft-ballots-only", "draft-leader-learns"}
	names := make(map[string]string)
	for _, example := range call[stepCatalogue](t, &e, "step.catalogue", nil).Examples {
		names[example.Name] = example.About
		s := call[Steps](t, &e, "step", map[string]any{"protocol": example.Protocol, "trace": example.Text, "at": -1})
		assert.Equal(t, example.Text, s.Trace)
		assert.Equal(t, slices.Contains(unsafe, example.Name), s.View.Broken != "", example.Name)
	}
	assert.Equal(t, "Figure 7 of the Raft paper", names["figure-7"])
	assert.Equal(t, "Figure 8 of the Raft paper, (a) to (d)", names["figure-8-overwritten"])
}

// TestStepModeWithCustomProtocol registers a custom protocol for step mode.
func TestStepModeWithCustomProtocol(t *testing.T) {
	own := trace.Raft
	own.Name = "own"
	e := Engine{Protocols: []trace.Protocol{own}}
	assert.Equal(t, "own", call[stepCatalogue](t, &e, "step.catalogue", nil).Protocols[3].Name)
	s := call[Steps](t, &e, "step", map[string]any{"protocol": "own", "trace": "cluster n=1", "do": "timeout server=1"})
	assert.Equal(t, "leader", s.View.Servers[0].Role)
}

func TestStepLinks(t *testing.T) {
	for text, want := range map[string]string{
		"leader-crash/raft/7?v=8": "", "step": "step/", "http://127.0.0.1:1/#step/figure-7/12": "step/figure-7/12",
		"step/figure-7": "step/figure-7", "step/raft/2/cluster+n=3;timeout+server=1": "step/raft/2/cluster+n=3;timeout+server=1",
	} {
		got, err := StepLink(text)
		require.NoError(t, err)
		assert.Equal(t, want, got, text)
	}
	for text, want := range map[string]string{
		"step/figure-9":                 `link: unknown example "figure-9"; choose one of checkquorum election exam-raft figure-7`,
		"step/figure-7/x":               `link: invalid step number "x"; want an integer, as in step/figure-7/12`,
		"step/zab/1/cluster":            `link: protocol "zab" does not support step mode; choose raft or paxos or synod`,
		"step/raft/1/cluster;fly":       `link: line 2: unknown command "fly"; want one of: cluster log timeout`,
		"step/raft/1/cluster;start+n=3": `link: line 2: missing argument server; usage: start server=1`,
	} {
		_, err := StepLink(text)
		require.ErrorContains(t, err, want)
	}
}

// StepsTo returns a link only if the trace shows a violation.
func TestStepsTo(t *testing.T) {
	file, err := os.ReadFile("../raft/testdata/traces/membership-2015")
	require.NoError(t, err)
	script, err := trace.Parse(string(file))
	require.NoError(t, err)
	var commands []string
	for _, step := range script.Steps {
		commands = append(commands, step.Text())
	}
	link := StepsTo("raft", commands)
	assert.Regexp(t, `^step/raft/\d+/cluster\+n=`, link)
	_, err = StepLink(link)
	assert.NoError(t, err)
	assert.Empty(t, StepsTo("raft", []string{"cluster n=3", "timeout server=1", "deliver"}), "a trace without a violation must have no link")
	assert.Empty(t, StepsTo("raft", []string{"cluster n=3", "fly"}))
}

func TestStepsReportDeliveriesAndResponses(t *testing.T) {
	var text string
	for _, command := range []string{"cluster n=3", "timeout server=1", "deliver", "read server=1", "deliver", "state"} {
		text += command + "\n----\n\n"
	}
	s, err := StepThrough(trace.Raft, text, -1, "")
	require.NoError(t, err)
	deliveries, answers := 0, 0
	for _, m := range s.Moments {
		if s.Commands[m.Command].Do == "deliver" {
			deliveries++
			assert.Equal(t, deliveries, m.Delivered, "messages must be delivered oldest first")
		} else {
			assert.Zero(t, m.Delivered, m.Do)
		}
		if m.Answered {
			answers++
			assert.Contains(t, m.Results, "-> client")
		}
	}
	assert.Equal(t, 1, answers)
}

func TestStepModeIdentifiesRejectionMessages(t *testing.T) {
	for _, p := range []trace.Protocol{trace.Raft, trace.Paxos} {
		s, err := StepThrough(p, "cluster n=3\ntimeout server=3\ndrop\ntimeout server=1\ndeliver max=2", -1, "")
		require.NoError(t, err)
		require.Len(t, s.View.Messages, 2)
		require.False(t, s.View.Messages[0].Refusal)
		require.True(t, s.View.Messages[1].Refusal)
	}
}

func TestExamAnswerLinkOpensAtStartOfRun(t *testing.T) {
	asked, err := StepThrough(trace.Raft, "cluster n=3\ntimeout server=1\ndeliver\nfind leader=2", -1, "")
	require.NoError(t, err)
	run := asked.View.Runs[0]
	opened, err := (&Engine{}).stepsOf(run.Link)
	require.NoError(t, err)
	require.Equal(t, asked.View.Servers, opened.View.Servers)
	require.Equal(t, run.Commands[0], opened.Moments[opened.At].Do)
}

func TestWarningsFromSkippedStepsAreReported(t *testing.T) {
	s, err := StepThrough(trace.Paxos, "cluster n=3\nlog server=1 term=3 entries=()\nlog server=2 entries=()", 0, "")
	require.NoError(t, err)
	require.Len(t, s.Warnings, 1)
}

// Leaving a trace in the middle of a command must not look like a difference from the saved results.
func TestLeavingTraceAtAnyStepReportsNoDifference(t *testing.T) {
	var engine Engine
	partial := 0
	for _, name := range []string{"election", "duel", "phases"} {
		whole, err := engine.stepsOf("step/" + name)
		require.NoError(t, err)
		for i, m := range whole.Moments {
			if m.Do == whole.Commands[m.Command].Do {
				continue
			}
			left, err := engine.step(whole.Protocol, whole.Trace, i+1, "drop")
			if err == nil { // there may be no message to drop
				assert.Zero(t, left.Differs, "%s/%d", name, i+1)
				partial++
			}
		}
	}
	assert.Greater(t, partial, 10)
}
