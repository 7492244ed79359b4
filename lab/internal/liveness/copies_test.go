package liveness

import (
	"testing"

	"github.com/stretchr/testify/assert"
)

func TestCopiesAdvance(t *testing.T) {
	for name, test := range map[string]struct {
		received []int
		want     []int // the samples that are progress
	}{
		"steady":              {[]int{0, 30, 60, 100}, []int{30, 60, 100}},
		"stalled":             {[]int{30, 30, 30}, []int{30}},
		"one restart":         {[]int{90, 10, 20, 30}, []int{90, 20, 30}},
		"repeated restarts":   {[]int{50, 0, 40, 0, 40, 0, 45}, []int{50, 40, 45}},
		"beyond the snapshot": {[]int{90, 110, 120, 130}, []int{90, 110}},
	} {
		var c Copies
		c.NoteSnapshot(100)
		c.NoteSnapshot(5) // the state has shrunk since the copy began
		assert.True(t, c.Advanced(2, 100), "another server's copy")
		var got []int
		for _, received := range test.received {
			if c.Advanced(3, received) {
				got = append(got, received)
			}
		}
		assert.Equal(t, test.want, got, name)
	}
}

func TestCopyIsLimitedBySnapshotsAtItsStart(t *testing.T) {
	var c Copies
	assert.False(t, c.Advanced(3, 0))
	c.NoteSnapshot(100)
	assert.True(t, c.Advanced(3, 100))
	c.NoteSnapshot(200)
	assert.False(t, c.Advanced(3, 150), "the copy began before that snapshot existed")
	assert.False(t, c.Advanced(3, 10))
	assert.True(t, c.Advanced(3, 100))
	assert.True(t, c.Advanced(3, 150), "the copy has restarted since then")
}
