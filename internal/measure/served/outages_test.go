package served

import (
	"testing"
	"time"

	"github.com/stretchr/testify/assert"

	"quorumlab/lab/workload"
)

func TestPauseIsGapButNoOutage(t *testing.T) {
	r := runOf(nil, succeeded(1, 1000, 5300))
	r.ClientPauses = []Pause{{workload.ClientID(1), Span{1200 * ms, 3000 * ms}}, {workload.ClientID(1), Span{3010 * ms, 5000 * ms}}}
	assert.Equal(t, []Span{{1000 * ms, 1200 * ms}, {5000 * ms, 5300 * ms}}, r.Outages(DefaultOutage))
	longest, _ := r.LongestGap()
	assert.Equal(t, Span{1000 * ms, 5300 * ms}, longest)

	r.ClientPauses = []Pause{{workload.ClientID(2), Span{1200 * ms, 5250 * ms}}}
	assert.Equal(t, []Span{longest}, r.Outages(DefaultOutage), "another client is paused")
}

func TestOnlyPromptReadsAreIgnored(t *testing.T) {
	r := runOf(nil, succeeded(1, 1000, 1160), succeeded(2, 1080, 1084), succeeded(2, 3000, 4000))
	r.IgnoredReads = map[RequestID]bool{{2, 1080 * ms}: true, {2, 3000 * ms}: true}
	assert.Equal(t, []Span{{1000 * ms, 1160 * ms}, {3000 * ms, 4000 * ms}}, r.Outages(DefaultOutage))
}

func TestGapIsDoubtfulOnlyIfRequestsAreSlowAndSparse(t *testing.T) {
	gap := Span{1300 * ms, 1600 * ms}
	doubtful := func(operations ...workload.Operation) time.Duration {
		return runOf(nil, operations...).dueToSlowResponses(gap, 30*ms, DefaultOutage)
	}
	assert.Equal(t, gap.Length(), doubtful(succeeded(1, 1000, 1300), succeeded(1, 1300, 1600), succeeded(1, 1600, 1608)), "the earlier request is slow")
	assert.Equal(t, gap.Length(), doubtful(succeeded(1, 1300, 1600), succeeded(1, 1600, 1900)), "the later request is slow")
	assert.Zero(t, doubtful(succeeded(1, 1300, 1600), succeeded(1, 1600, 1608)), "an outage between prompt responses")

	// Responses take 10 ms before the gap and 300 ms after it, because of either a backlog or a slow network.
	slowingDown := func(interval time.Duration) (all []workload.Operation) {
		for called := 900 * ms; called+10*ms <= gap.Start; called += interval {
			all = append(all, succeeded(2, called/ms, called/ms+10))
		}
		for called := gap.Start - 10*ms + interval; called < gap.Start; called += interval {
			all = append(all, succeeded(2, called/ms, 1601))
		}
		return append(all, succeeded(1, 1300, 1600), succeeded(1, 1600, 1900))
	}
	assert.Equal(t, gap.Length(), doubtful(slowingDown(10*ms)...), "no request was in flight")
	assert.InDelta(t, 30*ms, doubtful(slowingDown(ms)...), float64(time.Microsecond), "the requests in flight were all held up")
}
