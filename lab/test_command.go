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

// seedCommand returns the go test command that reruns a single seed of the given subtest.
func seedCommand(group string, seed uint64) string {
	arguments := []string{testflags.Name("seed"), strconv.FormatUint(seed, 10), "-artifacts"}
	if testflags.Schedule != "" {
		arguments = append(arguments, testflags.Name("schedule"), testflags.Schedule)
	}
	return shell.GoTest(group, arguments...)
}

// replayCommand returns the go test command that replays f in the given test. The command refers to
// a cached file, because some shells mangle JSON arguments. It falls back to inline JSON if the
// file cannot be written.
func replayCommand(test string, f Replay) string {
	path, err := cacheReplay(f)
	if err != nil {
		return shell.GoTest(test, testflags.Name("schedule"), oneLine(f))
	}
	return shell.GoTest(test, testflags.Name("schedule"), shell.File(path), "-artifacts")
}

// cacheReplay writes f to the user's cache directory and returns the path. The file name is a hash
// of the contents, so repeating the same failure does not create more files.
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
