// Package control contains a test that starts no program, so the go command can cache it.
package control

import (
	"testing"

	_ "quorumlab/programs"
)

func TestNothing(*testing.T) {}
