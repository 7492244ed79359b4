package lab_test

import (
	"os"
	"runtime"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"quorumlab/internal/testing/subprocess"
	"quorumlab/internal/testing/testflags"
	"quorumlab/lab"
	"quorumlab/node"
	"quorumlab/rsm"
	"quorumlab/sim"
)

// protocolsOf returns the protocols for the i-th scenario: all of them for the slow checks, and
// otherwise one, in turn. Where two tests prove determinism, each takes another one.
func protocolsOf(i int) []lab.Protocol {
	all := lab.Protocols()
	if testflags.Slow() {
		return all
	}
	return all[i%len(all):][:1]
}

// brief is a scenario with shortened runs. It is for tests of determinism, which ignore how a run
// ends.
func brief(s lab.Scenario, longest time.Duration) lab.Scenario {
	s.Duration = min(s.Duration, longest)
	if vary := s.Vary; vary != nil {
		s.Vary = func(seed uint64) lab.Scenario { return brief(vary(seed), longest) }
	}
	return s
}

// TestLockstep checks that each scenario is deterministic on each protocol. It compares two runs event
// by event and message by message. The default tier runs a sample.
func TestLockstep(t *testing.T) {
	for i, s := range lab.Catalogue() {
		if i%testflags.Amount(5, 1) != 0 {
			continue
		}
		s = brief(s, testflags.Amount(500*time.Millisecond, time.Hour))
		for _, p := range protocolsOf(i) {
			t.Run(s.Name+"/"+p.Name, func(t *testing.T) {
				t.Parallel()
				require.NoError(t, lab.Prove(s, p, 1))
			})
		}
	}
}

// TestLockstepNoticesMapOrder plants the usual cause of nondeterminism: a server that acts in the
// order of a map.
func TestLockstepNoticesMapOrder(t *testing.T) {
	s, err := lab.ByName("steady")
	require.NoError(t, err)
	planted := lab.Raft
	planted.Invariants = nil
	server := planted.Server
	planted.Server = func(servers []node.ID, machine func() rsm.StateMachine, settings lab.Settings) node.Factory {
		factory := server(servers, machine, settings)
		return func(env node.Env) node.Handler { return &unordered{Handler: factory(env), env: env} }
	}
	err = lab.Prove(s, planted, 1)
	var divergence *sim.Divergence
	require.ErrorAs(t, err, &divergence)
	assert.Contains(t, divergence.First, "gossip")
	assert.Contains(t, divergence.Second, "gossip")
	assert.NotEqual(t, divergence.First, divergence.Second)
}

// unordered is a server that also gossips, in map order.
type unordered struct {
	node.Handler
	env node.Env
}

type gossip struct{ rumour int }

func (u *unordered) Start() {
	rumours := make(map[int]bool)
	for i := range 100 { // the chance that two maps agree on an order is nil
		rumours[i] = true
	}
	for rumour := range rumours {
		u.env.Send(u.env.ID()%5+1, gossip{rumour})
	}
	u.Handler.Start()
}

func (u *unordered) Receive(from node.ID, m node.Message) {
	if _, ok := m.(gossip); !ok {
		u.Handler.Receive(from, m)
	}
}

// TestFingerprintAcrossProcesses compares fingerprints with those of a process that has another number
// of threads.
func TestFingerprintAcrossProcesses(t *testing.T) {
	testflags.OnlySlow(t)
	here := fingerprints(t)
	if subprocess.IsChild() {
		os.Stdout.WriteString("fingerprints: " + here + "\n")
		return
	}
	threads := "1"
	if runtime.GOMAXPROCS(0) == 1 {
		threads = "2"
	}
	child := subprocess.Test{Flags: []string{"-test.v"}, Env: []string{"GOMAXPROCS=" + threads}}
	output, err := child.Run(t)
	require.NoError(t, err, "%s", output)
	_, there, found := strings.Cut(output, "fingerprints: ")
	require.True(t, found, "%s", output)
	there, _, _ = strings.Cut(there, "\n")
	require.Equal(t, here, there, "GOMAXPROCS=%s", threads)
}

// fingerprints runs every scenario from one seed.
func fingerprints(t *testing.T) string {
	var all []string
	for i, s := range lab.Catalogue() {
		s = brief(s, testflags.Amount(500*time.Millisecond, time.Hour))
		for _, p := range protocolsOf(i + 1) {
			r := lab.Run(s, p, 3)
			require.NotZero(t, r.Fingerprint)
			all = append(all, r.Summary().Fingerprint)
		}
	}
	return strings.Join(all, " ")
}

// TestSentMessagesDoNotChange runs every scenario in strict mode, in which the simulator checks
// that a message arrives as it was sent.
func TestSentMessagesDoNotChange(t *testing.T) {
	testflags.OnlySlow(t)
	for i, s := range lab.Catalogue() {
		s.Duration = min(s.Duration, 4*time.Second)
		if s.Vary != nil {
			vary := s.Vary
			s.Vary = func(seed uint64) lab.Scenario {
				varied := vary(seed)
				varied.World.Strict = true
				return varied
			}
		}
		s.World.Strict = true
		for _, p := range protocolsOf(i) {
			failed := lab.Run(s, p, 2).Violation
			assert.NotContains(t, failed, "Message Unchanged After Send", "%s on %s", s.Name, p.Name)
		}
	}
}
