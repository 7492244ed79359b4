package lab_test

import (
	"encoding/json"
	"fmt"
	"go/ast"
	"go/parser"
	"go/token"
	"go/types"
	"maps"
	"math/rand/v2"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"quorumlab/internal/testing/subprocess"
	"quorumlab/internal/testing/testflags"
	"quorumlab/lab"
	"quorumlab/mq"
	"quorumlab/rsm"
	"quorumlab/sim"
)

// lab.Test chooses its default clients and checkers according to the workload, so an expectation that
// works with a built-in workload may still pass wrongly with a custom machine. The table in this file
// therefore calls lab.Test as a user would, and sets neither Clients nor a Model.

// expectationRow contains a passing and a failing scenario for one kind of expectation.
type expectationRow struct {
	passing, failing lab.Scenario
	reason           string // regular expression for the failure report
}

// expectationTable returns a row for each function that creates an expectation, keyed by its name.
func expectationTable() map[string]expectationRow {
	const (
		crash   = 600 * time.Millisecond
		elected = 1200 * time.Millisecond // a new leader has been elected by this time
		restart = 1500 * time.Millisecond
		end     = 2 * time.Second
	)
	before, after := sim.Between(crash-200*time.Millisecond, crash), sim.Between(elected, restart)
	outage := sim.Between(crash, crash+100*time.Millisecond)
	across := sim.Between(crash-100*time.Millisecond, end)
	failover := func(x lab.Expectation) lab.Scenario {
		return lab.Scenario{
			Schedule:   sim.Schedule{sim.Crash{Span: sim.Between(crash, restart), Target: sim.Leader}},
			Duration:   end,
			SafetyOnly: true, // checking recovery would need a longer run
			Expect:     []lab.Expectation{x},
		}
	}
	// This span is so long that the outage delays under 1% of the requests of closed-loop clients.
	p99AtMost := func(limit time.Duration) lab.Scenario {
		const longEnd = 4 * time.Second
		s := failover(lab.LatencyAtMost(sim.Between(crash, longEnd), 99, limit))
		s.Duration = longEnd
		return s
	}
	leaderChanges := func(want int) lab.Expectation {
		return lab.Check("the number of leader changes", func(t *lab.CheckT, r *lab.Result) {
			if got := r.LeaderChanges(); got != want {
				t.Errorf("got %d, want %d", got, want)
			}
		})
	}

	orders := func(x lab.Expectation, handler func(*lab.Job)) lab.Scenario {
		queues := lab.Queues{"orders": {Lease: 300 * time.Millisecond}}
		s := queues.Scenario(lab.Producer{Queue: "orders", Rate: 4}, lab.Consumer{Queue: "orders"}.Handle(handler))
		s.Duration, s.Expect = time.Second, []lab.Expectation{x}
		return s
	}
	idempotent := func(job *lab.Job) {
		job.EffectOnce("charge", job.Text)
		job.Acknowledge()
	}
	mayRepeat := func(job *lab.Job) {
		job.Effect("charge")
		job.Acknowledge()
	}
	mayLose := func(job *lab.Job) {
		if job.Acknowledge() == nil {
			job.EffectOnce("charge", job.Text)
		}
	}

	return map[string]expectationRow{
		"AnswersWithin": {
			passing: failover(lab.AnswersWithin(across, time.Second)),
			failing: failover(lab.AnswersWithin(across, 50*time.Millisecond)),
			reason:  `Expected responses within 50 ms .* waited \d+ ms for a response`,
		},
		"LatencyAtMost": {
			passing: p99AtMost(time.Second),
			failing: p99AtMost(50 * time.Millisecond),
			reason:  `Expected a p99 latency of at most 50 ms .*, but the p99 latency of \d+ operations was`,
		},
		"ThroughputAtLeast": {
			passing: failover(lab.ThroughputAtLeast(after, 100)),
			failing: failover(lab.ThroughputAtLeast(outage, 100)),
			reason:  `Expected a throughput of at least 100 per second .*, but the throughput was`,
		},
		"NoAnswersFrom": {
			passing: failover(lab.NoAnswersFrom(after, sim.Leader)),
			failing: failover(lab.NoAnswersFrom(after, sim.Followers)),
			reason:  `Expected no responses from the followers .*, but S\d responded`,
		},
		"LeaderCount": {
			passing: failover(lab.LeaderCount(after, sim.Followers, 1)),
			failing: failover(lab.LeaderCount(outage, sim.Followers, 1)),
			reason:  `Expected 1 leader among the followers .*, but there was no leader`,
		},
		"LeaderStays": {
			passing: failover(lab.LeaderStays(before)),
			failing: failover(lab.LeaderStays(across)),
			reason:  `Expected the same leader .*, but S\d crashed`,
		},
		"CaughtUpBy": {
			passing: failover(lab.CaughtUpBy(end, sim.Leader)),
			failing: failover(lab.CaughtUpBy(restart+time.Millisecond, sim.Leader)),
			reason:  `Expected the leader to have caught up .*, but S\d had applied entries only up to`,
		},
		"Check": {
			passing: failover(leaderChanges(1)),
			failing: failover(leaderChanges(0)),
			reason:  `Expected "the number of leader changes", but the check failed: got 1, want 0`,
		},
		"ExactlyOnce": {
			passing: orders(lab.ExactlyOnce("orders", "charge"), idempotent),
			failing: orders(lab.ExactlyOnce("orders", "charge"), mayRepeat),
			reason:  `Expected the effect "charge" exactly once .* produced it 2 times`,
		},
		"AtLeastOnce": {
			passing: orders(lab.AtLeastOnce("orders", "charge"), mayRepeat),
			failing: orders(lab.AtLeastOnce("orders", "charge"), mayLose),
			reason:  `Expected the effect "charge" at least once .* never produced it`,
		},
		"AtMostOnce": {
			passing: orders(lab.AtMostOnce("orders", "charge"), mayLose),
			failing: orders(lab.AtMostOnce("orders", "charge"), mayRepeat),
			reason:  `Expected the effect "charge" at most once .* produced it 2 times`,
		},
	}
}

// ticketMachine issues consecutive ticket numbers.
type ticketMachine struct{ issued int }

func (m *ticketMachine) Apply(command []byte) []byte {
	if string(command) == "issue" {
		m.issued++
	}
	return m.Read(command)
}

func (m *ticketMachine) Read([]byte) []byte     { return m.Snapshot() }
func (m *ticketMachine) Snapshot() []byte       { return fmt.Append(nil, m.issued) }
func (m *ticketMachine) Restore(b []byte) error { return json.Unmarshal(b, &m.issued) }

func nextTicketCommand(r *rand.Rand, _ int) lab.Invocation {
	command := []string{"issue", "count"}[r.IntN(2)]
	return lab.Invocation{Command: []byte(command), ReadOnly: command == "count"}
}

// wrappedQueue behaves like the built-in queue, but has a user-defined type.
type wrappedQueue struct{ *mq.Machine }

// withCustomMachine returns a copy of s whose servers replicate a user-defined state machine.
func withCustomMachine(s lab.Scenario) lab.Scenario {
	if isQueue := s.Workload.Driver != nil; isQueue {
		s.Workload.Machine = func() rsm.StateMachine { return wrappedQueue{mq.New()} }
		return s
	}
	s.Workload = lab.Workload{
		Machine: func() rsm.StateMachine { return new(ticketMachine) },
		Client:  func() lab.Operations { return nextTicketCommand },
	}
	return s
}

func TestEveryExpectationPassesAndFails(t *testing.T) {
	testflags.OnlySlow(t)
	workloads := map[string]func(lab.Scenario) lab.Scenario{
		"built-in": func(s lab.Scenario) lab.Scenario { return s },
		"custom":   withCustomMachine,
	}
	for kind, row := range expectationTable() {
		for workload, withWorkload := range workloads {
			test := func(t *testing.T, s lab.Scenario) {
				s.Protocols = []lab.Protocol{lab.Raft}
				lab.Test(t, withWorkload(s).WithSeeds(1))
			}
			t.Run(kind+"/"+workload+"/passing", func(t *testing.T) { test(t, row.passing) })
			t.Run(kind+"/"+workload+"/failing", func(t *testing.T) {
				if subprocess.IsChild() {
					test(t, row.failing)
					return
				}
				child := subprocess.Test{Flags: []string{"-shrink=false"}, Env: []string{"XDG_CACHE_HOME=" + t.TempDir()}}
				out, err := child.Run(t)
				require.Error(t, err, "the test passed although its expectation is false")
				assert.Regexp(t, row.reason, out)
			})
		}
	}
}

func TestEveryExpectationHasARow(t *testing.T) {
	paths, err := filepath.Glob("*.go")
	require.NoError(t, err)
	var constructors []string
	for _, path := range paths {
		if strings.HasSuffix(path, "_test.go") {
			continue
		}
		file, err := parser.ParseFile(token.NewFileSet(), path, nil, parser.SkipObjectResolution)
		require.NoError(t, err)
		for _, declaration := range file.Decls {
			if f, ok := declaration.(*ast.FuncDecl); ok && f.Name.IsExported() && returnsExpectation(f) {
				constructors = append(constructors, f.Name.Name)
			}
		}
	}
	assert.ElementsMatch(t, constructors, slices.Collect(maps.Keys(expectationTable())),
		"expectationTable needs a row for each exported function that returns an Expectation")
}

func returnsExpectation(f *ast.FuncDecl) bool {
	isExpectation := func(result *ast.Field) bool { return types.ExprString(result.Type) == "Expectation" }
	return f.Type.Results != nil && slices.ContainsFunc(f.Type.Results.List, isExpectation)
}
