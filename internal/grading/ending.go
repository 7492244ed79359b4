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

// Guard calls a student's code in another goroutine than that of the part. If the code calls runtime.Goexit,
// Guard ends the program, and [Test] reports the line.
func Guard(call func()) { ending.Guard(call) }

// RunGo runs the go command in a folder, for a part that tests the student's code in another program. The
// command sees other files, given their texts by path. If the code ends that program, the error names the line.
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
