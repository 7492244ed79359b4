package replicas

import (
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"quorumlab/lab/workload"
)

// unreadable is a state machine whose process terminates while its state is hashed, as the queue's
// does if it cannot read a snapshot file.
type unreadable struct{ concatenation }

func (*unreadable) Hash() uint64 { panic("read error") }

// If the first replica to apply a command exits before its outcome is recorded, the next replica is
// the first one again. The reference must still receive the command only once.
func TestExitDuringHashDoesNotRepeatCommand(t *testing.T) {
	model := new(reference)
	c := New(func() workload.Reference { return model }, 1, nil)
	require.PanicsWithValue(t, "read error", func() { c.Wrap(new(unreadable)).Apply([]byte("a")) })
	c.Wrap(new(concatenation)).Apply([]byte("a"))
	assert.NoError(t, c.CheckAll())
	assert.Equal(t, "a", model.state)
}
