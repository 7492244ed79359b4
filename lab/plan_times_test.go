package lab

import (
	"testing"
	"time"

	"github.com/stretchr/testify/assert"

	"quorumlab/sim"
)

func TestFaultsExtendDefaultDurationOfQueueScenario(t *testing.T) {
	const second = time.Second
	partition := func(start, end time.Duration) sim.Schedule {
		return sim.Schedule{sim.Partition{Span: sim.Between(start, end), Side: "S1"}}
	}
	for name, c := range map[string]struct {
		edit func(*Scenario)
		want time.Duration
	}{
		"no faults":         {func(*Scenario) {}, 10 * second},
		"early fault":       {func(s *Scenario) { s.Schedule = partition(second, 5*second) }, 10 * second},
		"late fault":        {func(s *Scenario) { s.Schedule = partition(6*second, 10*second) }, 15 * second},
		"permanent fault":   {func(s *Scenario) { s.Schedule = partition(6*second, 0) }, 11 * second},
		"longer Settle":     {func(s *Scenario) { s.Schedule, s.Settle = partition(6*second, 10*second), 4*second }, 16 * second},
		"explicit Duration": {func(s *Scenario) { s.Schedule, s.Duration = partition(6*second, 10*second), 11*second }, 11 * second},
		"default restated":  {func(s *Scenario) { s.Schedule, s.Duration = partition(6*second, 10*second), 10*second }, 15 * second},
		"duration setting": {func(s *Scenario) {
			s.Schedule, s.Set = partition(6*second, 10*second), map[string]string{"duration": "10s"}
		}, 10 * second},
		"expectation": {func(s *Scenario) { s.Expect = []Expectation{AnswersWithin(sim.Between(second, 20*second), second)} }, 20 * second},
	} {
		s := Queues{"q": {}}.Scenario(Producer{Queue: "q", Rate: 10}, Consumer{Queue: "q"})
		c.edit(&s)
		got, _ := s.PlannedDuration(1)
		assert.Equal(t, c.want, got, name)
	}
}
