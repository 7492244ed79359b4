package peek_test

import (
	"context"
	"sync"
	"testing"

	"github.com/stretchr/testify/assert"

	"quorumlab/lab/internal/peek"
	"quorumlab/node"
	"quorumlab/rsm"
)

type machine struct{ rsm.StateMachine }

type server struct {
	node.Handler
	shared any
	own    any
}

func TestMachineIgnoresContextValues(t *testing.T) {
	type key struct{}
	s := &server{shared: context.WithValue(t.Context(), key{}, new(machine))}
	assert.Nil(t, peek.Machine(s))

	own := new(machine)
	s.own = &server{own: own}
	assert.Same(t, own, peek.Machine(s))
}

// The race detector fails this test if Machine reads inside the shared context.
func TestMachineDoesNotRaceWithCancellation(t *testing.T) {
	ctx, cancel := context.WithCancel(t.Context())
	var cancelling sync.WaitGroup
	cancelling.Go(cancel)
	assert.Nil(t, peek.Machine(&server{shared: ctx}))
	cancelling.Wait()
}
