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

// protocolsOf returns the protocols on which to run the i-th scenario: all of them in the slow
// tier, and otherwise a single protocol chosen round-robin. Two determinism tests can cover
// different protocols by offsetting i.
func protocolsOf(i int) []lab.Protocol {
	all := lab.Protocols()
	if testflags.Slow() {
		return all
	}
	return all[i%len(all):][:1]
}

// shortened returns a copy of s whose runs last no longer than the given duration. It is meant
// for determinism tests, which ignore the verdict.
func shortened(s lab.Scenario, longest time.Duration) lab.Scenario {
	s.Duration = min(s.Duration, longest)
	if vary := s.Vary; vary != nil {
		s.Vary = func(seed uint64) lab.Scenario { return shortened(vary(seed), longest) }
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
		s = shortened(s, testflags.Amount(500*time.Millisecond, time.Hour))
		for _, p := range protocolsOf(i) {
			t.Run(s.Name+"/"+p.Name, func(t *testing.T) {
				t.Parallel()
				require.NoError(t, lab.Prove(s, p, 1))
			})
		}
	}
}

// TestLockstepDetectsMapOrder plants the most common cause of nondeterminism: a server whose
// behaviour depends on map iteration order.
func TestLockstepDetectsMapOrder(t *testing.T) {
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

// unordered wraps a server and, on starting, sends gossip messages in map iteration order.
type unordered struct {
	node.Handler
	env node.Env
}

type gossip struct{ rumour int }

func (u *unordered) Start() {
	rumours := make(map[int]bool)
	for i := range 100 { // enough keys that two iterations practically never have the same order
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

// TestFingerprintAcrossProcesses checks that a child process with a different GOMAXPROCS
// produces the same fingerprints.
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

// fingerprints runs every built-in scenario with one seed and returns the runs' fingerprints.
func fingerprints(t *testing.T) string {
	var all []string
	for i, s := range lab.Catalogue() {
		s = shortened(s, testflags.Amount(500*time.Millisecond, time.Hour))
		for _, p := range protocolsOf(i + 1) {
			r := lab.Run(s, p, 3)
			require.NotZero(t, r.Fingerprint)
			all = append(all, r.Summary().Fingerprint)
		}
	}
	return strings.Join(all, " ")
}

// TestSentMessagesDoNotChange runs every scenario in strict mode, in which the simulator checks
// that no message is modified between being sent and being delivered.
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
