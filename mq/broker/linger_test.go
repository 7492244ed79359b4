package broker

import (
	"log/slog"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"quorumlab/internal/server/local"
	"quorumlab/internal/server/upgrade"
	"quorumlab/mq"
	"quorumlab/node"
)

// lingering is a member for testing how long a batch waits (lingers) for more commands. It has no
// leader, so the test controls when its batches complete and when its linger timer fires.
type lingering struct {
	node.Env
	*member
	t     *testing.T
	armed bool
}

func newLingering(t *testing.T) *lingering {
	l := &lingering{t: t}
	l.member = &member{env: l, outbox: new(outbox), protocol: suspended{}, machine: &timedMachine{Machine: mq.New(), env: l}, log: slog.New(slog.DiscardHandler)}
	l.damaged = l.Damaged() // skip logCorruption, which needs a disk and a network
	l.credentials.Level = upgrade.Current
	l.outbox.init()
	return l
}

func (l *lingering) Now() time.Duration                 { return 0 }
func (l *lingering) SetTimer(node.Timer, time.Duration) { l.armed = true }
func (l *lingering) StopTimer(node.Timer)               { l.armed = false }

func (l *lingering) add(commands int) {
	for range commands {
		if l.outbox.add(local.TimePasses, ignore, nil) {
			l.next()
		}
	}
}

func (l *lingering) tick() {
	require.True(l.t, l.armed, "the linger timer must be set, or commands would wait forever")
	l.armed = false
	l.Timeout(lingerTimer)
}

// respond completes the pending batch and returns the number of commands in it.
func (l *lingering) respond() int {
	if l.batch == nil {
		return 0
	}
	commands := len(l.batch.done)
	l.batch = nil
	l.next()
	return commands
}

// stream completes a single command, followed by one batch of the given size.
func (l *lingering) stream(commands int) {
	l.add(1 + commands)
	require.Equal(l.t, []int{1, commands}, []int{l.respond(), l.respond()})
}

func TestNoLingeringAfterPartialBatch(t *testing.T) {
	l := newLingering(t)
	l.stream(fullBatch - 1)
	l.add(1)
	require.Equal(t, 1, l.respond())
}

func TestBatchLingersUntilFull(t *testing.T) {
	l := newLingering(t)
	l.stream(fullBatch)
	l.add(fullBatch - 1)
	require.Zero(t, l.respond())
	l.add(1)
	require.False(t, l.armed)
	require.Equal(t, fullBatch, l.respond())

	l.outbox.add(mq.SetValue{Value: make([]byte, maxBatchBytes)}, ignore, nil)
	l.next()
	require.Equal(t, 1, l.respond(), "a batch that reaches the byte limit must be proposed immediately")
}

func TestLingeringIsBounded(t *testing.T) {
	l := newLingering(t)
	l.stream(fullBatch)
	l.add(1)
	for range maxTicks {
		require.Zero(t, l.respond())
		l.add(1)
		l.tick()
	}
	require.Equal(t, 1+maxTicks, l.respond(), "a growing batch must be proposed after maxTicks")
	for range maxShortBatches - 1 {
		l.add(1)
		l.tick()
		require.Equal(t, 1, l.respond(), "a batch that has stopped growing must be proposed")
	}
	l.add(1)
	require.Equal(t, 1, l.respond(), "batches must stop lingering after maxShortBatches short batches")
}

func TestRepeatedNextDoesNotRestartLingerTimer(t *testing.T) {
	l := newLingering(t)
	l.stream(fullBatch)
	l.add(1)
	l.next() // simulates a delayed call to next, as posted by Server.Do
	require.Equal(t, 1, l.ticks)
}

func TestKeepAliveDoesNotLinger(t *testing.T) {
	l := newLingering(t)
	l.stream(fullBatch)
	l.add(1)
	l.outbox.add(mq.KeepAlive{Gateway: 1, Timeout: time.Second}, ignore, nil)
	l.tick()
	require.Equal(t, maxShortBatches, l.lingerCredits)
	require.Equal(t, 1, l.respond())
}

func TestFirstCommandAfterIdleStartsLingerTimer(t *testing.T) {
	l := newLingering(t)
	l.stream(fullBatch)
	l.add(fullBatch)
	require.Equal(t, fullBatch, l.respond())
	l.add(1)
	l.tick()
	require.Equal(t, 1, l.respond())
}
