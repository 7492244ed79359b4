package evidence

import (
	"testing"

	"github.com/stretchr/testify/assert"
)

func TestOneDifferingRunProvesFaultTookEffect(t *testing.T) {
	run := func(hit int, x *Experiment) Evidence {
		e := Evidence{Runs: 1, Faults: []Fault{{Name: "clog", Listed: true, Planned: 1, Hit: hit, Experiment: x}}}
		e.AddHit("clog", hit)
		return e
	}
	judge := func(runs ...Evidence) Judgement {
		var sum Evidence
		for _, e := range runs {
			sum.Add(e)
		}
		return Judge(sum, Options{OutageExpected: true})
	}
	same := run(1, &Experiment{Hits: map[string]int{"clog": 1}})
	differs := run(0, &Experiment{Differs: true})

	assert.False(t, judge(same, same).Passes())
	assert.NotContains(t, judge(same, same).Summary, "clog")
	assert.True(t, judge(differs).Passes(), "the experiment must override the direct check")
	assert.True(t, judge(same, differs).Passes())
	assert.Equal(t, judge(same, differs), judge(differs, same))
}
