package study

import (
	"fmt"
	"math"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"quorumlab/internal/measure/served"
	"quorumlab/internal/testing/testflags"
	"quorumlab/lab"
)

// sensitiveCases are included in every sample, because they reveal mismatched options most clearly.
var sensitiveCases = []string{
	"steady additions=off clients=32 think=0s duration=600ms",
	"steady batching=off pipelining=off latency=12ms clients=8",
	"steady batching=off sync=10ms clients=8",
	"steady latency=200ms clients=2",
	"steady latency=200ms clients=2 backoff=off",
	"steady loss=0.2",
	"leader-crash additions=off latency=12ms",
	"steady leader=VA regions=cloud rate=50 duration=3s faults=transfer,at=1500ms,target=S5",
	threeServers + "crash,start=1s,end=1800ms,target=followers", // the followers return after the leader has stepped down
	threeServers + "crash,start=1s,end=1200ms,target=followers", // the followers return before it steps down, with gaps in their logs
}

// generatedCases returns cases for each setting over its range and for random pairs of settings, with
// and without faults.
func generatedCases(t *testing.T) (lines []string) {
	const pairs = 25
	r := rand.New(rand.NewPCG(2, 2))
	tested := map[string]bool{"terms": true, "early-requests": true, "write-quorum": true} // these settings differ between the protocols by design
	tested[served.DuringSetting] = true                                                    // this setting does not affect the runs
	for _, names := range [][]string{{"steady", "leader-crash"}, {"queue-steady", "queue-failover"}, {"log-simple", "log-groups"}} {
		var singles []string
		for _, setting := range scenario(t, names[0]).Settable() {
			if !tested[setting.Name] {
				singles = append(singles, wideRange(setting)...)
			}
			tested[setting.Name] = true
		}
		for _, name := range names {
			for _, single := range singles {
				lines = append(lines, name+" "+strings.Replace(single, "overflow=", "queue-limit=2 overflow=", 1))
			}
			for range min(pairs, len(singles)/3) {
				lines = append(lines, name+" "+singles[r.IntN(len(singles))]+" "+singles[r.IntN(len(singles))])
			}
		}
	}
	for _, setting := range scenario(t, "insync-simple").Settable() { // this scenario has no second protocol to compare with
		tested[setting.Name] = true
	}
	require.Len(t, tested, len(lab.AllSettings()), "every setting must apply to at least one of the scenarios")
	lines = append(lines, faultCases(t)...)
	return slices.DeleteFunc(lines, func(line string) bool {
		_, err := shortened(line)
		return err != nil // the two settings conflict
	})
}

// Whenever a metric differs between Raft and Paxos, the control experiment for a known cause must remove
// the difference, unless the case is listed in unexplained.
func TestEachProtocolDifferenceHasKnownCause(t *testing.T) {
	testflags.OnlySlow(t)
	lines := slices.Concat(sensitiveCases, sampleOf(6, generatedCases(t)))
	// A single study reports a false difference 5% of the time. Requiring the difference in this many
	// independent studies keeps the false positive rate of the whole test at about that level.
	repeats := 1 + int(math.Ceil(math.Log(float64(len(lines)))/math.Log(20)))
	for _, line := range lines {
		t.Run(line, func(t *testing.T) {
			s := Study{Scenario: mustShorten(t, line), Protocols: withoutFormats(), Seeds: 8}
			if strings.HasPrefix(line, threeServers) { // these runs are cheap, and one outage per run is a noisy sample
				s.Seeds = 40
			}
			// Skip follower lag and catch-up time, because their studies already note that they are implementation-specific.
			measures := slices.DeleteFunc(measuresFor(s.Scenario), func(m Measure) bool { return m.name == FollowerLag.name || m.name == CatchUp.name })
			left, numbers := differences(t, s, measures, repeats)
			if len(left) > 0 {
				t.Log(numbers)
				assert.Subset(t, unexplainedIn(line), withoutKnownCause(t, s.Scenario, left), "no known cause explains this difference")
			}
		})
	}
}

// differences returns the metrics on which the protocols differ in every one of repeats studies, each
// of which uses different seeds.
func differences(t *testing.T, s Study, measures []Measure, repeats int) (_ []Measure, numbers []string) {
	for i := 0; i < repeats && len(measures) > 0; i++ {
		s.FirstSeed = uint64(1 + i*s.Seeds)
		rows := measuredWith(t, s, measures).Rows
		measures, numbers = nil, nil
		for _, row := range rows {
			if row.Differences[0].Verdict == Different {
				measures = append(measures, row.Measure)
				numbers = append(numbers, fmt.Sprintf("%v: %.4g and %.4g", row.Measure, row.Estimates[0].Value, row.Estimates[1].Value))
			}
		}
	}
	return measures, numbers
}

// unexplained lists the differences that no control experiment has been shown to remove, keyed by the
// suffix of the case. docs/reference/terms.md refers readers to this list.
var unexplained = map[string][]string{
	"leader-crash latency=200ms":      {"availability"}, // the single-candidate control removes the difference, but also changes Paxos
	"leader-crash sync=200ms":         {"bytes"},        // Paxos promises carry commands, but the different message formats offset those bytes
	"queue-failover publish-rate=500": {"messages"},     // only a Paxos acceptor receives new commands during a snapshot transfer
	"members=S1+S2+S3":                {"messages"},     // the protocols exchange different numbers of messages with the removed servers
	"members=S2+S3+S4+S5":             {"messages"},     // the protocols exchange different numbers of messages with the removed servers

	// Raft resends every entry after a rejected one, and the message formats also affect the byte count.
	"leader-crash rate=2000 reorder-buffer=off": {"bytes"},

	// A Paxos acceptor reports each gap in its log in a separate message.
	"loss=0.5": {"messages"},

	"end=1200ms,target=followers,by=-1s": {"p99", "failed-elections"}, // split votes and the election restriction act together

	// Availability differs by about one percentage point, and no control experiment removes the difference.
	"side=S1;pause,start=1200ms,end=1900ms,target=S2": {"availability"},

	// The leader steps down with uncommitted commands, which Paxos then resends in its promises.
	"end=1800ms,side=followers,direction=outward":                              {"bytes"},
	"perSync=400ms;clock-drift,start=1100ms,end=1500ms,target=S1,rate=5":       {"bytes"},
	"pause,start=1s,end=1800ms,target=followers":                               {"bytes"},
	"perSync=400ms;partition,start=1550ms,end=1900ms,side=S1,direction=inward": {"bytes"},
	"perSync=400ms;full-disk,start=1550ms,end=1900ms,target=S1":                {"bytes"},
}

func unexplainedIn(line string) (measures []string) {
	for end, names := range unexplained {
		if strings.HasSuffix(line, end) {
			measures = append(measures, names...)
		}
	}
	return measures
}

// withoutKnownCause returns the metrics whose difference no control experiment on the protocol rules
// explains. An inconclusive experiment explains nothing, so it is repeated with more seeds.
func withoutKnownCause(t *testing.T, s lab.Scenario, measures []Measure) (left []string) {
	const maxSeeds = 128
	for seeds := 8; len(measures) > 0; seeds *= 4 {
		table := measuredWith(t, Study{Scenario: s, Seeds: seeds, Why: true}, measures)
		in := table.newInvestigation(parallelRunner(t.Context(), 0, nil))
		measures = nil
		for _, f := range table.findings() {
			in.findKnownCause(f)
			switch row := f.subject.row; {
			case f.explained != nil, row.Differences[0].Verdict == Alike:
			case seeds < maxSeeds && (f.needsSeeds || !row.differs()):
				measures = append(measures, row.Measure)
			case row.Measure.name == Bytes.name && bytesAgreeUnderControl(t, s, maxSeeds):
			default:
				t.Log(table.titledTable(row.Measure), table.tablesOfExperiments(row.Measure))
				left = append(left, row.Measure.name)
			}
		}
	}
	return left
}

// bytesAgreeUnderControl reports whether the protocols send equivalent numbers of bytes once some known
// cause is removed. Both protocols use the same message formats, as they did when the difference was measured.
func bytesAgreeUnderControl(t *testing.T, s lab.Scenario, seeds int) bool {
	return slices.ContainsFunc(commonCauses, func(c knownCause) bool {
		rules := formats.rules | c.rules
		both := []lab.Protocol{rules.Apply(lab.Raft), rules.Apply(lab.Paxos)}
		return measuredWith(t, Study{Scenario: s, Protocols: both, Seeds: seeds}, []Measure{Bytes}).Verdict(Bytes) == Alike
	})
}

// withoutFormats returns Raft and Paxos with identical message formats, which removes the only cause of
// a difference that is present in every run.
func withoutFormats() []lab.Protocol {
	return []lab.Protocol{formats.rules.Apply(lab.Raft), formats.rules.Apply(lab.Paxos)}
}

func TestByteCountsDifferBecauseOfMessageFormats(t *testing.T) {
	s := Study{Scenario: mustShorten(t, "steady clients=1"), Measure: []Measure{Bytes}, Seeds: 3}
	table := measured(t, s)
	assert.Equal(t, Different, table.Verdict(Bytes))
	assert.Contains(t, table.Caption(), "Quorumlab's message formats")
	s.Protocols = withoutFormats()
	assert.Equal(t, Alike, measured(t, s).Verdict(Bytes))
}

// Allowing holes in the log can only help Paxos. If Paxos is slower under message loss, it must be
// detecting lost messages later than Raft does.
func TestLossSlowsPaxosNoMoreThanRaft(t *testing.T) {
	table := measured(t, Study{Scenario: mustShorten(t, "steady loss=0.2 rate=200"), Measure: []Measure{p50}, Seeds: 4})
	assert.Less(t, table.At(lab.Paxos, p50).Value, table.At(lab.Raft, p50).Value)
}

// The reorder buffer must not delay the recovery from a lost message.
func TestReorderBufferUnderLoss(t *testing.T) {
	s := Study{Scenario: mustShorten(t, "steady loss=0.2 rate=100"), Vary: Vary("reorder-buffer", "off", "on"), Protocols: onlyRaft, Measure: []Measure{p50}, Seeds: 5}
	table := measured(t, s)
	assert.Less(t, table.At(lab.Raft, p50, "on").Value, 1.3*table.At(lab.Raft, p50, "off").Value)
}
