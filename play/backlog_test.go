package play

import (
	"fmt"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"quorumlab/internal/testing/testflags"
)

// lessonFigure contains the settings of one figure in the lesson on why queues exist, in the format that
// backlog.js reads.
type lessonFigure []string

func figuresOf(text string) (figures []lessonFigure) {
	for _, m := range regexp.MustCompile(`data-set="(.*?)"`).FindAllStringSubmatch(text, -1) {
		figures = append(figures, strings.Split(m[1], ";"))
	}
	return figures
}

// with returns the figure's run with the given slider values.
func (f lessonFigure) with(t *testing.T, moved ...string) *backlog {
	b, err := backlogOf(f.link(t, moved...))
	require.NoError(t, err)
	return b
}

func (f lessonFigure) link(t *testing.T, moved ...string) string {
	set, faults := []string{"servers=1"}, ""
	for _, setting := range f {
		name, value, _ := strings.Cut(setting, "=")
		if i := slices.IndexFunc(moved, func(m string) bool { return strings.HasPrefix(m, name+"=") }); i >= 0 {
			setting = moved[i]
		}
		if name == "away" {
			require.Equal(t, "8", value)
			faults = "&faults=pause,start=5s,end=13s,target=C2"
			continue
		}
		set = append(set, setting)
	}
	return "queue-simple/alone/50?v=8&set=" + strings.Join(set, ";") + faults
}

func (b *backlog) at(seconds int) backlogSample {
	return b.Samples[seconds*(len(b.Samples)-1)/int(b.Duration)]
}

func (b *backlog) longestQueue() (messages int) {
	for _, s := range b.Samples {
		messages = max(messages, s.Queued)
	}
	return messages
}

// emptyAfter returns the first time after seconds at which the queue is empty, or zero if it never is.
func (b *backlog) emptyAfter(seconds float64) float64 {
	for i, s := range b.Samples {
		if at := float64(i) * backlogInterval.Seconds(); at > seconds && s.Queued == 0 {
			return at
		}
	}
	return 0
}

func (b *backlog) idleShare() float64 {
	idle := 0
	for _, s := range b.Samples {
		if len(s.Busy) == 0 {
			idle++
		}
	}
	return float64(idle) / float64(len(b.Samples))
}

func (s backlogSample) created() int {
	return s.Blocked + s.Queued + len(s.Busy) + s.Done + s.Dropped + s.Refused
}

// TestBacklogLessonClaims checks the lesson's claims about its figures. The lesson's study is tested in package comparison.
func TestBacklogLessonClaims(t *testing.T) {
	text := lessons(t)["q1-why-queues"]
	figures := figuresOf(text)
	require.Len(t, figures, 5) // the last figure belongs to the challenge
	rates, burst, away, full := figures[0], figures[1], figures[2], figures[3]
	claim := func(says string, holds bool) {
		t.Helper()
		assert.True(t, strings.Contains(text, says), "the lesson does not contain: %s", says)
		assert.True(t, holds, "the run contradicts the claim: %s", says)
	}
	near := func(got, want, margin float64) bool { return got > want-margin && got < want+margin }

	calm := rates.with(t)
	claim("idle about half of the time", near(calm.idleShare(), 0.5, 0.1))
	claim(fmt.Sprintf("They wait %.2f s on average", calm.MeanWait), true)
	claim(fmt.Sprintf("messages now wait %.2f s", rates.with(t, "publish-rate=9").MeanWait), true)
	overloaded := rates.with(t, "publish-rate=15")
	claim("grows by about 5 messages a second", near(float64(overloaded.end().Queued)/overloaded.Duration, 5, 1))
	claim("never drains", overloaded.emptyAfter(2) == 0)
	claim("last messages wait for more than 10 s", overloaded.Waits[len(overloaded.Waits)-1].Waited > 10)
	claim(fmt.Sprintf("and messages wait %.2f s", rates.with(t, "publish-rate=15", "consumers=2").MeanWait), true)

	sale := burst.with(t)
	claim("50 more orders arrive within one second", sale.at(5).created() <= calm.at(5).created()+1 && sale.at(6).created() == calm.at(6).created()+50)
	claim("absorbs the burst immediately", sale.at(6).Blocked == 0)
	claim("needs about 15 s to drain", near(sale.emptyAfter(6)-6, 15, 2))
	claim("still there at the end", burst.with(t, "publish-rate=8").emptyAfter(6) == 0)

	update := away.with(t)
	claim("stops for 8 s", update.at(5).Done == update.at(12).Done && update.at(14).Done > update.at(12).Done)
	claim("producer is unaffected", update.at(12).created() == calm.at(12).created() && update.at(12).Blocked == 0)
	claim("no message is lost", update.end().Done == calm.end().Done)
	claim("more than 40 messages, and drains", update.longestQueue() > 40 && update.emptyAfter(13) > 0)

	block, drop, refuse := full.with(t), full.with(t, "overflow=drop"), full.with(t, "overflow=refuse")
	created := float64(overloaded.end().created())
	for _, b := range []*backlog{block, drop, refuse} {
		claim("holds 20 messages", b.longestQueue() == 20)
		claim("the same number of messages under all three overflow policies", b.end().Done == overloaded.end().Done)
		assert.Equal(t, overloaded.end().created(), b.end().created())
	}
	claim("Nothing is lost", block.end().Dropped+block.end().Refused == 0)
	claim("as long as they would with an unbounded queue", near(block.MeanWait, overloaded.MeanWait, 0.01))
	claim("They now wait at the producer", block.end().Blocked > 100)
	claim("less than 3 s, but about a third of them are lost", drop.maxWait() < 3 && near(float64(drop.end().Dropped)/created, 1.0/3, 0.04))
	claim("the producer isn't told", drop.end().Refused == 0)
	claim("About a third of the messages are rejected", near(float64(refuse.end().Refused)/created, 1.0/3, 0.04) && refuse.end().Dropped == 0)
	claim("the others wait less than 4 s", refuse.maxWait() < 4)
}

func TestBacklogLessonChallenge(t *testing.T) {
	testflags.OnlySlow(t)
	_, section, _ := strings.Cut(lessons(t)["q1-why-queues"], "\n## Challenge\n")
	require.Contains(t, section, "with a limit of 10 or 5")
	figure := figuresOf(section)[0]
	for _, overflow := range []string{"block", "drop", "refuse"} {
		for _, limit := range []int{5, 10, 15, 20, 100} {
			link := figure.link(t, "overflow="+overflow, fmt.Sprint("queue-limit=", limit))
			v := judge(t, "why-queues", link)
			assert.Equal(t, overflow == "refuse" && limit <= 10, v.Solved, "%s: %s", link, v.Text)
		}
	}
}

func TestBacklogRejectsInvalidLinks(t *testing.T) {
	for link, want := range map[string]string{
		"steady/raft/1?v=8":                          "want a queue-simple run",
		"queue-simple/alone/1?v=8&set=duration=1h":   "at most 2m0s",
		"queue-simple/alone/1?v=8&set=overflow=drop": "also set queue-limit",
		"queue-simple/alone/1?v=8&set=burst=-1":      "burst: ",
	} {
		_, err := (&Engine{}).Call("backlog", fmt.Appendf(nil, `{"link":%q}`, link))
		assert.ErrorContains(t, err, want, link)
	}
}
