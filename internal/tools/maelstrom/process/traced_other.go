//go:build !linux || !amd64

package process

import "errors"

// CanTrace returns an error that explains why [NewTraced] is not supported on this system.
func CanTrace() error { return errors.New("virtual time requires Linux on amd64, or a .wasm file") }

// NewTraced must not be called on this system.
func NewTraced(Command) Runner { panic(CanTrace()) }
