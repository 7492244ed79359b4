package lab

import (
	"strconv"

	"quorumlab/internal/shell"
	"quorumlab/internal/testflags"
)

// seedCommand is the command line that runs one seed of a group of subtests.
func seedCommand(group string, seed uint64) string {
	arguments := []string{testflags.Name("seed"), strconv.FormatUint(seed, 10), "-artifacts"}
	if testflags.Schedule != "" {
		arguments = append(arguments, testflags.Name("schedule"), testflags.Schedule)
	}
	return shell.GoTest(group, arguments...)
}

// longestArgument is a length that the shells of all systems accept.
const longestArgument = 30_000

// replayCommand is the command line that replays a run in a test. It contains the whole run, unless
// that is too long.
func replayCommand(test string, f Replay) string {
	schedule, run := testflags.Name("schedule"), oneLine(f)
	if len(run) > longestArgument {
		return shell.GoTest(test, schedule) + ` "$PWD/FILE", with this in FILE:` + "\n" + run
	}
	return shell.GoTest(test, schedule, run)
}
