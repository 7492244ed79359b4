package admin

import (
	"testing"
	"time"

	"github.com/stretchr/testify/assert"

	"quorumlab/node"
)

func TestProbeRecordsProgressOfJoiningServer(t *testing.T) {
	for name, c := range map[string]struct {
		members       []node.ID
		before, after []uint64
		want          bool
	}{
		"joining server advances":      {[]node.ID{1}, []uint64{90, 10}, []uint64{95, 11}, true},
		"joining server stalls":        {[]node.ID{1}, []uint64{90, 10}, []uint64{95, 10}, false},
		"joining server has caught up": {[]node.ID{1}, []uint64{90, 85}, []uint64{95, 90}, false},
		"joining server lost its log":  {[]node.ID{1}, []uint64{90, 10}, []uint64{95, 0}, false},
		"lagging server is a member":   {[]node.ID{1, 2}, []uint64{90, 10}, []uint64{95, 11}, false},
		"membership is changing":       {nil, []uint64{90, 10}, []uint64{95, 11}, false},
	} {
		applied := c.before
		p := Probe{Members: func() []node.ID { return c.members }, Applied: func() []uint64 { return applied }}
		p.Copied = func(node.ID) int { return 0 }
		p.watch(time.Second)
		assert.Zero(t, p.Learnt, name)
		applied = c.after
		p.watch(2 * time.Second)
		assert.Equal(t, c.want, p.Learnt == 2*time.Second, name)
	}
}

func TestProbeRecordsProgressOfSnapshotCopy(t *testing.T) {
	var applied uint64
	var copied int
	p := Probe{
		Members: func() []node.ID { return []node.ID{1} },
		Applied: func() []uint64 { return []uint64{90, applied} },
		Copied:  func(node.ID) int { return copied },
	}
	p.watch(0)
	for i, poll := range []struct {
		name    string
		applied uint64
		copied  int
		want    bool
	}{
		{"copy advances", 0, 200, true},
		{"copy stalls", 0, 200, false},
		{"copy restarts", 0, 50, false},
		{"copy repeats", 0, 150, false},
		{"copy gets further", 0, 250, true},
		{"snapshot is installed", 40, 0, true},
		{"second copy advances", 40, 50, true},
	} {
		now := time.Duration(i+1) * time.Second
		applied, copied = poll.applied, poll.copied
		p.watch(now)
		assert.Equal(t, poll.want, p.Learnt == now, poll.name)
	}
}
