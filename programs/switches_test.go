//go:build linux

package programs_test

import (
	"encoding/json"
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
)

// The program loses an update between two critical sections, which only a forced goroutine switch
// can expose.
func TestForcedSwitchFindsLostUpdate(t *testing.T) {
	out := shrunk(t, "TestTwoLocks")
	for seed, fails := range map[string]bool{"1": false, "2": false, "3": true, "4": true} {
		assert.Equal(t, fails, strings.Contains(out, "--- FAIL: TestTwoLocks/program/faults/"+seed+" "), "seed %s\n%s", seed, out)
	}
	assert.Contains(t, out, "Check: the count is")
	assert.Regexp(t, `"switches":\{"by":"(random|pct)","every":\d+\}`, smallestRun(t, out))
	passing(t, "TestTwoLocksWithoutSwitches")
}

// A replay file determines the goroutine switches, overriding both the seed and the test. If the
// file specifies no switches, the run has none.
func TestReplayFileDeterminesGoroutineSwitches(t *testing.T) {
	const replay = `{"version":1,"scenario":"faults","protocol":"program","seed":3,"servers":1,"clients":[{"sessions":1,"think":"500ms"}],` +
		`"duration":"4s",%s"schedule":{"version":1,"faults":[]}}`
	passing(t, "TestTwoLocks", "-schedule", fmt.Sprintf(replay, ""))
	out := failing(t, "TestTwoLocksWithoutSwitches", "-schedule", fmt.Sprintf(replay, `"switches":{"by":"pct","every":16},`))
	assert.Contains(t, out, "Check: the count is")
	out = failing(t, "TestTwoLocks", "-schedule", fmt.Sprintf(replay, `"switches":{"by":"luck","every":16},`))
	assert.Contains(t, out, `switches: by: invalid value "luck"`)
}

// TestReleasedSwitches replays files of earlier releases that fail only with their recorded switches.
// The counts depend on goroutine order, and therefore on a random stream that the simulator also
// consumes whenever it creates a map. The report must say so if a count differs from the recorded one.
func TestReleasedSwitches(t *testing.T) {
	for file, count := range map[string]string{
		"0.4/programs/faults-program-3-replay.json":  "1665",
		"0.4/programs/faults-program-4-replay.json":  "1913",
		"0.15/programs/faults-program-3-replay.json": "1665",
		"0.16/programs/faults-program-3-replay.json": "1676",
	} {
		path, err := filepath.Abs("../internal/released/testdata/" + file)
		require.NoError(t, err)
		dir := t.TempDir()
		out := failing(t, "TestTwoLocksWithoutSwitches", "-schedule", path, "-test.artifacts", "-test.outputdir", dir)
		assert.Contains(t, out, "Check: the count is")
		hasChanged := !strings.Contains(out, "the count is "+count)
		assert.Equal(t, hasChanged, strings.Contains(out, "The replay ran with the same kind of failure, but a different message"), out)
		page, err := os.ReadFile(filepath.Join(dir, "_artifacts", "index.html"))
		require.NoError(t, err, out)
		written := regexp.MustCompile(`"(\./[^"]*` + filepath.Base(file) + ")").FindStringSubmatch(string(page)) // the directory depends on Go's release
		require.Len(t, written, 2, out)
		assert.Equal(t, readSwitchedRun(t, path), readSwitchedRun(t, filepath.Join(dir, "_artifacts", written[1])))
	}
}

// switchedRun holds the replay file fields that TestReleasedSwitches compares.
type switchedRun struct {
	Switches    map[string]any
	Fingerprint string
}

func readSwitchedRun(t *testing.T, path string) (run switchedRun) {
	text, err := os.ReadFile(path)
	require.NoError(t, err)
	require.NoError(t, json.Unmarshal(text, &run))
	require.NotEmpty(t, run.Fingerprint)
	return run
}

// Virtual time must advance for loops that poll without sleeping.
func TestTimeAdvancesWhilePolling(t *testing.T) { passing(t, "TestPolls") }
