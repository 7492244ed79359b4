package experiment_test

import (
	"context"
	"encoding/json"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"quorumlab/internal/testing/testflags"
	_ "quorumlab/internal/testing/testgc"
	"quorumlab/internal/tools/experiment"
)

// run runs an experiment with seed 1.
func run(t *testing.T, name string, o experiment.Options) *experiment.Result {
	t.Helper()
	e, err := experiment.ByName(name)
	require.NoError(t, err)
	o.Seed = 1
	r, err := experiment.Run(context.Background(), e, o)
	require.NoError(t, err)
	return r
}

// TestPublished compares every experiment with its published source, using fewer trials than the
// command does. Each tolerance must span multiple standard errors, which determines the number of trials:
//
//   - Estimating a probability p to within 0.01, at three standard errors, needs 9 p(1-p) 10⁴ trials.
//   - Estimating a median to within 5% needs a thousand trials if the distribution's spread is a third
//     of the median. A mean to within 3% needs six thousand if the standard deviation is 80%.
//   - Estimating a mean wait time to within 3% needs a million trials, because the waits are
//     correlated. At half load, it needs fewer than half as many.
//
// The 95th percentile of the 150-155 case needs ten thousand trials. Its standard error is then 0.5%,
// and its true value is 19.5% above the published value, against a tolerance of 20%.
func TestPublished(t *testing.T) {
	for i, c := range []struct {
		name   string
		trials int    // trials in the slow tier
		usual  int    // trials in the default tier; zero skips the case
		but    string // a metric to exclude, because it needs more trials
		cases  []string
	}{
		{"constant-delay", 1, 1, "", nil},
		{"constant-delay", 1, 1, "", []string{"steady/raft/n=9", "phase-1/paxos/n=4", "wan/raft/DE/DE-FR=12+FR-UK=9.5+DE-UK=17", "wan-quorum-3/paxos/DE/DE-FR=12+FR-UK=9.5+DE-UK=17"}},
		{"raft-figure-16", 2000, 500, "", []string{"150-200", "150-300"}},
		{"raft-figure-16", 2000, 0, "", []string{"12-24", "150-175"}},
		{"raft-figure-16", 10_000, 0, "", []string{"150-155"}},
		{"raft-figure-16", 2, 0, "", []string{"150-150", "150-150/no-jitter"}},
		{"raft-wan-election", 6000, 0, "", []string{"same/0", "differing/1"}},
		{"raft-wan-election", 300, 0, "", []string{"both/2"}},
		{"split-votes", 5000, 2000, "first timeout", []string{"n=5,s=5,l=0.05", "n=5,s=5,l=0.1"}},
		{"split-votes", 20_000, 0, "", []string{"n=3,s=2,l=0.1"}},
		{"quorum-latency", 30_000, 0, "", []string{"n=3,rtt=uniform", "n=5,legs=exp", "paxos/n=5,rtt=exp", "chain=3"}},
		{"quorum-latency", 10_000, 2000, "", []string{"n=7,rtt=uniform"}},
		{"quorum-latency", 20_000, 2000, "", []string{"n=5,rtt=const:3", "paxos/n=5,q=4,legs=uniform:1-3", "quorum=4/5,rtt=uniform:5-10"}},
		{"queueing", 400_000, 0, "", []string{"M/M/1,rho=0.5", "M/D/1,rho=0.5", "link/M/D/1,rho=0.5", "disk/M/M/1,rho=0.5"}},
		{"raft-refloated", 1000, 0, "", nil},
		{"paxos-raft-logs", 500, 50, "", nil},
		{"dueling-proposers", 200, 20, "", nil},
		{"figure-8", 1, 1, "", nil},
		{"membership-2015", 1, 1, "", nil},
		{"read-safety", 2, 0, "", nil},
		{"flexible-paxos", 2, 0, "", nil},
		{"flexible-paxos", 1, 0, "", []string{"n=5,q1=4,q2=2", "n=7,q1=5,q2=3"}},
		{"storage-faults", 2, 0, "unsynced bytes lost, at least", nil},
		{"queue-rules", 1, 1, "", nil},
		{"queue-rules", 1, 1, "", []string{"delivery-limit=7/drop", "return-place=2/2", "visibility-timeout=90", "visibility-timeout=1h,change=11h,at=59m"}},
		{"mqtt-qos", 20, 0, "", nil},
		{"mqtt-qos", 20, 2, "", []string{"qos=0,subscribers=3", "qos=1,sub=2", "qos=2"}},
		{"mqtt-qos", 20, 0, "", []string{"qos=2,sub=1,loss=0.3,subscribers=3", "qos=2,loss=0.5"}},
		{"queue-delivery", 2, 0, "", []string{
			"raft/at-most-once/consumer-crash", "raft/at-least-once/lost-ack", "raft/at-least-once/lagging-crash",
			"raft/effectively-once/producer-retry", "backup/at-least-once/lagging-crash", "alone/at-least-once/leader-crash",
		}},
		{"kafka-log", 8, 0, "", nil},
		{"kafka-log", 2, 1, "", []string{"acks=1,min=1/isolated-leader", "acks=all,min=2,n=5,unclean/out-of-sync", "acks=all,min=3,n=4,flush/mixed"}},
		{"partial-connectivity", 2, 0, "", partial("500ms")},
		{"partial-connectivity", 5, 1, "", partial("5s")},
	} {
		t.Run(fmt.Sprintf("%s/%d", c.name, i), func(t *testing.T) {
			trials := testflags.Amount(c.usual, c.trials)
			if trials == 0 {
				testflags.OnlySlow(t)
			}
			r := run(t, c.name, experiment.Options{Cases: c.cases, Trials: trials})
			assert.NotEmpty(t, r.Rows)
			for _, row := range r.Failed() {
				if row.Metric == c.but {
					continue
				}
				t.Errorf("%v", row)
			}
		})
	}
}

// partial returns the partial-connectivity cases that use the given election timeout.
func partial(timeout string) (cases []string) {
	e, _ := experiment.ByName("partial-connectivity")
	for _, name := range e.Cases {
		// Skip plain Raft with a 5 s timeout, because it may make little progress in a minute.
		short := strings.HasSuffix(name, "/raft/5s") || strings.HasSuffix(name, "/raft-no-op/5s")
		if strings.HasSuffix(name, "/"+timeout) && !short {
			cases = append(cases, name)
		}
	}
	return cases
}

// A case's results must be identical regardless of the number of workers and of the other cases in the run.
func TestResultIsIndependentOfWorkersAndOtherCases(t *testing.T) {
	testflags.OnlySlow(t)
	for _, e := range experiment.All() {
		t.Run(e.Name, func(t *testing.T) {
			trials, cases := max(1, min(e.Trials/10, 120)), e.Cases[max(0, len(e.Cases)-3):]
			one := run(t, e.Name, experiment.Options{Cases: cases, Trials: trials, Workers: 1})
			two := run(t, e.Name, experiment.Options{Cases: cases, Trials: trials, Workers: 2})
			assert.Equal(t, one.Rows, two.Rows)
			alone := run(t, e.Name, experiment.Options{Cases: cases[len(cases)-1:], Trials: trials, Workers: 7})
			assert.Equal(t, one.Rows[len(one.Rows)-len(alone.Rows):], alone.Rows)
			other, err := experiment.Run(context.Background(), e, experiment.Options{Cases: cases[:1], Trials: trials, Seed: 2})
			require.NoError(t, err)
			if e.Trials > 20 { // skip experiments with few trials, whose results are exact and independent of the seed
				assert.NotEqual(t, fmt.Sprint(one), fmt.Sprint(other))
			}
		})
	}
}

func TestCaseNames(t *testing.T) {
	for _, c := range []struct{ experiment, name, complaint string }{
		{"raft-figure-16", "20-60", ""},
		{"raft-figure-16", "150–300", ""}, // with the paper's en dash
		{"raft-figure-16", "300-600,n=9,latency=20-30.5", ""},
		{"raft-figure-16", "20-60,latency=20-30", "less than 31 ms"},
		{"raft-figure-16", "20-60,n=2", `n: invalid value "2"`},
		{"raft-figure-16", "20-60,disks=slow", "setting \"disks=slow\" is not one of"},
		{"raft-figure-16", "60-20", "60 is greater than the upper bound 20"},
		{"raft-figure-16", "fast", "not a range"},
		{"raft-figure-16", "1-2", "less than 5 ms"},
		{"raft-figure-16", "1500000-1500001", "must not exceed one minute"},
		{"raft-figure-16", "12-24/no-jitter", "requires equal minimum and maximum timeouts"},
		{"raft-wan-election", "differing/2", ""},
		{"raft-wan-election", "same/3,n=7,latency=10-20,timeout=100-200", ""},
		{"raft-wan-election", "same/1,latency=30-200", `latency: invalid value "30-200"`},
		{"raft-wan-election", "same/1,timeout=300-300", "no leader"},
		{"raft-wan-election", "same/3", "no leader"},
		{"raft-wan-election", "equal/1", `same, differing or both, not "equal"`},
		{"split-votes", "n=7,s=5,l=0.15", ""},
		{"split-votes", "l=0.15,s=5,n=7", ""},
		{"split-votes", "n=7,s=3,l=0.15", "majority"},
		{"split-votes", "n=7,s=5", "l is missing"},
		{"split-votes", "n=7,s=5,l=0.15,l=0.2", "not of the form"},
		{"split-votes", "n=7,s=5,l=2", "at most 0.5"},
		{"quorum-latency", "n=9,rtt=exp", ""},
		{"quorum-latency", "paxos/n=9,legs=uniform", ""},
		{"quorum-latency", "n=9,rtt=pareto:2.5", ""},
		{"quorum-latency", "n=9,legs=lognormal:0.4", ""},
		{"quorum-latency", "n=9,rtt=gamma", "one of the distributions"},
		{"quorum-latency", "zab/n=9,rtt=exp", `unknown protocol "zab"`},
		{"quorum-latency", "chain=0", "between 1 and 20"},
		{"quorum-latency", "quorum=2/5,rtt=lognormal:0.5", ""},
		{"quorum-latency", "quorum=6/5", `K: invalid value "6"`},
		{"quorum-latency", "n=5,legs=exp:2", ""},
		{"quorum-latency", "paxos/n=5,q=2,rtt=uniform:5-10", ""},
		{"quorum-latency", "n=5,q=2,rtt=exp", "Raft's quorums are majorities"},
		{"quorum-latency", "paxos/n=5,q=6,rtt=exp", `q: invalid value "6"`},
		{"quorum-latency", "n=5", "exactly one distribution"},
		{"quorum-latency", "n=5,rtt=exp:-1", "-1 is not between 0.001"},
		{"quorum-latency", "n=5,rtt=const", "one of the distributions"},
		{"queueing", "M/D/1,rho=0.7", ""},
		{"queueing", "M/D/1,rho=1.7", "0.98"},
		{"queueing", "M/G/1,rho=0.7", "neither M/M/1 nor M/D/1"},
		{"constant-delay", "steady/paxos/n=9", ""},
		{"constant-delay", "wan-quorum-4/paxos/JP", ""},
		{"constant-delay", "wan/raft/DE", "one of the regions"},
		{"constant-delay", "wan/raft/DE/DE-FR=12+FR-UK=9.5+DE-UK=17", ""},
		{"constant-delay", "wan-quorum-2/paxos/UK/DE-FR=12+FR-UK=9.5+DE-UK=17", ""},
		{"constant-delay", "wan/raft/DE/DE-FR=12+FR-UK=9.5", "3 regions need 3 round-trip times, not 2"},
		{"constant-delay", "wan/raft/DE/DE-FR=far", "not of the form A-B=86"},
		{"constant-delay", "wan/raft/DE/DE-FR=1+FR-DE=2", "is specified twice"},
		{"constant-delay", "steady/paxos/9", `between n=2 and n=99, not "9"`},
		{"raft-refloated", "150-160", ""},
		{"raft-refloated", "150-160,candidate=10-20", ""},
		{"raft-refloated", "150-160,candidate=20-10", `candidate: invalid value "20-10"`},
		{"raft-refloated", "150-150", "bounds must differ"},
		{"paxos-raft-logs", "paxos/s2", "no case"},
		{"dueling-proposers", "scripted/50", ""},
		{"dueling-proposers", "scripted/many", `attempts must be between 2 and 100000, not "many"`},
		{"figure-8", "d3", "no case"},
		{"read-safety", "raft/log", "no case"},
		{"read-safety", "raft/lease,drift=-0.05", ""},
		{"read-safety", "raft/lease,drift=-1", "from -0.95 to 1"},
		{"read-safety", "raft/index,drift=-0.5", "applies only to lease"},
		{"flexible-paxos", "n=5,q1=4,q2=2", ""},
		{"flexible-paxos", "n=5,q1=6,q2=2", "larger than the cluster"},
		{"flexible-paxos", "n=5,q1=4", "q2 is missing"},
		{"storage-faults", "paxos/flood", "no case"},
		{"queue-delivery", "paxos/at-most-once/leader-crash", ""},
		{"queue-delivery", "raft/at-most-once", "SERVICE/CONTRACT/FAULT"},
		{"queue-delivery", "zab/at-most-once/none", "is unknown"},
		{"queue-delivery", "raft/exactly-once/none", "contract"},
		{"queue-delivery", "raft/at-most-once/flood", "fault"},
		{"queue-rules", "delivery-limit=0", `delivery-limit: invalid value "0"`},
		{"queue-rules", "return-place=6/5", `K: invalid value "6"; want an integer from 1 to 5`},
		{"queue-rules", "visibility-timeout=13h", "from 0s to 12h"},
		{"queue-rules", "visibility-timeout=100ms", `"100ms"; want a whole number of seconds`},
		{"queue-rules", "visibility-timeout=30s,change=5s", "at is missing"},
		{"queue-rules", "visibility-timeout=30s,change=5s,at=30s", `at: invalid value "30s"; want a duration from 0s to 29s`},
		{"queue-rules", "triple-ack", "unknown name"},
		{"mqtt-qos", "qos=3", `qos: invalid value "3"; want an integer from 0 to 2`},
		{"mqtt-qos", "loss=0.1", "qos is missing"},
		{"mqtt-qos", "qos=1,loss=0.9", `loss: invalid value "0.9"`},
		{"mqtt-qos", "qos=1,qos=2", "qos is specified twice"},
		{"mqtt-qos", "qos=1,retain", "\"retain\" is not one of"},
		{"kafka-log", "acks=all,min=3,n=5,unclean,flush,retry,retain=100,latest/mixed", ""},
		{"kafka-log", "acks=1/leader-crash", ""}, // the other options take Kafka's defaults
		{"kafka-log", "acks=2/leader-crash", `acks: invalid value "2"; want 0, 1 or all`},
		{"kafka-log", "acks=all,min=4/leader-crash", `min: invalid value "4"`},
		{"kafka-log", "acks=all,acks=1/leader-crash", "acks is specified twice"},
		{"kafka-log", "acks=all,dirty/leader-crash", "setting \"dirty\" is not one of"},
		{"kafka-log", "acks=all,unclean=1/leader-crash", "setting \"unclean=1\" is not one of"},
		{"kafka-log", "acks=all/flood", "fault \"flood\" is not one of"},
		{"kafka-log", "acks=all", "not of the form"},
		{"partial-connectivity", "chained/raft/200ms", ""},
		{"partial-connectivity", "chained/raft/200", ""},
		{"partial-connectivity", "chained/raft/500ms/4m", ""},
		{"partial-connectivity", "n=5,leader=4,cut=4-1+3-4+5-1/raft-prevote/500ms", ""},
		{"partial-connectivity", "chained/zab/200ms", "rule \"zab\" is not one of raft, raft-no-op"},
		{"partial-connectivity", "ring/raft/200ms", "shape \"ring\" is not one of quorum-loss"},
		{"partial-connectivity", "chained/raft/1ms", "from 10ms to 10s"},
		{"partial-connectivity", "chained/raft/500ms/1s", `length: invalid value "1s"; want a duration from 5s`},
		{"partial-connectivity", "chained/raft", "not of the form"},
		{"partial-connectivity", "n=5,leader=6,cut=4-1/raft/500ms", `leader: invalid value "6"`},
		{"partial-connectivity", "n=5,leader=4,cut=4-9/raft/500ms", `cut: invalid link "4-9"`},
		{"partial-connectivity", "n=5,leader=4,cut=4/raft/500ms", `cut: invalid link "4"`},
	} {
		e, err := experiment.ByName(c.experiment)
		require.NoError(t, err)
		_, err = e.Case(c.name)
		if c.complaint == "" {
			assert.NoError(t, err)
		} else {
			assert.ErrorContains(t, err, c.complaint, c.name)
		}
	}
	_, err := experiment.ByName("raft-figure16")
	assert.ErrorContains(t, err, "raft-figure-16")
}

// TestJSON checks the object that scripts rely on.
func TestJSON(t *testing.T) {
	r := run(t, "raft-figure-16", experiment.Options{Cases: []string{"12-24", "20-60"}, Trials: 50})
	encoded, err := json.Marshal(r)
	require.NoError(t, err)
	var object map[string]any
	require.NoError(t, json.Unmarshal(encoded, &object))
	assert.ElementsMatch(t, []string{"experiment", "source", "trials", "seed", "rows"}, keys(object))
	assert.EqualValues(t, 50, object["trials"])
	assert.EqualValues(t, 1, object["seed"])
	rows := object["rows"].([]any)
	published := 0
	for _, row := range rows {
		fields := row.(map[string]any)
		assert.ElementsMatch(t, []string{"case", "metric", "measured", "published", "tolerance", "ok"}, keys(fields))
		if fields["case"] == "20-60" {
			assert.Nil(t, fields["published"])
			assert.Nil(t, fields["tolerance"])
			assert.Nil(t, fields["ok"])
		}
		if fields["published"] != nil {
			published++
		}
	}
	assert.Equal(t, 1, published)
}

func keys(object map[string]any) (names []string) {
	for name := range object {
		names = append(names, name)
	}
	return names
}

// Custom timeouts are not compared with results that were published for other timeouts. If a result is
// outside its tolerance, the output states whether it used too few trials.
func TestCustomTimeoutsHaveNoPublishedValues(t *testing.T) {
	testflags.OnlySlow(t)
	r := run(t, "raft-figure-16", experiment.Options{Cases: []string{"20-20", "150-150,n=3"}, Trials: 1})
	for _, row := range r.Rows {
		assert.Nil(t, row.Published, "%v", row)
	}
	var b strings.Builder
	require.NoError(t, r.WriteText(&b))
	assert.Contains(t, b.String(), "no published values to compare with")
	b.Reset()
	require.NoError(t, run(t, "split-votes", experiment.Options{Cases: []string{"n=3,s=2,l=0.2"}, Trials: 1}).WriteText(&b))
	assert.Contains(t, b.String(), "the tolerances assume 30000 trials, not 1")
}

// TestSave renders every experiment twice. The files must be identical, and no label may be truncated.
func TestSave(t *testing.T) {
	testflags.OnlySlow(t)
	dirs := []string{t.TempDir(), t.TempDir()}
	all := experiment.All()
	if !testflags.Slow() {
		all = all[:1]
	}
	// With so few trials, the results are outside their tolerances, but must still be plotted.
	var results []*experiment.Result
	for _, e := range all {
		var first []string
		for i, dir := range dirs {
			o := experiment.Options{Trials: max(1, min(e.Trials/100, 20)), Seed: 1}
			if e.Name == "partial-connectivity" {
				o.Cases, o.Trials = partial("5s"), 1
			}
			r, err := experiment.Run(context.Background(), e, o)
			require.NoError(t, err)
			paths, err := r.Save(dir)
			require.NoError(t, err)
			if i == 0 {
				first = paths
				results = append(results, r)
				continue
			}
			for j := range paths {
				a, err := os.ReadFile(first[j])
				require.NoError(t, err)
				b, err := os.ReadFile(paths[j])
				require.NoError(t, err)
				assert.True(t, string(a) == string(b), paths[j])
				assert.False(t, strings.HasSuffix(paths[j], ".svg") && strings.Contains(string(a), "…"), "%s: a label is truncated", paths[j])
			}
		}
	}
	path := filepath.Join(dirs[0], "experiments.html")
	require.NoError(t, experiment.WritePage(path, results))
	page, err := os.ReadFile(path)
	require.NoError(t, err)
	for _, e := range all {
		assert.Contains(t, string(page), `id="`+e.Name+`"`)
	}
	assert.NotRegexp(t, `src="[^d]`, string(page), "the page must embed its figures")
}

// The axes of a custom case's figures must cover its measurements.
func TestCustomCaseFiguresCoverMeasurements(t *testing.T) {
	testflags.OnlySlow(t)
	for _, c := range []struct {
		name  string
		cases []string
		want  []string
	}{
		{"raft-figure-16", []string{"2000-4000", "5-10,latency=0.5-1"}, []string{">2000-4000 ms<", ">5-10,latency=0.5-1 ms<"}},
		{"raft-refloated", []string{"2000-2100,candidate=10-40"}, []string{">2000-2100 ms<", ">2000-2100 ms, candidate timeout 10-40 ms<"}},
		{"raft-wan-election", []string{"same/1,n=3", "differing/0,timeout=3000-6000"}, []string{">1 isolated, n=3<", ">0 isolated, timeout=3000-6000<"}},
	} {
		dir := t.TempDir()
		paths, err := run(t, c.name, experiment.Options{Cases: c.cases, Trials: 5}).Save(dir)
		require.NoError(t, err)
		all := ""
		for _, path := range paths {
			if strings.HasSuffix(path, ".svg") {
				content, err := os.ReadFile(path)
				require.NoError(t, err)
				all += string(content)
			}
		}
		for _, want := range c.want {
			assert.Contains(t, all, want)
		}
		assert.NotContains(t, all, "outside the axis range")
	}
}

func TestInterrupted(t *testing.T) {
	ctx, cancel := context.WithCancel(context.Background())
	cancel()
	e, err := experiment.ByName("split-votes")
	require.NoError(t, err)
	_, err = experiment.Run(ctx, e, experiment.Options{})
	assert.ErrorIs(t, err, context.Canceled)
}

func ExampleRun() {
	e, _ := experiment.ByName("constant-delay")
	r, _ := experiment.Run(context.Background(), e, experiment.Options{Cases: []string{"steady/raft/n=5", "phase-1/paxos/n=5"}})
	for _, row := range r.Rows {
		fmt.Println(row.Case, row.Metric, row.Measured, row.Verdict())
	}
	// Output:
	// steady/raft/n=5 client round trip (d) 4 ok
	// phase-1/paxos/n=5 client round trip (d) 6 ok
}
