//go:build !unix

package process

import (
	"os/exec"
	"strconv"
)

// startGroup starts cmd, and returns a function that kills the process and its children.
func startGroup(cmd *exec.Cmd) (kill func(), err error) {
	return func() { // ignore errors, because the processes may already have exited
		_ = exec.Command("taskkill", "/T", "/F", "/PID", strconv.Itoa(cmd.Process.Pid)).Run()
		_ = cmd.Process.Kill()
	}, cmd.Start()
}
