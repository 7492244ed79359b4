package maelstrom

import (
	"bytes"
	"encoding/json"
	"fmt"
	"io"
	"os"
	"slices"
	"strings"
	"time"

	"quorumlab/internal/text/userfile"
	"quorumlab/lab"
)

// maxReplayBytes is the maximum size of a replay file.
const maxReplayBytes = 32 << 20

// readReplay loads the file that --replay names, and checks that it belongs to this test.
func (t *test) readReplay() error {
	file, err := os.Open(t.Replay)
	if err != nil {
		return err
	}
	defer file.Close()
	r, warning, err := parseReplay(file)
	if err != nil {
		return fmt.Errorf("%s: %w", t.Replay, err)
	}
	if r.Protocol != protocolName || r.Scenario != t.scenarioName() || r.Servers > len(t.Nodes) || r.Config != nil {
		return fmt.Errorf("%s was written by a test with different flags; use the command in that test's results.txt", t.Replay)
	}
	t.replay, t.Seed = &r, r.Seed
	t.replayWarning = warning
	return validateFaults(r.Schedule, r.Servers, 2*time.Hour)
}

// parseReplay reads a replay file, and translates the files of earlier releases. It returns a
// warning if the file's operations can no longer be reproduced.
//
// A replay identifies operations only by number, and three workloads generated different operations
// in release 0.3. Releases 0.4 to 0.15 therefore added a suffix to the scenario names of those
// workloads, so a file of version 1 without the suffix is from release 0.3. Comparing fingerprints
// might not reveal the difference, because they do not cover the contents of messages.
func parseReplay(in io.Reader) (r lab.Replay, warning string, err error) {
	source, err := userfile.ReadAll(in, maxReplayBytes)
	if err != nil {
		return r, "", err
	}
	if r, err = lab.ReadReplay(bytes.NewReader(source)); err != nil {
		return r, "", err
	}
	var file struct{ Version int }
	if err := json.Unmarshal(source, &file); err != nil {
		return r, "", err
	}
	name, hasSuffix := strings.CutSuffix(r.Scenario, ", mix 2")
	workload, _, _ := strings.Cut(name, ",")
	if file.Version == 1 && !hasSuffix && slices.Contains([]string{"lin-kv", "g-counter", "kafka"}, workload) {
		warning = "This run may differ from the recorded run, because the replay file is from release 0.3, which generated different operations."
	}
	r.Scenario = name
	return r, warning, nil
}

// replayWarnings reports how r differs from the run that the replay file recorded. It returns nil
// if the runs are the same, or if the test is not a replay.
func (t *test) replayWarnings(r *run) (warnings []string) {
	if t.replay == nil {
		return nil
	}
	if how, differs := t.replay.DescribeRerun(r.Result); differs {
		warnings = append(warnings, "The replay ran "+how+".")
	}
	if t.replayWarning != "" {
		warnings = append(warnings, t.replayWarning)
	}
	return warnings
}
