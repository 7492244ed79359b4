package topics

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
)

// withCompactedTopic returns a machine with the compacted topic t, whose segments roll after one second.
func withCompactedTopic(more ...Setting) *subject {
	s := newSubject()
	do(s, Upgrade{})
	settings := Settings{{"cleanup.policy", "compact"}, {"segment.ms", "1000"}, {"delete.retention.ms", "60000"}}
	do(s, CreateTopic{Topic: "t", Partitions: 1, Settings: append(settings, more...)})
	return s
}

// parseRecords parses records such as "a=1 b". A key without a value is a tombstone.
func parseRecords(text string) (all []Record) {
	for word := range strings.FieldsSeq(text) {
		key, value, hasValue := strings.Cut(word, "=")
		r := Record{Key: []byte(key)}
		if hasValue {
			r.Value = []byte(value)
		}
		all = append(all, r)
	}
	return all
}

// put writes a batch and advances the clock, so that the next batch starts a new segment.
func (s *subject) put(text string) {
	do(s, Produce{Partition: t0, Batch: NewBatch(NoProducer, -1, false, 1, parseRecords(text)...)})
	s.wait(2 * time.Second)
}

func (s *subject) putInTransaction(p Producer, text string) {
	do(s, Produce{Partition: t0, Transaction: "x", Implicit: true, Batch: NewBatch(p, 0, true, 1, parseRecords(text)...)})
	s.wait(2 * time.Second)
}

// clean runs all compactions that are due, and returns the Compact commands that it applied.
func (s *subject) clean(t *testing.T) (sent []Compact) {
	for _, plan := range do(s, PlanCleanings{}).Plans {
		for cleaner := NewCleaner(plan, nil); !cleaner.Done(); {
			compact, err := cleaner.Take(do(s, cleaner.Next())[0])
			require.NoError(t, err)
			if compact != nil {
				require.True(t, do(s, *compact).Done)
				sent = append(sent, *compact)
			}
		}
	}
	return sent
}

// contents returns all records with their offsets, as in "0:a=1 2:b 3:marker".
func (s *subject) contents(t *testing.T) string {
	var words []string
	fetched := do(s, Fetch{MaxBytes: 1 << 30, From: []Position{{t0, s.bounds().Start, 1 << 30}}})
	for b := range Batches(fetched[0].Batches) {
		require.True(t, b.Intact())
		require.NoError(t, b.EachRecord(nil, func(r StoredRecord) {
			switch {
			case b.Control():
				words = append(words, fmt.Sprintf("%d:marker", r.Offset))
			case r.Value == nil:
				words = append(words, fmt.Sprintf("%d:%s", r.Offset, r.Key))
			default:
				words = append(words, fmt.Sprintf("%d:%s=%s", r.Offset, r.Key, r.Value))
			}
		}))
	}
	return strings.Join(words, " ")
}

func TestCompactionKeepsLatestRecords(t *testing.T) {
	s := withCompactedTopic()
	s.put("a=1 b=1 c=1")
	s.put("a=2 b")
	s.put("c=2")
	s.clean(t)
	assert.Equal(t, "2:c=1 3:a=2 4:b 5:c=2", s.contents(t), "records in the active segment must not replace older records")
	assert.Equal(t, Bounds{0, 6, 6}, s.bounds())

	s.wait(59 * time.Second)
	assert.Empty(t, s.clean(t), "the tombstone must be kept until delete.retention.ms has passed")
	assert.LessOrEqual(t, s.Due(), s.now+20*time.Second, "an idle cluster must wake up to delete the tombstone")
	s.wait(20 * time.Second)
	s.clean(t)
	assert.Equal(t, "2:c=1 3:a=2 5:c=2", s.contents(t))

	s.wait(365 * 24 * time.Hour)
	assert.Empty(t, s.clean(t))
	assert.Equal(t, "2:c=1 3:a=2 5:c=2", s.contents(t), "retention.ms must not apply to a compacted topic")
}

func TestCompactionRespectsTransactions(t *testing.T) {
	s := withCompactedTopic(Setting{"min.cleanable.dirty.ratio", "0"})
	p := do(s, InitProducer{Transaction: "x", Timeout: time.Minute, Current: NoProducer}).Producer
	s.put("a=1 a=2")
	s.put("b=1")
	s.putInTransaction(p, "a=3")
	s.put("b=2")
	s.put("z=1")
	s.clean(t)
	assert.Equal(t, "1:a=2 2:b=1 3:a=3 4:b=2 5:z=1", s.contents(t), "compaction must stop at the first open transaction")

	do(s, EndTransaction{Transaction: "x", Producer: p, Fence: true})
	s.wait(2 * time.Second)
	s.put("z=2")
	s.clean(t)
	assert.Equal(t, "1:a=2 4:b=2 5:z=1 6:marker 7:z=2", s.contents(t), "an aborted record must not replace an older record")

	s.wait(2 * time.Minute)
	s.clean(t)
	assert.Equal(t, "1:a=2 4:b=2 5:z=1 7:z=2", s.contents(t))
	assert.Empty(t, do(s, Fetch{Committed: true, MaxBytes: 999, From: []Position{{t0, 0, 999}}})[0].Aborted)
}

func TestCompactionRespectsLagAndDirtyRatio(t *testing.T) {
	s := withCompactedTopic(Setting{"min.compaction.lag.ms", "10000"}, Setting{"max.compaction.lag.ms", "3600000"})
	s.put("a=1 a=" + strings.Repeat("x", 999))
	s.put("b=1 b=2")
	assert.Empty(t, s.clean(t), "the records are newer than min.compaction.lag.ms")
	s.wait(6 * time.Second)
	assert.NotEmpty(t, s.clean(t))

	s.put("z=1")
	s.wait(time.Minute)
	assert.Empty(t, s.clean(t), "the dirty ratio is too low")
	s.wait(time.Hour)
	assert.NotEmpty(t, s.clean(t), "the records are older than max.compaction.lag.ms")
}

func TestStaleCompactIsRejected(t *testing.T) {
	s := withCompactedTopic(Setting{"min.cleanable.dirty.ratio", "0"})
	s.put("a=1 b=1 c=1")
	s.put("a=2")
	s.put("b=2")
	first := s.clean(t)
	s.put("z=1")
	s.clean(t)
	assert.False(t, do(s, first[0]).Done, "a stale Compact must be rejected, because it would restore b=1")
	assert.Equal(t, "2:c=1 3:a=2 4:b=2 5:z=1", s.contents(t))
}

// A frequently updated table with few keys stays small, and each Compact command does a
// bounded amount of work.
func TestCompactionIsBounded(t *testing.T) {
	s := withCompactedTopic()
	value := strings.Repeat("x", 2000)
	for i := range 1000 {
		s.put(fmt.Sprintf("%d=%s", i%10, value))
		if i%400 != 399 {
			continue
		}
		for _, compact := range s.clean(t) {
			assert.LessOrEqual(t, len(compact.Changes), cleaningStepBytes/len(value))
		}
	}
	s.clean(t)
	assert.Len(t, strings.Fields(s.contents(t)), 11)
	assert.Len(t, s.Topics.get("t").Partitions[0].Segments, 2)
}

// Release 0.3 validates these commands differently. To keep replicas consistent, newer servers
// must apply the old rules until the log contains an Upgrade command.
func TestValidationRulesChangeAfterUpgrade(t *testing.T) {
	s := newSubject()
	require.Zero(t, do(s, CreateTopic{Topic: "a.b", Partitions: 1}))
	compacted := CreateTopic{Topic: "t", Partitions: 1, Settings: Settings{{"cleanup.policy", "compact"}}, ValidateOnly: true}
	colliding := CreateTopic{Topic: "a_b", Partitions: 1, ValidateOnly: true}
	nameless := CommitOffsets{Membership: Membership{Generation: -1}}
	codes := func() []Code { return []Code{do(s, compacted).Code, do(s, colliding).Code, do(s, nameless).Code} }

	assert.Equal(t, []Code{InvalidConfig, noError, InvalidGroupID}, codes())
	assert.EqualValues(t, basicVersion, s.snapshot()[0])
	do(s, Upgrade{})
	assert.Equal(t, []Code{noError, InvalidTopic, noError}, codes())
	require.True(t, s.restore(s.snapshot()))
	assert.Len(t, do(s, DescribeTopics{All: true, Details: true})[0].ID, topicIDBytes)
}

func TestDefaultsAreAccepted(t *testing.T) { assert.Zero(t, Defaults().check()) }
