//go:build unix

package process

import (
	"os/exec"
	"syscall"
)

// startGroup starts cmd, and returns a function that kills the process and its children.
//
// The process joins the process group of a guard shell, which kills the whole group when its pipe
// from us closes. The children therefore exit even if we are killed or lose our terminal.
func startGroup(cmd *exec.Cmd) (kill func(), err error) {
	guard := exec.Command("/bin/sh", "-c", `trap '' HUP INT TERM; read line; kill -s KILL 0`)
	guard.SysProcAttr = &syscall.SysProcAttr{Setpgid: true}
	if _, err = guard.StdinPipe(); err == nil { // Wait closes the pipe
		err = guard.Start()
	}
	if err != nil {
		return nil, err
	}
	killGroup := func() {
		_ = syscall.Kill(-guard.Process.Pid, syscall.SIGKILL) // the processes may already have exited
		_ = guard.Wait()
	}
	cmd.SysProcAttr = &syscall.SysProcAttr{Setpgid: true, Pgid: guard.Process.Pid}
	if err := cmd.Start(); err != nil {
		killGroup()
		return nil, err
	}
	return func() {
		killGroup()
		_ = cmd.Process.Kill() // in case the process has left the group
	}, nil
}
