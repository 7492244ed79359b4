package lab

import (
	"bytes"
	"fmt"
	"math"
	"os"
	"path/filepath"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"quorumlab/linearizability"
	"quorumlab/rsm"
	"quorumlab/sim"
)

func TestRawCommandsAreCheckedPerKey(t *testing.T) {
	path := filepath.Join(t.TempDir(), "history.jsonl")
	saves := Check("the history is saved", func(t *CheckT, r *Result) {
		assert.IsType(t, linearizability.Command{}, r.History()[0].Input, "History must keep the raw commands")
		assert.NoError(t, filesOf(r).writeHistory(path))
	})
	Scenario{Expect: []Expectation{saves}}.RunScript(t, func(t *testing.T, cluster *Script) {
		cluster.Put("x", "\xff")
		cluster.Do(rsm.CompareAndSet("x", "\xff", ""))
		cluster.Do(rsm.CompareAndSet("x", "other", "2"))
		cluster.Do(rsm.PutIfAbsent("x", "3"))
		cluster.Do(rsm.CompareAndSet("unset", "", "4"))
		cluster.Do(rsm.PutIfAbsent("\xfe", "5"))
		old := cluster.Leader()
		cluster.Cut(sim.Leader)
		for i := range 20 {
			cluster.Client(old).Start(rsm.Put(fmt.Sprint("k", i), "v"))
		}
		cluster.Wait(3 * time.Second)
		cluster.Heal()
		for i := range 20 {
			require.Empty(t, cluster.Get(fmt.Sprint("k", i)))
		}
	})
	saved, err := os.ReadFile(path)
	require.NoError(t, err)
	h, err := linearizability.ReadHistory(bytes.NewReader(saved))
	require.NoError(t, err)
	report, err := linearizability.Check(linearizability.KeyValue(), h, time.Minute)
	require.NoError(t, err)
	assert.Equal(t, linearizability.VerdictOK, report.Verdict)
}

// These histories are correct, but the built-in models would reject them: one starts from a
// preloaded store, and the other overflows the counter.
func TestRawCommandsOutsideBuiltInModelsPass(t *testing.T) {
	preloaded := Workload{Machine: func() rsm.StateMachine {
		store := rsm.NewKeyValue()
		store.Apply(rsm.Put("x", "0"))
		return store
	}}
	Scenario{Workload: preloaded}.RunScript(t, func(t *testing.T, cluster *Script) {
		cluster.Do(rsm.CompareAndSet("x", "0", "1"))
	})
	Scenario{Workload: CounterWorkload()}.RunScript(t, func(t *testing.T, cluster *Script) {
		cluster.Do(rsm.Add(math.MaxInt64))
		cluster.Do(rsm.Add(2))
	})
}
