package lab

import (
	"fmt"
	"regexp"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"quorumlab/internal/testing/subprocess"
	"quorumlab/internal/testing/testflags"
)

// alertsFor returns a correct design that produces an alert only if the charge of the given order fails.
func alertsFor(order int) handlerDesign {
	return handlerDesign{expect: []Expectation{ExactlyOnce("orders", "charge"), AtMostOnce("orders", "alert")}, handler: chargesElse(func(j *Job) {
		if numberOf(j) == order {
			j.EffectOnce("alert", j.Text)
		}
		saveMessage(j)
	})}
}

// repairsOrder returns a correct design that produces a repair only if the given order's job stops between
// two writes, which no failing call can cause.
func repairsOrder(order int) handlerDesign {
	return handlerDesign{expect: []Expectation{AtMostOnce("orders", "repair")}, handler: func(j *Job) {
		if j.Get("row/"+j.Text) == "begun" && numberOf(j) == order {
			j.EffectOnce("repair", j.Text)
		}
		j.Set("row/"+j.Text, "begun")
		j.Set("row/"+j.Text, "done")
		j.Acknowledge()
	}}
}

// defaultSeedDesigns lists the designs that TestDefaultSeedsChild can run.
var defaultSeedDesigns = map[string]handlerDesign{
	"alert":        alertsFor(5),
	"repair":       repairsOrder(5),
	"dead letters": withDeadLetters(chargeOnce, saveAndDrop),
	"idle handler": {handler: chargeOnce, next: chargeOnce},
	"loop": {handler: func(j *Job) {
		for range numberOf(j) {
			getConfig(j)
		}
		chargeOnce(j)
	}},
	"every order":    {handler: inOrder(dropMessage, chargeCard)},
	"without faults": {handler: inOrder(chargeCard, chargeThenAcknowledge)},
	"rare branch": {handler: func(j *Job) {
		if j.Now().Truncate(50*time.Millisecond) == time.Second {
			j.Set("rare", "yes")
			j.Acknowledge()
			chargeCard(j)
			return
		}
		chargeOnce(j)
	}},
	"key of one order": {handler: func(j *Job) {
		key := j.Text
		if numberOf(j) == 7 {
			key = fmt.Sprint(key, "/", j.Attempt)
		}
		j.EffectOnce("charge", key)
		j.Acknowledge()
	}},
	"dead letter of one order in five": withDeadLetters(chargeOnce, func(j *Job) {
		if numberOf(j)%5 != 2 {
			saveMessage(j)
		}
		j.Acknowledge()
	}),
}

func TestDefaultSeedsChild(t *testing.T) {
	if d, found := defaultSeedDesigns[subprocess.Input()]; found {
		Test(t, d.scenario())
	}
}

// testWithDefaultSeeds tests one of the defaultSeedDesigns in a child process. It returns the output with
// single spaces between its words.
func testWithDefaultSeeds(t *testing.T, name string, flags ...string) (output string, err error) {
	flags = append(flags, "-test.v", "-shrink=false")
	output, err = subprocess.Test{Name: "TestDefaultSeedsChild", Input: name, Flags: flags, Env: []string{"XDG_CACHE_HOME=" + t.TempDir()}}.Run(t)
	return strings.Join(strings.Fields(output), " "), err
}

const usualSearches = "Of the 40 runs, 2 had all the automatic faults, 18 had a sample, and 20 had none."

func TestSummaryCountsRunsWithAutomaticFaults(t *testing.T) {
	for _, name := range testflags.SlowAmount([]string{"alert"}, []string{"alert", "dead letters", "loop"}) {
		output, err := testWithDefaultSeeds(t, name)
		require.NoError(t, err, output)
		assert.Equal(t, 1, strings.Count(output, usualSearches), output)
		assert.NotRegexp(t, "was not checked|never ran", output)
	}
}

func TestSelectedSeedsHaveAllAutomaticFaults(t *testing.T) {
	output, err := testWithDefaultSeeds(t, "alert", "-seeds", "3")
	require.NoError(t, err, output)
	assert.NotContains(t, output, "had a sample")

	var runs atomic.Int64
	s := handlerDesign{handler: chargeOnce}.scenario().WithSeeds(3)
	s.Expect = append(s.Expect, Check("the runs are counted", func(*CheckT, *Result) { runs.Add(1) }))
	for _, p := range s.Protocols {
		for seed := range seedsBetween(1, 3) {
			new(handlerWatch).simulateSeed(s, p, seed, nil)
		}
	}
	inFullSearches := runs.Swap(0)
	Test(t, s)
	assert.GreaterOrEqual(t, runs.Load(), inFullSearches)
}

func TestDefaultSeedsNeedFewRuns(t *testing.T) {
	testflags.OnlySlow(t)
	var runs atomic.Int64
	s := handlerDesign{consumers: 2, handler: func(j *Job) {
		if j.Get("done/"+j.Text) == "" {
			chargeCard(j)
			j.Set("done/"+j.Text, "yes")
		}
		j.Acknowledge()
	}}.scenario()
	s.Expect = append(s.Expect, Check("the runs are counted", func(*CheckT, *Result) { runs.Add(1) }))
	Test(t, s)
	assert.Less(t, runs.Load(), int64(400))
}

func TestAllSeedsAreSearchedIfVerdictNeedsThem(t *testing.T) {
	testflags.OnlySlow(t)
	output, err := testWithDefaultSeeds(t, "repair")
	require.NoError(t, err, output)
	assert.NotContains(t, output, usualSearches)
	assert.Regexp(t, `raft 20 .* paxos 20 `, output, "each seed is counted once")

	output, err = testWithDefaultSeeds(t, "idle handler")
	require.Error(t, err, output)
	assert.Regexp(t, "no verdict: The handler .* for the next queue never ran", output)
}

func TestDefaultSeedsFindBugsInFewMessages(t *testing.T) {
	testflags.OnlySlow(t)
	for _, name := range []string{"rare branch", "key of one order", "dead letter of one order in five"} {
		output, err := testWithDefaultSeeds(t, name)
		require.Error(t, err, output)
		found := regexp.MustCompile(`Expected the effect .* In seed (\d+)`).FindStringSubmatch(output)
		require.NotNil(t, found, output)
		again, err := testWithDefaultSeeds(t, name, "-seed", found[1])
		require.Error(t, err, again)
	}
}

func TestReportCountsOnlyComparableSeeds(t *testing.T) {
	counted := regexp.MustCompile(`seeds? fails?`)
	output, err := testWithDefaultSeeds(t, "every order")
	require.Error(t, err, output)
	assert.NotRegexp(t, counted, output)
	for name, flags := range map[string][]string{"every order": {"-seeds", "3"}, "without faults": nil} {
		output, err := testWithDefaultSeeds(t, name, flags...)
		require.Error(t, err, output)
		assert.Regexp(t, `All \d seeds fail`, output)
	}
}

func TestSeedWithNewPathIsSearchedInFull(t *testing.T) {
	s := defaultSeedDesigns["rare branch"].scenario()
	var seeds []uint64
	for seed := range seedsBetween(1, queueSeeds) {
		seeds = append(seeds, seed)
	}
	w := &handlerWatch{test: t}
	w.chooseSearches(t, s, seeds)
	var want, got []uint64
	for i, seed := range seeds {
		p := s.Protocols[i%2]
		takesBranch := Run(s, p, seed).Messages.Database["rare"] != ""
		require.False(t, takesBranch && i < 2, "the branch must be new in a later seed")
		if i < 2 || takesBranch && len(want) == 2 {
			want = append(want, seed)
		}
		if w.depthOf(p, seed) == fullSearch {
			got = append(got, seed)
		}
		assert.Equal(t, noSearch, w.depthOf(s.Protocols[1-i%2], seed))
	}
	require.Len(t, want, 3)
	assert.Equal(t, want, got)

	varied := Scenario{Vary: func(uint64) Scenario { return s }}
	assert.False(t, varied.mayLimitSearch(t, 1), "each seed may have other handlers")
}

// A report's command uses -seed, which searches in full, so that search must contain the sample.
func TestFullSearchIncludesSample(t *testing.T) {
	faultsAt := func(depth searchDepth) (schedules []string) {
		d := marksThenCharges(saveAndDrop)
		d.expect = []Expectation{Check("the faults are recorded", func(_ *CheckT, r *Result) { schedules = append(schedules, fmt.Sprint(r.Faults)) })}
		s := d.scenario()
		s.Duration = time.Second
		w := &handlerWatch{depths: map[seedOfProtocol]searchDepth{{Raft.Name, 3}: depth}}
		require.Empty(t, w.simulateSeed(s, Raft, 3, nil).Violation)
		return schedules
	}
	sample, all := faultsAt(sampledSearch), faultsAt(fullSearch)
	assert.Greater(t, len(sample), 6)
	assert.Less(t, len(sample), len(all)/2)
	assert.Subset(t, all, sample)
}
