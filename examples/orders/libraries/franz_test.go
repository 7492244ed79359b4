//go:build known

package libraries

import (
	"context"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"
)

// TestFranzStartsAtEnd demonstrates a risky setting rather than a bug. If a consumer starts at the
// end of the log and crashes before its first commit, it restarts at the new end and skips the
// records published in between. This is the default in the Java client and in sarama.
func TestFranzStartsAtEnd(t *testing.T) {
	broker := kgo.SeedBrokers("kafka:9092")
	test(t, func() (func(string) error, error) {
		c, err := kgo.NewClient(broker, kgo.AllowAutoTopicCreation())
		return func(body string) error {
			return c.ProduceSync(context.Background(), &kgo.Record{Topic: "t", Value: []byte(body)}).FirstErr()
		}, err
	}, func(work func()) error {
		c, err := kgo.NewClient(broker, kgo.AllowAutoTopicCreation(),
			kgo.AutoCommitInterval(10*time.Second), // delay the first commit until after the first fault
			kgo.ConsumeTopics("t"), kgo.ConsumerGroup("g"), kgo.ConsumeResetOffset(kgo.NewOffset().AtEnd()))
		if err != nil {
			return err
		}
		for {
			c.PollFetches(context.Background()).EachRecord(func(*kgo.Record) { work() })
		}
	}, nil)
}
