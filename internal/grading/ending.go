package grading

import (
	"bytes"
	"errors"
	"fmt"
	"io"
	"maps"
	"os"
	"os/exec"

	"quorumlab/internal/grading/ending"
)

// Guard runs call, which invokes the student's code in a goroutine other than the one running
// [Part.Try]. If that code calls runtime.Goexit, Guard terminates the process so that [Test] can
// report the line.
func Guard(call func()) { ending.Guard(call) }

// RunGo runs a go subcommand in dir, so that a grader can test the student's code as part of
// another program. The replaced map is an overlay from file paths to the contents that the go
// command should use. If the student's code terminates the program, the error identifies the line.
func RunGo(dir string, replaced map[string]string, command string, arguments ...string) error {
	tempDir, err := os.MkdirTemp("", "quorumlab-")
	if err != nil {
		return err
	}
	defer os.RemoveAll(tempDir)
	files, err := ending.TracedFiles()
	if err != nil {
		return err
	}
	maps.Copy(files, replaced)
	overlay, err := ending.WriteOverlay(tempDir, files)
	if err != nil {
		return err
	}
	run := exec.Command("go", append([]string{command, "-overlay", overlay}, arguments...)...)
	run.Dir = dir
	out, err := run.CombinedOutput()
	if err == nil {
		return nil
	}
	if trace := ending.ReadTrace(bytes.NewReader(out), io.Discard); trace.HasLine() {
		return errors.New(trace.Explain())
	}
	return fmt.Errorf("%w\n%.3000s", err, out)
}
