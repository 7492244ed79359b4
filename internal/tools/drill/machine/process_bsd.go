//go:build unix && !linux

package machine

import "syscall"

func keeperAttributes(Isolation) *syscall.SysProcAttr { return &syscall.SysProcAttr{Setpgid: true} }
func serverAttributes() *syscall.SysProcAttr          { return &syscall.SysProcAttr{Setpgid: true} }

// processTree returns the server's process group, as a PID argument for kill(2).
func processTree(server int) []int { return []int{-server} }
