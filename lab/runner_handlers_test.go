package lab

import (
	"fmt"
	"regexp"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"quorumlab/internal/testing/subprocess"
	"quorumlab/internal/testing/testflags"
	"quorumlab/linearizability"
	"quorumlab/mq"
	"quorumlab/sim"
)

// handlerBug is a bug that only one kind of automatic fault reveals.
type handlerBug struct {
	// scenario returns a scenario with the wrong handler, or with its correction.
	scenario func(isFixed bool) Scenario
	want     string // a regular expression for the report
}

// handlerBugSeeds is the number of seeds that must each reveal every bug.
const handlerBugSeeds = 2

var handlerBugs = map[string]handlerBug{
	"claim released after a timeout": {releasesClaim, `(?s)produced it 2 times \(a call that times out.*an injected timeout`},
	"retry in the job without a key": {retriesWithoutKey, `(?s)produced it 2 times \(a call that times out.*an injected timeout`},
	"publish repeated after timeout": {numbersEachPublish, `(?s)produced it 2 times.*an injected timeout`},
	"loop keeps the last error":      {chargesItems, `never produced it with the key`},
	"saga compensates first":         {compensates, `(?s)is released and charged.*crashed`},
	"saga keeps a timed-out charge":  {cancelsAfterRetry, `(?s)is cancelled but charged.*an injected timeout`},
	"retry handler skips the order":  {sharesSeenRow, `never produced it, because the handler of next`},
	"retrying row is skipped":        {marksRetrying, `never produced it.* acknowledged attempt 2`},
	"dead letter saved too late":     {archivesDeadLetters, `(?s)never produced it, because the handler of next.*crashed`},
	"dead letter dropped next time":  {redrivesOnce, `never produced it, because the handler of next`},
	"breaker drops orders":           {breakerWith(ExactlyOnce("orders", "charge")), `never produced it.* acknowledged attempt 1`},
	"breaker drops checked orders":   {breakerWith(countsEffect("charge", 1, 1)), `is not parked, and is missing the effect "charge"`},
	"customer's row is overwritten":  {listsByCustomer, `never produced it`},
	"hidden by a crash point":        {withOwnCrashPoint, `produced it 2 times`},
	"check hidden by a crash point":  {checksOwnCrashPoint, `produced it 2 times`},
	"dead letter has another key":    {chargesDeadLetterAgain, `produced it 2 times`},
}

func tryChargeOnce(j *Job, key string) error {
	return j.Try(func() { j.EffectOnce("charge", key) })
}

var atMostOneCharge = []Expectation{AtMostOnce("orders", "charge")}

func releasesClaim(isFixed bool) Scenario {
	return handlerDesign{expect: atMostOneCharge, handler: func(j *Job) {
		isClaimed := j.CompareAndSet("claim/"+j.Text, "", "taken")
		if isClaimed && j.Try(func() { j.Effect("charge") }) != nil && !isFixed {
			j.Delete("claim/" + j.Text)
			return
		}
		j.Acknowledge()
	}}.scenario()
}

func retriesWithoutKey(isFixed bool) Scenario {
	return handlerDesign{expect: atMostOneCharge, dead: true, handler: func(j *Job) {
		charge := func() { j.Effect("charge") }
		if isFixed {
			charge = func() { j.EffectOnce("charge", j.Text) }
		}
		if j.CompareAndSet("claim/"+j.Text, "", "taken") {
			for range 3 {
				if j.Try(charge) == nil {
					j.Acknowledge()
					return
				}
			}
		}
		j.Reject()
	}}.scenario()
}

func numbersEachPublish(isFixed bool) Scenario {
	return handlerDesign{expect: atMostOneCharge, next: chargeOnce, handler: func(j *Job) {
		for try := range 3 {
			text := fmt.Sprint(j.Text, "/", try)
			if isFixed {
				text = j.Text
			}
			if j.Try(func() { j.Publish("next", text) }) == nil {
				break
			}
		}
		j.Acknowledge()
	}}.scenario()
}

func chargesItems(isFixed bool) Scenario {
	return handlerDesign{handler: func(j *Job) {
		var err error
		for item := range 3 {
			err = tryChargeOnce(j, fmt.Sprint(j.Text, "/", item))
			if err != nil && isFixed {
				break
			}
		}
		if err == nil {
			j.Acknowledge()
		}
	}}.scenario()
}

// compensates returns a saga that voids a charge that may have timed out, so that only a crash between its
// compensation and its decision can break it.
func compensates(isFixed bool) Scenario {
	consistent := Check("released orders are not charged", func(t *CheckT, r *Result) {
		released := r.Messages.Effects("release")
		for text := range r.Messages.Effects("charge") {
			if released[text] > 0 && r.Messages.Database["saga/"+text] == "paid" {
				t.Errorf("%s is released and charged", text)
			}
		}
	})
	expect := []Expectation{ExactlyOnce("orders", "charge"), consistent}
	return handlerDesign{expect: expect, parked: inRow("saga", "cancelled"), handler: func(j *Job) {
		key := "saga/" + j.Text
		if j.Get(key) == "" {
			switch {
			case tryChargeOnce(j, j.Text) == nil:
				j.CompareAndSet(key, "", "paid")
			case j.Attempt < 3:
				return
			case !isFixed:
				j.EffectOnce("release", j.Text)
				fallthrough
			default:
				j.CompareAndSet(key, "", "cancelled")
			}
		}
		if j.Get(key) == "cancelled" {
			j.EffectOnce("release", j.Text)
		}
		j.Acknowledge()
	}}.scenario()
}

// cancelsAfterRetry returns a saga that gives up only if its retry fails too, although the first attempt may
// have taken effect.
func cancelsAfterRetry(isFixed bool) Scenario {
	consistent := Check("cancelled orders are refunded", func(t *CheckT, r *Result) {
		for text, charges := range r.Messages.Effects("charge") {
			keepsMoney := charges > 0 && r.Messages.Database["refunded/"+text] == ""
			if keepsMoney && r.Messages.Database["failed/"+text] != "" {
				t.Errorf("%s is cancelled but charged", text)
			}
		}
	})
	return handlerDesign{expect: []Expectation{ExactlyOnce("orders", "charge"), consistent}, handler: func(j *Job) {
		if j.Get("failed/"+j.Text) == "" && tryChargeOnce(j, j.Text) != nil {
			if j.Attempt < 2 {
				return
			}
			saveMessage(j)
		}
		if isFixed && j.Get("failed/"+j.Text) != "" {
			j.Set("refunded/"+j.Text, "yes")
		}
		j.Acknowledge()
	}}.scenario()
}

func sharesSeenRow(isFixed bool) Scenario {
	retry := func(j *Job) {
		j.Work(50 * time.Millisecond)
		if isFixed || j.Get("seen/"+j.Text) == "" {
			j.EffectOnce("charge", j.Text)
		}
		j.Acknowledge()
	}
	return handlerDesign{next: retry, handler: func(j *Job) {
		if tryChargeOnce(j, j.Text) != nil {
			j.Publish("next", j.Text)
		}
		j.Set("seen/"+j.Text, "yes")
		j.Acknowledge()
	}}.scenario()
}

func marksRetrying(isFixed bool) Scenario {
	return handlerDesign{handler: func(j *Job) {
		key := "inbox/" + j.Text
		if row := j.Get(key); row == "" || isFixed && row == "retrying" {
			if tryChargeOnce(j, j.Text) != nil {
				j.Set(key, "retrying")
				return
			}
			j.Set(key, "done")
		}
		j.Acknowledge()
	}}.scenario()
}

func archivesDeadLetters(isFixed bool) Scenario {
	archive := inOrder(dropMessage, saveMessage)
	if isFixed {
		archive = inOrder(saveMessage, dropMessage)
	}
	return handlerDesign{dead: true, limit: 3, handler: chargeOnce, next: archive}.scenario()
}

func redrivesOnce(isFixed bool) Scenario {
	return handlerDesign{dead: true, limit: 3, handler: chargeOnce, next: func(j *Job) {
		if j.Get("redriven/"+j.Text) == "" {
			j.Publish("orders", j.Text)
			j.Set("redriven/"+j.Text, "yes")
		} else if isFixed {
			saveMessage(j)
		}
		j.Acknowledge()
	}}.scenario()
}

// breakerWith returns a circuit breaker that always parks the order that opens it.
func breakerWith(x Expectation) func(isFixed bool) Scenario {
	return func(isFixed bool) Scenario {
		return handlerDesign{expect: []Expectation{x}, handler: func(j *Job) {
			until, _ := time.ParseDuration(j.Get("open until"))
			switch isOpen := j.Now() < until; {
			case isOpen && isFixed:
				saveMessage(j)
			case !isOpen && tryChargeOnce(j, j.Text) != nil:
				saveMessage(j)
				j.Set("open until", (j.Now() + 2*time.Second).String())
			}
			j.Acknowledge()
		}}.scenario()
	}
}

func listsByCustomer(isFixed bool) Scenario {
	rowOf := func(text string) string { return fmt.Sprint("review/customer", text[len(text)-1]%3) }
	parked := func(m Remains) bool { return inList(rowOf(m.Text))(m) }
	return handlerDesign{parked: parked, handler: givesUpAfter(3, func(j *Job) {
		earlier := j.Get(rowOf(j.Text))
		if !isFixed {
			j.Set(rowOf(j.Text), j.Text)
		} else if !j.CompareAndSet(rowOf(j.Text), earlier, earlier+" "+j.Text) {
			return
		}
		j.Acknowledge()
	})}.scenario()
}

// withOwnCrashPoint returns a scenario whose Check and latency limit hold only under its own crash point.
func withOwnCrashPoint(isFixed bool) Scenario {
	handler := chargeThenAcknowledge
	if isFixed {
		handler = chargeOnce
	}
	s := handlerDesign{handler: inOrder(func(j *Job) { j.Work(time.Millisecond) }, handler), limit: 3, dead: true}.scenario()
	s.Schedule = sim.Schedule{sim.CrashPoint{Span: sim.Between(0, time.Second), Target: "C2", By: sim.ByCallFailure}}
	thirdTime := Check("the first order has three deliveries", func(t *CheckT, r *Result) {
		assert.Equal(t, 3, r.Messages.Messages[0].Deliveries)
	})
	s.Expect = append([]Expectation{thirdTime, LatencyAtMost(sim.Between(0, 2*time.Second), 100, 500*time.Millisecond)}, s.Expect...)
	return s
}

// checksOwnCrashPoint is like withOwnCrashPoint, but only a Check counts the charges.
func checksOwnCrashPoint(isFixed bool) Scenario {
	s := withOwnCrashPoint(isFixed)
	s.Expect[len(s.Expect)-1] = countsEffect("charge", 0, 1)
	return s
}

func chargesDeadLetterAgain(isFixed bool) Scenario {
	return withDeadLetters(chargeOnce, func(j *Job) {
		key := j.Text
		if !isFixed {
			key += "/manual"
		}
		j.EffectOnce("charge", key)
		j.Acknowledge()
	}).scenario()
}

func TestAutomaticFaultsSeparateBugsFromCorrections(t *testing.T) {
	testflags.OnlySlow(t)
	for name, bug := range handlerBugs {
		t.Run(name, func(t *testing.T) {
			require.Equal(t, linearizability.VerdictOK, Run(bug.scenario(false), Raft, 1).Verdict, "without automatic faults")
			for seed := uint64(1); seed <= handlerBugSeeds; seed++ {
				wrong := new(handlerWatch).simulateSeed(bug.scenario(false), Raft, seed, nil)
				assert.Regexp(t, bug.want, wrong.Violation+wrong.Account(), "seed %d", seed)
				fixed := new(handlerWatch).simulateSeed(bug.scenario(true), Raft, seed, nil)
				assert.Equal(t, linearizability.VerdictOK, fixed.Verdict, "%s %v", fixed.Violation, fixed.Err)
			}
		})
	}
}

// reportedScenarios returns the scenarios that TestHandlerChild can run.
func reportedScenarios() map[string]Scenario {
	all := make(map[string]Scenario)
	for name, bug := range handlerBugs {
		all[name], all[name+", fixed"] = bug.scenario(false), bug.scenario(true)
	}
	pause := sim.Schedule{sim.Pause{Span: sim.Between(time.Second, 1100*time.Millisecond), Target: "C2"}}
	for name, x := range map[string]Expectation{"check": countsEffect("charge", 1, 1), "effect": ExactlyOnce("orders", "charge")} {
		s := handlerDesign{handler: chargeThenAcknowledge, expect: []Expectation{x}}.scenario()
		all[name] = s
		s.Schedule = pause
		all[name+" with a schedule"] = s
	}
	all["wrong without faults"] = handlerDesign{handler: inOrder(func(j *Job) { j.Effect("charge") }, chargeThenAcknowledge)}.scenario()
	return all
}

func TestHandlerChild(t *testing.T) {
	if s, found := reportedScenarios()[subprocess.Input()]; found {
		s.Seeds, s.Protocols = handlerBugSeeds, []Protocol{Raft}
		Test(t, s)
	}
}

// testInChild passes one of the reportedScenarios to Test in a child process.
func testInChild(t *testing.T, name string, flags ...string) (output string, err error) {
	return subprocess.Test{Name: "TestHandlerChild", Input: name, Flags: flags, Env: []string{"XDG_CACHE_HOME=" + t.TempDir()}}.Run(t)
}

func TestPrintedCommandReproducesHandlerBug(t *testing.T) {
	testflags.OnlySlow(t)
	headline, file := regexp.MustCompile(`Expected .*`), regexp.MustCompile(`-schedule '?(.+\.json)`)
	for name := range handlerBugs {
		t.Run(name, func(t *testing.T) {
			report, err := testInChild(t, name, "-test.artifacts", "-test.outputdir", t.TempDir())
			require.Error(t, err, report)
			require.Regexp(t, file, report)
			path := file.FindStringSubmatch(report)[1]

			again, err := testInChild(t, name, "-schedule", path)
			require.Error(t, err, again)
			assert.Equal(t, headline.FindString(report), headline.FindString(again))
			assert.NotContains(t, again, "The replay ran")

			fixed, err := testInChild(t, name+", fixed", "-schedule", path)
			assert.NoError(t, err, fixed)
		})
	}
}

func TestReportNamesAutomaticFaults(t *testing.T) {
	testflags.OnlySlow(t)
	for name, c := range map[string]struct{ isAutomatic, advisesSwitch bool }{
		"check":                   {true, false},
		"effect":                  {true, false},
		"check with a schedule":   {true, true},
		"effect with a schedule":  {true, false},
		"hidden by a crash point": {true, false},
		"wrong without faults":    {false, false},
	} {
		report, err := testInChild(t, name, "-shrink=false")
		require.Error(t, err, report)
		assert.Equal(t, c.isAutomatic, strings.Contains(report, "An automatic fault caused the failure."), report)
		assert.Equal(t, c.advisesSwitch, strings.Contains(report, "NoAutomaticFaults"), report)
	}
}

func TestNoAutomaticFaultsKeepsOnlyScheduledFaults(t *testing.T) {
	for _, name := range []string{"effect with a schedule", "hidden by a crash point"} {
		s := reportedScenarios()[name]
		s.NoAutomaticFaults = true
		for _, s := range []Scenario{s, {Expect: s.Expect, NoAutomaticFaults: true, Vary: func(uint64) Scenario { return reportedScenarios()[name] }}} {
			r := runWithCrashPoints(s)
			assert.Equal(t, linearizability.VerdictOK, r.Verdict, "%s: %s %v", name, r.Violation, r.Err)
			assert.Len(t, r.Faults, 1, name)
			assert.Zero(t, r.trials, name)
			assert.True(t, r.Evidence().NoAutomaticFaults, name)
		}
	}
}

// A reordering buffer holds back every order after one that leaves its queue, which is no loss.
func TestCheckIsSkippedForMessagesThatDependOnRemovedMessage(t *testing.T) {
	testflags.OnlySlow(t)
	s := handlerDesign{expect: chargedBetween(1, 1), dead: true, handler: func(j *Job) {
		j.Set("arrived/"+j.Text, "yes")
		for number := 1; j.Get(fmt.Sprint("arrived/C1-", number)) != ""; number++ {
			text := fmt.Sprint("C1-", number)
			j.For(text).EffectOnce("charge", text)
		}
		j.Acknowledge()
	}}.scenario()
	r := runWithCrashPoints(s)
	assert.Equal(t, linearizability.VerdictOK, r.Verdict, r.Violation)
	assert.Contains(t, fmt.Sprint(r.Evidence().Notes), "so it was skipped")
}

func TestReportMentionsPanicOnlyWithoutTry(t *testing.T) {
	violation := func(handler func(*Job)) string {
		return runWithCrashPoints(withParking(handler, mq.QueueOptions{}, 0)).Violation
	}
	tried := violation(func(j *Job) {
		_ = tryChargeOnce(j, j.Text)
		j.Acknowledge()
	})
	assert.Contains(t, tried, "received an error from its call")
	assert.NotRegexp(t, "panic|deferred", tried)
	assert.Regexp(t, `(?s)deferred calls still run.*panicked in its call`, violation(func(j *Job) {
		defer j.Acknowledge()
		j.EffectOnce("charge", j.Text)
	}))
}
