package report

import (
	"encoding/json"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"quorumlab/internal/draw/recording"
	"quorumlab/internal/testing/testflags"
	"quorumlab/lab"
	"quorumlab/sim"
)

func TestPageIncludesEveryStepOfLongScript(t *testing.T) {
	testflags.OnlySlow(t)
	for wait, wantParts := range map[time.Duration]int{time.Minute: 0, 3 * time.Minute: 2} {
		var r *lab.Result
		t.Run(wait.String(), func(t *testing.T) {
			keep := func(result *lab.Result) error {
				r = result
				return nil
			}
			cluster := lab.Scenario{Protocols: []lab.Protocol{lab.Paxos}, Workload: lab.Messaging{}.Workload(), Bites: keep}.Script(t)
			orders := cluster.Queue("orders")
			orders.Publish("book")
			orders.Receive()
			cluster.Crash(sim.Leader)
			cluster.Wait(wait)
			orders.Receive().Acknowledge()
		})
		path := filepath.Join(t.TempDir(), "report.html")
		require.NoError(t, r.WriteReport(path, lab.Window{}))
		page, err := os.ReadFile(path)
		require.NoError(t, err)
		require.Equal(t, wantParts, strings.Count(string(page), `href="#part`))
		spans := [][2]time.Duration{recordedSpan(t, string(page), `class="recording"`)}
		for i := range wantParts {
			spans = append(spans, recordedSpan(t, string(page), fmt.Sprintf(`data-name="part%d"`, i+1)))
		}
		for _, o := range r.Operations {
			assert.True(t, slices.ContainsFunc(spans, func(s [2]time.Duration) bool { return s[0] <= o.Called && o.Ended <= s[1] }), o.Text())
		}
	}
}

// recordedSpan returns the times of the first and the last event of a recording.
func recordedSpan(t *testing.T, page, start string) [2]time.Duration {
	var all struct {
		Runs []struct {
			Details []struct{ Events []recording.Event }
		}
	}
	require.NoError(t, json.Unmarshal(unpacked(t, page, start), &all))
	details := all.Runs[0].Details
	last := details[len(details)-1].Events
	return [2]time.Duration{details[0].Events[0].At, last[len(last)-1].At}
}
