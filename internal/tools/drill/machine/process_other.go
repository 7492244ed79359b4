//go:build !unix

package machine

import (
	"errors"
	"os"
	"os/signal"
	"syscall"
)

var errNoPause = errors.New("requires Unix")

func keeperAttributes(Isolation) *syscall.SysProcAttr { return nil }
func serverAttributes() *syscall.SysProcAttr          { return nil }
func surviveSignals()                                 { signal.Notify(make(chan os.Signal, 1), os.Interrupt) }
func signalAll(server *os.Process, _ Order)           { _ = server.Kill() }
func reapOrphan() bool                                { return false }
