package study

import (
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"quorumlab/lab"
	"quorumlab/sim"
)

func slideStudy(t *testing.T, settings ...string) Study {
	s, err := lab.Scenario{Duration: 2 * time.Second, Clients: []lab.Load{{Rate: 50}}}.With(append([]string{"sync=1ms"}, settings...)...)
	require.NoError(t, err)
	return Study{Scenario: s, Measure: []Measure{Percentile(50)}, Seeds: 8}
}

// A write takes four messages and a sync.
func TestHeadlines(t *testing.T) {
	s := slideStudy(t, "latency=1ms")
	assert.Regexp(t, `^Raft and Paxos are equivalent in the median latency: 5(\.\d+)? ms and 5(\.\d+)? ms$`, measured(t, s).Slide().Finding)

	s = slideStudy(t)
	s.Vary = Vary("latency", "10ms", "1ms", "5ms")
	s.Why = true
	slide := measured(t, s).Slide()
	assert.Regexp(t, `^Raft's median latency rises from 5(\.\d)? to 41 ms as the network latency grows from 1 to 10 ms$`, slide.Finding)
	assert.Equal(t, "Raft and Paxos are equivalent at every point.", slide.Verdict)
	assert.Equal(t, "3 servers, no faults, 50 requests per second, disk syncs of 1 ms. 8 seeds, 95 % CIs.", slide.Setup)
	assert.Equal(t, []float64{1, 5, 10}, slide.Panels[0].X.Ticks, "a number keeps its curve")
	assert.Equal(t, []string{"a network latency of 1 ms", "a network latency of 10 ms"}, slide.Cause.X.Names)
	named := slide.Panels[0].Curves[0].Labelled
	require.Len(t, named, 2)
	assert.Equal(t, []any{10.0, "41", 1.0}, []any{named[0].X, named[0].Text, named[1].X})
}

// One server answers after two messages, and Raft after four and a sync.
func TestHeadlineNamesTheSlowerProtocol(t *testing.T) {
	for _, protocols := range [][]lab.Protocol{{lab.Raft, lab.Alone}, {lab.Alone, lab.Raft}} {
		s := slideStudy(t, "latency=10ms")
		s.Protocols = protocols
		slide := measured(t, s).Slide()
		assert.Equal(t, "The median latency is higher with Raft (41 ms) than with One server (20 ms)", slide.Finding)
		assert.Contains(t, slide.Warnings, "“One server” has no replicas, and writes nothing to disk.")
	}
}

func TestHeadlineSaysWhichIsWorse(t *testing.T) {
	s, err := lab.Scenario{Duration: 2 * time.Second}.With("latency=10ms", "sync=1ms", "clients=1", "think=0s")
	require.NoError(t, err)
	study := Study{Scenario: s, Protocols: []lab.Protocol{lab.Alone, lab.Raft}, Measure: []Measure{Throughput}, Seeds: 8}
	assert.Regexp(t, `^The throughput is lower with Raft \(2\d operations/s\) than with One server`, measured(t, study).Slide().Finding)

	study.Measure = []Measure{Percentile(50)}
	study.Distribution = true
	table := measured(t, study)
	assert.Regexp(t, `percentile of the latency is 41 ms with Raft, and 20 ms with One server$`, table.SlideOf(table.Views()[0]).Finding)
}

func TestHeadlineDoesNotCallUndecidedAlike(t *testing.T) {
	table := measured(t, slideStudy(t, "latency=1ms"))
	table.Rows[0].Differences[0].Verdict = Undecided
	assert.Regexp(t, `^The comparison of Raft and Paxos is inconclusive for the median latency`, table.Slide().Finding)
}

// The leader handles three messages for each command, so 1 ms for each allows 333 a second.
func TestHeadlineFindsThePlateau(t *testing.T) {
	s, err := lab.Scenario{Duration: time.Second}.With("cpu=1ms", "think=0s", "batching=off")
	require.NoError(t, err)
	study := Study{Scenario: s, Protocols: []lab.Protocol{lab.Raft}, Vary: Vary("clients", 1, 8, 16, 32), Measure: []Measure{Throughput}, Seeds: 4}
	const want = `^The throughput rises from 1\d\d to 3[23]\d operations/s as the number of clients grows from 1 to 8, and then levels off$`
	assert.Regexp(t, want, measured(t, study).Slide().Finding)
}

func TestHeadlineOfAValley(t *testing.T) {
	s := slideStudy(t)
	s.Protocols = []lab.Protocol{lab.Alone}
	s.Vary = VaryFunc("x", func(s *lab.Scenario, x int) {
		s.World.Network.Latency = sim.Constant([]time.Duration{10 * ms, ms, 5 * ms}[x])
	}, 0, 1, 2)
	const want = "The median latency falls from 20 to 2 ms as the value of “x” grows from 0 to 1, and then rises again"
	assert.Equal(t, want, measured(t, s).Slide().Finding)
}

func TestSlideHasEachVerdict(t *testing.T) {
	for _, vary := range []Variable{Vary("latency", "10ms", "1ms", "5ms"), Vary("reads", "log", "quorum", "lease")} {
		s := slideStudy(t)
		s.Vary = vary
		s.Seeds = 3
		table := measured(t, s)
		set := func(verdicts ...Verdict) Slide {
			for i, v := range verdicts {
				table.Rows[i].Differences[0].Verdict = v
			}
			return table.Slide()
		}
		slide := set(Undecided, Undecided, Undecided)
		assert.Equal(t, "With 3 seeds, the comparison of Raft and Paxos is inconclusive at every point.", slide.Verdict)
		assert.Empty(t, slide.Panels[0].Curves[1].Points[0].Verdict, "the sentence is enough")

		slide = set(Different, Undecided, Undecided)
		assert.Equal(t, "Raft and Paxos: different (≠) at 1 of 3 points and inconclusive (?) at 2.", slide.Verdict)
		for _, p := range slide.Panels[0].Curves[1].Points {
			isFirstValue := strings.HasSuffix(p.Name, "="+vary.values[0].text)
			assert.Equal(t, map[bool]Verdict{true: Different, false: Undecided}[isFirstValue], p.Verdict, p.Name)
		}
		want := "For the median latency, Raft and Paxos are different with " + vary.phrase(vary.values[0]) + " (otherwise inconclusive)."
		assert.Equal(t, want, table.viewVerdictLine(timelineView))
	}
}

func TestSetupOfASlide(t *testing.T) {
	s := slideStudy(t)
	s.Seeds = 3
	s.Protocols = []lab.Protocol{lab.Raft}
	s.Vary = Vary("loss", "0", "0.01")
	assert.NotContains(t, measured(t, s).Slide().Setup, "no faults")

	const slowDisk = "slow-disk,start=500ms,perSync=30ms,target=S3"
	s.Vary = Vary("faults", "none", slowDisk, slowDisk+";crash,start=500ms,target=S2")
	s.Measure = []Measure{Availability}
	slide := measured(t, s).Slide()
	assert.Contains(t, slide.Setup, "per second, faults begin at 500 ms, slow disk (30 ms per sync), disk syncs of 1 ms, runs of 2 s.")
	assert.Equal(t, "availability: time outside outages of 100 ms or more (%)", slide.Panels[0].Y.Label)
}

func TestSetupKeepsWhatTheUserHasSet(t *testing.T) {
	settings := []string{"batching=off", "latency=2ms", "heartbeat=20ms", "leader=S1", "election-timeout=200ms", "cpu=10us"}
	words := []string{"batching off", "latency of 2 ms", "every 20 ms", "S1 as the first leader", "timeout of 200 ms", "10 µs of CPU"}
	for n := 1; n <= len(settings); n++ {
		s := slideStudy(t, settings[:n]...)
		s.Protocols = []lab.Protocol{lab.Raft}
		s.Seeds = 3
		setup := measured(t, s).Slide().Setup
		for _, want := range words[:n] {
			assert.Contains(t, setup, want)
		}
		if n == 3 { // only without the defaults
			assert.LessOrEqual(t, len(setup), 145, setup)
		}
	}
}

func TestSetupOfAQueue(t *testing.T) {
	s := Study{Scenario: scenario(t, "queue-simple", "duration=2s"), Measure: []Measure{Percentile(50)}, Seeds: 3}
	assert.Regexp(t, `^Queue on each protocol, .*1 consumer, \d+ ms of work per message`, measured(t, s).Slide().Setup)
}

func TestRoundingOfASlideSaysNothingFalse(t *testing.T) {
	s := slideStudy(t, "latency=1ms")
	s.Seeds = 3
	table := measured(t, s)
	set := func(protocol int, value float64, atLeast bool) {
		for _, estimates := range [][]Estimate{table.Rows[0].Estimates, table.Rows[0].measured} {
			e := &estimates[protocol]
			e.Value, e.Low, e.High, e.AtLeast = value, value-1, value+1, atLeast
		}
	}
	set(0, 24.51, false)
	set(1, 24.49, false)
	assert.Contains(t, table.Slide().Finding, ": 24.5 ms and 24.5 ms")

	set(1, 61.68, true)
	assert.Contains(t, table.Slide().Finding, "at least 61 ms")
	assert.Equal(t, "≥ 61.6", table.Rows[0].Estimates[1].String())
	assert.Contains(t, table.Slide().Warnings, "“At least” (≥) is a lower bound, because some operations received no response.")
}

func TestTimelineOfSlowDisks(t *testing.T) {
	s := slideStudy(t)
	s.Protocols = []lab.Protocol{lab.Raft}
	const fault = "slow-disk,start=1s,end=1400ms,target=all,perSync="
	s.Vary = Vary("faults", fault+"10ms", fault+"30ms")
	s.Timeline = true
	table := measured(t, s)
	assert.Contains(t, strings.Join(table.Answer(), " "), "the p50 latency over the whole run.")
	slide := table.SlideOf(table.Views()[0])
	assert.Regexp(t, `^With all disks slow \(30 ms per sync\) for 400 ms, [^()]*; with 10 ms per sync, the peak is [\d.]+ ms$`, slide.Finding)
	for _, panel := range slide.Panels {
		assert.Equal(t, "extra time per sync", panel.Key)
		for p := range pointsOf([]Panel{panel}) {
			assert.False(t, float64(p.High) > panel.Y.Max, "the band is cut off at %v s", p.X)
		}
	}
}

func TestTimelineShowsTheTimeOfItsTitle(t *testing.T) {
	s := slideStudy(t, "faults=crash,start=500ms,end=1s,target=majority")
	s.Protocols = []lab.Protocol{lab.Raft}
	s.Measure = []Measure{Throughput}
	s.Timeline = true
	table := measured(t, s)
	slide := table.SlideOf(table.Views()[0])
	points := slide.Panels[0].Curves[0].Points
	back := slices.IndexFunc(points, func(p Point) bool { return p.X > 0.2 && p.Y >= 0.9*table.timelineRecords()[0].Before })
	require.Positive(t, back)
	assert.Regexp(t, `^With a majority down for 500 ms, the throughput falls from \d+ to 0 operations/s, and is back after `, slide.Finding)
	assert.True(t, strings.HasSuffix(slide.Finding, "back after "+durationText(1000*points[back].X)), "%s, but the line rises at %v s", slide.Finding, points[back].X)
}

func TestDistributionOverRunsIsCumulative(t *testing.T) {
	s := slideStudy(t, "faults=crash,start=1s,target=leader")
	s.Protocols = []lab.Protocol{lab.Raft}
	s.Vary = Vary("election-timeout", "50ms", "200ms")
	s.Measure = []Measure{LongestGap}
	s.Distribution = true
	table := measured(t, s)
	slide := table.SlideOf(table.Views()[0])
	panel := slide.Panels[0]
	assert.Equal(t, "longest response gap (ms)", panel.X.Label)
	var tails []any
	for i, timeout := range []string{"50ms", "200ms"} {
		points := panel.Curves[i].Points
		first, last := points[0], points[len(points)-1]
		assert.Equal(t, []float64{table.Percentile(lab.Raft, LongestGap, 0, timeout).Value, 0}, []float64{first.X, float64(first.Y)})
		assert.Equal(t, []float64{table.Percentile(lab.Raft, LongestGap, 100, timeout).Value, 100}, []float64{last.X, float64(last.Y)})
		tails = append(tails, table.Percentile(lab.Raft, LongestGap, 90, timeout).Value)
		assert.Equal(t, tails[i], panel.Curves[i].Labelled[0].X)
	}
	const format = "is %.0f ms with an election timeout of 50 ms, and %.0f ms with an election timeout of 200 ms"
	assert.Contains(t, slide.Finding, fmt.Sprintf(format, tails...))
}

func TestCumulativeCurveEndsAtALowerBound(t *testing.T) {
	runs := distributionOfRuns([]reading{{value: 10}, {value: 20, atLeast: true}, {value: 30}, {value: 5}}, make([]uint64, 4))
	points := Cumulative(Panel{Curves: []Curve{{Points: runs.points()}}}).Curves[0].Points
	last := points[len(points)-1]
	assert.Equal(t, []float64{20, 50}, []float64{last.X, float64(last.Y)})
}

func TestSlidesOfViews(t *testing.T) {
	s := slideStudy(t, "faults=crash,start=1s,target=leader")
	s.Vary = Vary("servers", 3, 5)
	s.Distribution = true
	s.Timeline = true
	table := measured(t, s)
	views := table.Views()

	distributions := table.SlideOf(views[0]).Panels
	require.Len(t, distributions, 2)
	assert.Equal(t, "Paxos", distributions[1].Heading)
	assert.Equal(t, "5", distributions[1].Curves[1].Name)
	assert.Equal(t, "servers", distributions[1].Key)

	for _, panel := range table.SlideOf(views[1]).Panels {
		points := panel.Curves[0].Points
		require.NotEmpty(t, points)
		for i := 1; i < len(points); i++ {
			isLevel := points[i].Y.text() == points[i-1].Y.text()
			assert.True(t, isLevel || points[i].X == points[i-1].X, "a line slopes at %v s", points[i].X)
			assert.False(t, points[i-1].X < 0 && points[i].X > 0, "a bin reaches across the start of the fault")
		}
	}
}

func TestPhrases(t *testing.T) {
	for name := range phrases {
		_, known := settingNamed(name)
		assert.True(t, known, name)
	}
	for name := range nouns {
		_, known := settingNamed(name)
		assert.True(t, known, name)
	}
	for want, v := range map[string]Variable{
		"1 client":                    Vary("clients", 1),
		"5 % message loss":            Vary("loss", "5%"),
		"disk syncs of 100 µs":        Vary("sync", "100us"),
		"disk syncs of exactly 2 ms":  Vary("sync", "2ms", "exponential(2ms)"),
		"batching off":                Vary("batching", "off"),
		"no fault":                    Vary("faults", "none", "crash,start=1s,target=leader"),
		"disk syncs of 5 ms to 15 ms": Vary("sync", "uniform(5ms,15ms)"),
		"disk syncs of about 2 ms (log-normal, σ 0.5)":                              Vary("sync", "lognormal(2ms,0.5)"),
		"disk syncs of 1 ms, or 9 ms on average (exponential) with probability 0.1": Vary("sync", "mixture(1ms,0.1,exponential(9ms))"),
		"servers in CA, OR and VA, clients in JP":                                   Vary("regions", "CA+OR+VA/JP"),
		"the leader down":           Vary("faults", "crash,start=1s,target=leader", "crash,start=1s,target=follower"),
		"handler “acknowledge now”": VaryFunc("handler", func(*lab.Scenario, string) {}, "acknowledge now"),
	} {
		assert.Equal(t, want, v.phrase(v.values[0]))
	}
}
