package lab

import (
	"crypto/sha256"
	"fmt"
	"os"
	"path/filepath"
	"strconv"

	"quorumlab/internal/system/outfile"
	"quorumlab/internal/testing/testflags"
	"quorumlab/internal/text/shell"
)

// seedCommand is the command line that runs one seed of a group of subtests.
func seedCommand(group string, seed uint64) string {
	arguments := []string{testflags.Name("seed"), strconv.FormatUint(seed, 10), "-artifacts"}
	if testflags.Schedule != "" {
		arguments = append(arguments, testflags.Name("schedule"), testflags.Schedule)
	}
	return shell.GoTest(group, arguments...)
}

// replayCommand is the command line that replays a run in a test. It names a file, because not every shell passes
// JSON on unchanged. It contains the run itself only if no file can be written.
func replayCommand(test string, f Replay) string {
	path, err := cacheReplay(f)
	if err != nil {
		return shell.GoTest(test, testflags.Name("schedule"), oneLine(f))
	}
	return shell.GoTest(test, testflags.Name("schedule"), shell.File(path), "-artifacts")
}

// cacheReplay writes a run into the user's cache folder. Its content decides its name, so a test that
// fails again adds no file.
func cacheReplay(f Replay) (path string, err error) {
	cache, err := os.UserCacheDir()
	if err != nil {
		return "", err
	}
	dir := filepath.Join(cache, "quorumlab", "replays")
	if err := os.MkdirAll(dir, 0o755); err != nil {
		return "", err
	}
	path = filepath.Join(dir, fmt.Sprintf("%.8x.json", sha256.Sum256([]byte(oneLine(f)))))
	return path, outfile.Save(path, f.WriteFile)
}
