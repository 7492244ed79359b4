package lab

import (
	"fmt"
	"math/rand/v2"
	"os"
	"reflect"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"quorumlab/internal/testing/testflags"
	"quorumlab/lab/internal/options"
	"quorumlab/lab/internal/schedules"
	"quorumlab/node"
	"quorumlab/paxos"
	"quorumlab/raft"
	"quorumlab/sim"
)

// termsRow is a row of the table in docs/reference/terms.md, with the fields that it names.
type termsRow struct {
	kind        string
	raft, paxos []string
	values      []string // of an option that only one protocol has
}

func termsTable(t *testing.T) (rows []termsRow) {
	page, err := os.ReadFile("../docs/reference/terms.md")
	require.NoError(t, err)
	field := regexp.MustCompile(`\w+`)
	for _, cells := range regexp.MustCompile(`(?m)^\| (same|protocol|our code) \|(.*?)\|(.*?)\|( on\b)?`).FindAllStringSubmatch(string(page), -1) {
		values := []string{"0", "0s"}
		if cells[4] != "" {
			values = []string{"true"}
		}
		rows = append(rows, termsRow{cells[1], field.FindAllString(cells[2], -1), field.FindAllString(cells[3], -1), values})
	}
	return rows
}

func TestEachOptionHasItsTerms(t *testing.T) {
	var ofRaft, ofPaxos []string
	for _, row := range termsTable(t) {
		ofRaft = append(ofRaft, row.raft...)
		ofPaxos = append(ofPaxos, row.paxos...)
	}
	for config, listed := range map[reflect.Type][]string{reflect.TypeFor[raft.Config](): ofRaft, reflect.TypeFor[paxos.Config](): ofPaxos} {
		for field := range config.Fields() {
			assert.Contains(t, listed, field.Name, "add a row for this field of %v to docs/reference/terms.md", config)
		}
	}
}

// With each setting, the fields that the table calls the same have equal values, or are not set.
func TestSameOptionsAreEqual(t *testing.T) {
	values := func(config any, fields []string) (all []string) {
		for _, name := range fields {
			value := reflect.ValueOf(config).FieldByName(name).Interface()
			if name == "MaxPatience" {
				value = map[any]any{1: false, 8: true}[value]
			}
			all = append(all, fmt.Sprint(value))
		}
		return all
	}
	rows := slices.DeleteFunc(termsTable(t), func(row termsRow) bool { return row.kind != "same" })
	for _, setting := range protocolSettings {
		for _, example := range setting.Examples {
			settings := namedWith(t, "steady", setting.Name+"="+example, equalTerms, "early-requests=off").Settings
			if settings.WriteQuorum != 0 { // Raft is then not compared, see TestWriteQuorumIsRefusedWithoutTheOption
				continue
			}
			for _, row := range rows {
				ofRaft := values(options.RaftConfig(schedules.Servers(5), settings), row.raft)
				ofPaxos := values(options.PaxosConfig(schedules.Servers(5), settings), row.paxos)
				if ofRaft == nil || ofPaxos == nil {
					assert.Subset(t, row.values, append(ofRaft, ofPaxos...), "%v", row)
				} else {
					assert.Equal(t, ofRaft, ofPaxos, "%v with %s=%s", row, setting.Name, example)
				}
			}
		}
	}
}

func TestPlainIsAdditionsOff(t *testing.T) {
	plain := Scenario{Settings: Settings{Plain: true}}.values().Settings
	set := namedWith(t, "steady", "additions=off").values().Settings
	assert.Equal(t, options.RaftConfig(nil, set), options.RaftConfig(nil, plain))
	assert.Equal(t, options.PaxosConfig(nil, set), options.PaxosConfig(nil, plain))
	assert.True(t, options.RaftConfig(nil, plain).NoReorderBuffer)
}

// A study adds its settings after the fixed ones, and a link has them all at once.
func TestSettingsCanComeOneByOne(t *testing.T) {
	testflags.OnlySlow(t)
	settings := []string{"additions=off", "backoff=on", "election-timeout=2s", "servers=9", "loss=0", "duration=30s", ownTerms}
	for _, name := range []string{"lossy", "rolling-restart", "deaf-leader"} {
		for _, first := range settings {
			for _, second := range settings {
				want := namedWith(t, name, first, second)
				got, err := namedWith(t, name, first).With(second)
				require.NoError(t, err)
				assert.Equal(t, linkedParts(want.values()), linkedParts(got.values()), "%s %s %s", name, first, second)
				assert.Equal(t, want.faultsOf(1), got.faultsOf(1), "%s %s %s", name, first, second)
			}
		}
	}
}

func TestOwnFaultsAreNotMoved(t *testing.T) {
	faults := sim.Schedule{sim.Crash{Span: sim.Between(time.Second, 2*time.Second), Target: sim.Leader}}
	s, err := namedWith(t, "leader-crash").WithFaults(faults).With("election-timeout=5s")
	require.NoError(t, err)
	assert.Equal(t, faults, s.faultsOf(1))
}

func TestReplayWithoutTermsHasOwnTerms(t *testing.T) {
	set := []string{"latency=75ms", "additions=off", "duration=3s"}
	own := Run(namedWith(t, "leader-crash", append(set, ownTerms)...).ForOldLink(), Paxos, 1)
	replay := own.Freeze()
	replay.set = set
	assert.Equal(t, own.Fingerprint, replay.Run(namedWith(t, "leader-crash"), Paxos).Fingerprint)
	assert.Equal(t, own.Fingerprint, replay.Run(namedWith(t, "leader-crash", set...), Paxos).Fingerprint)
}

func TestDefaultClientTimes(t *testing.T) {
	s := namedWith(t, "steady", equalTerms)
	assert.Equal(t, clientTimes{try: tryTimeout, pause: redirectPause, patience: patience, adapts: true}, s.values().times)
}

// If the same server times out first, and delays are constant, clients can't tell the protocols apart.
func TestSameElectionGivesSameAnswers(t *testing.T) {
	testflags.OnlySlow(t)
	for _, options := range []string{"additions=on", "pre-vote=off", "check-quorum=off"} {
		s := Scenario{Servers: 5, Duration: 300 * time.Millisecond, Clients: slices.Repeat([]Load{{Rate: 50}}, 20)}
		s.Faults = func(*rand.Rand, int) sim.Schedule {
			return sim.Schedule{sim.Expiry{Instant: sim.At(30 * time.Millisecond), Target: "S5"}}
		}
		s, err := s.With(strings.Fields("latency=20ms sync=0s " + options)...)
		require.NoError(t, err)
		var times [2][]time.Duration
		for i, p := range Protocols() {
			r := Run(s, p, 1)
			require.Equal(t, node.ID(5), r.Leaders[0].Leader, p.Name)
			for _, o := range r.Operations {
				times[i] = append(times[i], o.Ended)
			}
		}
		require.NotEmpty(t, times[0])
		assert.Equal(t, times[0], times[1], options)
	}
}
