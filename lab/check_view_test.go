package lab

import (
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"quorumlab/internal/testing/testflags"
	"quorumlab/sim"
)

// TestProtocolsNameTimersAndMessages runs settings in which the rare ones appear.
func TestProtocolsNameTimersAndMessages(t *testing.T) {
	testflags.OnlySlow(t)
	for _, p := range Protocols() {
		for seed := range uint64(4) {
			c := DrawSwarm(seed)
			require.NoError(t, c.Set("candidateBackoff", "true"))
			r := Run(swarmScenario(c, seed), p, seed)
			o := r.Overview()
			all := r.CloseUp(1, uint64(len(o.Times)))
			for i, e := range all.Events {
				if e.Kind == sim.Expired && int(e.Machine) <= all.Servers {
					require.NotRegexp(t, `^timer \d`, all.Timers[i], p.Name)
				}
				if e.Kind == sim.Sent && strings.HasPrefix(fmt.Sprintf("%T", e.Message), p.Name+".") {
					require.Contains(t, o.MessageTypes(), MessageName(e.Message), p.Name)
				}
			}
			require.NotEmpty(t, all.Legend.Replies, p.Name)
			require.Subset(t, o.MessageTypes(), all.Legend.Replies, p.Name)
			for _, f := range all.Legend.Fields {
				described := func(s ServerState) bool {
					return strings.Contains(s.Text, f.Name+"=") || strings.Contains(s.Text, f.Name+" ")
				}
				require.True(t, slices.ContainsFunc(all.States, described), "%s: no server says %q", p.Name, f.Name)
			}
		}
	}
}
