// Package cli contains helpers shared by the quorumlab command and the packages that implement its
// subcommands.
package cli

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strings"
)

// ErrInterrupted is returned by a command that was interrupted before it finished.
var ErrInterrupted = errors.New("interrupted")

// MakeFolder creates the --out directory and verifies that it is writable. Commands call it before
// they start work, so that results are not lost to a write error at the end.
func MakeFolder(dir string) error {
	if err := os.MkdirAll(dir, 0o755); err != nil {
		return fmt.Errorf("--out: cannot create directory %s: %w", dir, err)
	}
	probe, err := os.CreateTemp(dir, ".quorumlab-*")
	if err != nil {
		return fmt.Errorf("--out: cannot write to directory %s: %w", filepath.Clean(dir), err)
	}
	probe.Close()
	return os.Remove(probe.Name())
}

// HowEnded describes the unexpected exit of a child process, given its error and its standard error
// output.
func HowEnded(err error, stderr string) string {
	how := "it exited without a message"
	if err != nil {
		how = err.Error()
	}
	stderr = strings.TrimSpace(stderr)
	if stderr != "" {
		how = fmt.Sprintf("%s: %.2000s", how, stderr)
	}
	return how
}
