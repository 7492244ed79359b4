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

	"quorumlab/internal/study/served"
	"quorumlab/internal/testing/testflags"
	"quorumlab/lab"
)

// sensitiveCases are in each sample, because unequal options show most clearly in them.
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
	threeServers + "crash,start=1s,end=1200ms,target=followers", // or before, with a gap in their logs
}

// generatedCases returns each setting over its range, and random pairs, with and without faults.
func generatedCases(t *testing.T) (lines []string) {
	const pairs = 25
	r := rand.New(rand.NewPCG(2, 2))
	tested := map[string]bool{"terms": true, "early-requests": true, "write-quorum": true} // these are unequal on purpose
	tested[served.DuringSetting] = true                                                    // it does not affect the runs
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
	for _, setting := range scenario(t, "insync-simple").Settable() { // it has no second protocol
		tested[setting.Name] = true
	}
	require.Len(t, tested, len(lab.AllSettings()), "a setting suits none of the scenarios")
	lines = append(lines, faultCases(t)...)
	return slices.DeleteFunc(lines, func(line string) bool {
		_, err := shortened(line)
		return err != nil // the two settings conflict
	})
}

// Raft and Paxos are never different, unless the control experiments of the known causes remove the
// difference.
func TestEachDifferenceHasACause(t *testing.T) {
	testflags.OnlySlow(t)
	lines := slices.Concat(sensitiveCases, sampleOf(6, generatedCases(t)))
	// A study is wrong in one case of twenty. With this many independent ones, so is the whole test.
	repeats := 1 + int(math.Ceil(math.Log(float64(len(lines)))/math.Log(20)))
	for _, line := range lines {
		t.Run(line, func(t *testing.T) {
			s := Study{Scenario: mustShorten(t, line), Protocols: withoutFormats(), Seeds: 8}
			if strings.HasPrefix(line, threeServers) { // these runs are cheap, and one outage per run is a noisy sample
				s.Seeds = 40
			}
			// Each study of the lag says that it depends on our code.
			measures := slices.DeleteFunc(measuresFor(s.Scenario), func(m Measure) bool { return m.name == FollowerLag.name })
			left, numbers := differences(t, s, measures, repeats)
			if len(left) > 0 {
				t.Log(numbers)
				assert.Subset(t, unexplainedIn(line), withoutKnownCause(t, s.Scenario, left), "no known cause explains this")
			}
		})
	}
}

// differences returns the measures that are different in each of several studies with other seeds.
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

// unexplained lists the differences that no control is shown to remove, by the end of their cases.
// docs/reference/terms.md refers readers to this list.
var unexplained = map[string][]string{
	"leader-crash latency=200ms":      {"availability"}, // one candidate at a time removes it, but moves Paxos too
	"leader-crash sync=200ms":         {"bytes"},        // promises carry commands, and formats work the other way
	"queue-failover publish-rate=500": {"messages"},     // only an acceptor gets new commands during a snapshot
	"members=S1+S2+S3":                {"messages"},     // of removed servers
	"members=S2+S3+S4+S5":             {"messages"},     // likewise

	// Raft resends every entry after a rejected one. This and the message formats act together.
	"leader-crash rate=2000 reorder-buffer=off": {"bytes"},

	// An acceptor reports each gap separately.
	"loss=0.5": {"messages"},

	"end=1200ms,target=followers,by=-1s": {"p99", "failed-elections"}, // split votes and up-to-date logs act together

	// This differs by about one percentage point, and no control removes that.
	"side=S1;pause,start=1200ms,end=1900ms,target=S2": {"availability"},

	// The leader steps down with uncommitted commands, which promises then carry.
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

// withoutKnownCause returns the measures that no experiment on the protocols' rules explains. An undecided
// experiment explains nothing, so it gets more seeds.
func withoutKnownCause(t *testing.T, s lab.Scenario, measures []Measure) (left []string) {
	const mostSeeds = 128
	for seeds := 8; len(measures) > 0; seeds *= 4 {
		table := measuredWith(t, Study{Scenario: s, Seeds: seeds, Why: true}, measures)
		in := table.newInvestigation(parallelRunner(t.Context(), 0, nil))
		measures = nil
		for _, f := range table.findings() {
			in.findKnownCause(f)
			switch row := f.subject.row; {
			case f.explained != nil, row.Differences[0].Verdict == Alike:
			case seeds < mostSeeds && (f.needsSeeds || !row.differs()):
				measures = append(measures, row.Measure)
			case row.Measure.name == Bytes.name && bytesAgreeUnderAControl(t, s, seeds):
			default:
				t.Log(table.titledTable(row.Measure), table.tablesOfExperiments(row.Measure))
				left = append(left, row.Measure.name)
			}
		}
	}
	return left
}

// bytesAgreeUnderAControl reports whether removing a known cause, in addition to the message formats,
// makes the traffic equivalent. The difference under test was measured without the formats too.
func bytesAgreeUnderAControl(t *testing.T, s lab.Scenario, seeds int) bool {
	return slices.ContainsFunc(commonCauses, func(c knownCause) bool {
		rules := formats.rules | c.rules
		both := []lab.Protocol{rules.Apply(lab.Raft), rules.Apply(lab.Paxos)}
		return measuredWith(t, Study{Scenario: s, Protocols: both, Seeds: seeds}, []Measure{Bytes}).Verdict(Bytes) == Alike
	})
}

// withoutFormats returns Raft and Paxos without the one cause that is in every run: the formats of their messages.
func withoutFormats() []lab.Protocol {
	return []lab.Protocol{formats.rules.Apply(lab.Raft), formats.rules.Apply(lab.Paxos)}
}

func TestBytesDifferByOurFormats(t *testing.T) {
	s := Study{Scenario: mustShorten(t, "steady clients=1"), Measure: []Measure{Bytes}, Seeds: 3}
	table := measured(t, s)
	assert.Equal(t, Different, table.Verdict(Bytes))
	assert.Contains(t, table.Caption(), "Quorumlab's message formats")
	s.Protocols = withoutFormats()
	assert.Equal(t, Alike, measured(t, s).Verdict(Bytes))
}

// Holes can only help Paxos. If it is slower with loss, it notices lost messages later than Raft.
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
