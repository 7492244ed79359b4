package report

import (
	"encoding/json"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"quorumlab/lab"
	"quorumlab/node"
	"quorumlab/rsm"
	"quorumlab/sim"
)

// namedProgram is a stub for package programs, with a single server named db.
type namedProgram struct{ server node.Factory }

func (p namedProgram) Server(env node.Env) node.Handler                   { return p.server(env) }
func (namedProgram) Client(env node.Env, inner node.Factory) node.Handler { return inner(env) }
func (namedProgram) Down(node.ID) string                                  { return "down" }
func (namedProgram) Close()                                               {}
func (namedProgram) States() []string                                     { return []string{"db: my own name is S1"} }
func (namedProgram) DescribeFailure(f *sim.Failure) string                { return f.Error() }
func (namedProgram) ExplainUnanswered(lab.Operation) string               { return "" }
func (namedProgram) Reports(*sim.Event) bool                              { return true }

// A page uses the user's host names, but does not rewrite the programs' own output.
func TestPageUsesHostNames(t *testing.T) {
	s := lab.Scenario{
		Name: "named", Servers: 1, Duration: time.Second, Workload: lab.KeyValueWorkload(1, false),
		Clients: []lab.Load{{Sessions: 1, Think: time.Second}},
	}.WithFaults(sim.Schedule{sim.Crash{Span: sim.Between(time.Second, 2*time.Second), Target: "S1"}})
	p := lab.Protocol{Name: "program", Family: "Program", Hosts: []string{"db"}, Programs: func(*sim.World, lab.Replay) lab.Programs {
		newStore := func() rsm.StateMachine { return rsm.NewKeyValue() }
		return namedProgram{lab.Raft.Server([]node.ID{1}, newStore, lab.Settings{})}
	}}
	p.Server = lab.Raft.Server // overridden by Programs
	r := lab.Run(s, p, 1)
	require.NoError(t, r.Err)

	page, run := writtenReport(t, r, lab.Window{})
	assert.Equal(t, []string{"db"}, run.Recording.Servers)
	assert.Equal(t, []string{"C1"}, run.Recording.Clients)
	assert.Equal(t, "db down", run.Recording.Faults[0].Label)
	assert.Contains(t, page, "crash of db")
	assert.Contains(t, page, "db: my own name is S1")
	player, err := json.Marshal([]any{run.Recording, run.Details[0].Events})
	require.NoError(t, err)
	assert.NotContains(t, string(player), "S1")
	assert.Equal(t, "db down", r.Plot().Faults[0].Label)
	assert.Contains(t, r.Annotations()[0].Description, "crash of db")
}
