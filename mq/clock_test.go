package mq_test

import (
	"math"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"

	"quorumlab/mq"
)

// The state machine's logical clock must be monotonic, and advance with the leaders' timestamps.
func TestLogicalClock(t *testing.T) {
	type stamp struct {
		term uint64
		now  time.Duration
	}
	const s = time.Second
	tests := map[string]struct {
		stamps []stamp
		want   time.Duration
	}{
		"starts at zero":                        {[]stamp{{1, 100 * s}}, 0},
		"advances with the leader's clock":      {[]stamp{{1, 100 * s}, {1, 103 * s}, {1, 105 * s}}, 5 * s},
		"new leader's clock is ahead":           {[]stamp{{1, 0}, {1, 3 * s}, {2, 900 * s}, {2, 902 * s}}, 5 * s},
		"new leader's clock is behind":          {[]stamp{{1, 900 * s}, {1, 903 * s}, {2, 0}, {2, 2 * s}}, 5 * s},
		"time between leaders is not counted":   {[]stamp{{1, 0}, {1, 3 * s}, {2, 9 * s}, {2, 10 * s}, {3, 20 * s}, {3, 21 * s}}, 5 * s},
		"KnownTime counts time between leaders": {[]stamp{{1, 0}, {1, 3 * s}, {2, mq.KnownTime + 9*s}, {2, mq.KnownTime + 10*s}}, 10 * s},
		"KnownTime never rewinds the clock":     {[]stamp{{1, 0}, {1, 3 * s}, {2, mq.KnownTime + s}, {2, mq.KnownTime + 2*s}}, 4 * s},
		"stamps from older terms are ignored":   {[]stamp{{2, 0}, {2, 3 * s}, {1, 1 * s}, {1, 2 * s}, {3, 4 * s}, {3, 5 * s}, {2, 9 * s}}, 4 * s},
		"forward jump is counted":               {[]stamp{{1, 0}, {1, 3 * s}, {1, 903 * s}}, 903 * s},
		"backward jump stalls the clock":        {[]stamp{{1, 100 * s}, {1, 103 * s}, {1, 3 * s}, {1, 102 * s}, {1, 105 * s}}, 5 * s},
		"repeated jumps are counted once":       {[]stamp{{1, 0}, {1, 9 * s}, {1, 0}, {1, 9 * s}, {1, 0}, {1, 9 * s}}, 9 * s},
		"unstamped command is ignored":          {[]stamp{{1, 0}, {1, 3 * s}, {0, 900 * s}}, 3 * s},
		"extreme timestamps do not overflow":    {[]stamp{{1, math.MinInt64}, {1, math.MaxInt64}, {1, math.MaxInt64}}, 0},
	}
	for name, test := range tests {
		t.Run(name, func(t *testing.T) {
			m := mq.New()
			before := time.Duration(0)
			for _, x := range test.stamps {
				m.Apply(m.Stamp(mq.Encode(mq.DescribeProducer{}), x.term, x.now))
				assert.GreaterOrEqual(t, m.Now(), before)
				before = m.Now()
			}
			assert.Equal(t, test.want, m.Now())
		})
	}
}

func TestStampOverwritesExistingTimestamp(t *testing.T) {
	m := mq.New()
	command := mq.Encode(mq.Purge{Queue: "q"})
	forged := m.Stamp(command, 9, time.Hour)
	assert.Equal(t, m.Stamp(command, 1, time.Second), m.Stamp(forged, 1, time.Second))
	assert.Len(t, forged, len(command))
	assert.Equal(t, []byte("short"), m.Stamp([]byte("short"), 1, time.Second))
}

// An outage counts towards message TTLs, but not towards the expiry of idle queues and producers.
func TestMessagesExpireDuringOutageButIdleQueuesDoNot(t *testing.T) {
	m := mq.New()
	apply := func(c mq.Command, term uint64, now time.Duration) any {
		return result(c, m.Apply(m.Stamp(mq.Encode(c), term, now)))
	}
	apply(mq.DeclareQueue{Queue: "q", Options: mq.QueueOptions{TTL: time.Minute, Expires: time.Hour}}, 1, 0)
	apply(mq.Publish{Key: "q", Number: mq.Number{Producer: 1, Sequence: 1}, Messages: [][]byte{{1}}}, 1, 0)
	later := mq.KnownTime + 2*mq.ProducerExpiry
	assert.Equal(t, uint64(1), apply(mq.Statistics{Queue: "q"}, 2, later).(mq.QueueStatistics).Discarded)
	assert.Equal(t, uint64(1), apply(mq.DescribeProducer{Producer: 1}, 2, later).(mq.ProducerState).Highest)
	assert.Equal(t, mq.ErrUnknownQueue, apply(mq.Statistics{Queue: "q"}, 2, later+time.Hour))
}
