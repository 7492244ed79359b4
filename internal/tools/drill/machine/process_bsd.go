//go:build unix && !linux

package machine

import "syscall"

func keeperAttributes(Isolation) *syscall.SysProcAttr { return &syscall.SysProcAttr{Setpgid: true} }
func serverAttributes() *syscall.SysProcAttr          { return &syscall.SysProcAttr{Setpgid: true} }

// processTree returns the process group of a server, as an argument for kill.
func processTree(server int) []int { return []int{-server} }
