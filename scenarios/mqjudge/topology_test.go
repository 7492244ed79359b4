package mqjudge

import (
	"testing"

	"github.com/stretchr/testify/assert"

	"quorumlab/mq"
)

func TestBindingPatternMatching(t *testing.T) {
	for _, c := range []struct {
		kind         mq.ExchangeType
		pattern, key string
		want         bool
	}{
		{mq.Direct, "a", "a", true},
		{mq.Direct, "a", "b", false},
		{mq.Fanout, "a", "b", true},
		{mq.Topic, "a.*", "a.b", true},
		{mq.Topic, "a.*", "a", false},
		{mq.Topic, "a.*", "a.b.c", false},
		{mq.Topic, "a.#", "a", true},
		{mq.Topic, "#.c", "a.b.c", true},
		{mq.Topic, "#", "a.b", true},
		{mq.Topic, "*", "", false},
		{mq.Topic, "#", "", true},
		{mq.Topic, "", "", true},
		{mq.MQTT, "#", "$SYS/a", false},
		{mq.MQTT, "+/a", "$SYS/a", false},
		{mq.MQTT, "$SYS/#", "$SYS/a", true},
		{mq.MQTT, "a/+", "a/b", true},
		{mq.MQTT, "a/+", "a/b/c", false},
		{mq.MQTT, "a/#", "a/b/c", true},
		{mq.MQTT, "a/#", "a", true},
	} {
		assert.Equal(t, c.want, matches(c.kind, c.pattern, c.key), "%v %s %s", c.kind, c.pattern, c.key)
	}
}

// If a run uses features that the rules do not model, the result must be undecided.
func TestUnsupportedFeaturesAreUndecided(t *testing.T) {
	judge := func(declared, asked mq.Command) Findings {
		c := Case{Transcript: new(Transcript), Topology: NewTopology([]mq.Command{declared})}
		c.Transcript.Asked = []Asked{{Command: asked}}
		return Read(c).Judge()
	}
	plain, asked := mq.DeclareQueue{Queue: "q"}, mq.Purge{Queue: "q"}
	assert.False(t, judge(plain, asked).Undecided)
	deleted := mq.DeclareQueue{Queue: "q", Options: mq.QueueOptions{AutoDelete: true}}
	assert.False(t, judge(deleted, asked).Undecided)
	found := judge(deleted, mq.Subscribe{Queue: "q"})
	assert.True(t, found.Undecided)
	assert.Contains(t, found.Notes[0], "the AutoDelete option")
	assert.True(t, judge(plain, batch(mq.Receive{Queue: "q", Remove: true})).Undecided)
	assert.True(t, judge(plain, mq.Publish{Key: "q", SkipFull: true}).Undecided)
	assert.True(t, judge(plain, mq.ReplaceValue{Name: "v"}).Undecided)
	assert.False(t, judge(plain, mq.KeepAlive{Timeout: 1}).Undecided)
}
