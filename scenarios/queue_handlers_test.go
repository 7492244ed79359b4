package scenarios_test

import (
	"math"
	"math/rand/v2"
	"strings"
	"testing"
	"time"

	"quorumlab/lab"
	"quorumlab/scenarios/comparison"
	"quorumlab/sim"
)

var chargeHandlers = map[string]func(*lab.Job){
	"acknowledge first": func(job *lab.Job) {
		job.Acknowledge()
		job.Work(100 * time.Millisecond) // a crash here loses the charge
		job.Effect("charge")
	},
	"acknowledge last": func(job *lab.Job) {
		job.Effect("charge")
		job.Work(100 * time.Millisecond) // a crash here causes a double charge
		job.Acknowledge()
	},
	"idempotent": func(job *lab.Job) {
		job.EffectOnce("charge", job.Text) // the bank deduplicates by this key
		job.Work(100 * time.Millisecond)
		job.Acknowledge()
	},
}

func shopWith(handler string) lab.Scenario {
	return lab.Queues{"orders": {Lease: 300 * time.Millisecond}}.Scenario(
		lab.Producer{Queue: "orders", Rate: 10},
		lab.Consumer{Queue: "orders", Prefetch: 20, Parallel: true}.Handle(chargeHandlers[handler]),
	)
}

// lab.Test crashes and pauses the consumer at each crash point in its handler.
func TestChargedOnce(t *testing.T) {
	scenario := shopWith("idempotent")
	scenario.Title = "An idempotent handler fails at each crash point"
	scenario.Expect = []lab.Expectation{lab.ExactlyOnce("orders", "charge")}
	lab.Test(t, scenario.WithSeeds(1))
}

// A fixed fault schedule can also distinguish the buggy handler from the correct one.
func TestPauseOutlastsTheLease(t *testing.T) {
	shop := func(handler string) lab.Scenario {
		scenario := lab.Queues{"orders": {Lease: time.Second}}.Scenario(
			lab.Producer{Queue: "orders", Rate: 2},
			lab.Consumer{Queue: "orders"}.Handle(chargeHandlers[handler]),
		)
		scenario.Title = "A consumer is paused for three seconds, and then the leader crashes"
		scenario.Seeds = 1
		scenario.Expect = []lab.Expectation{lab.ExactlyOnce("orders", "charge")}
		scenario.Schedule = sim.Schedule{
			sim.Pause{Span: sim.Between(2*time.Second, 5*time.Second), Target: "C2"},
			sim.Crash{Span: sim.Between(6*time.Second, 7*time.Second), Target: sim.Leader},
		}
		return scenario
	}
	for _, p := range lab.Protocols() {
		result := lab.Run(shop("acknowledge last"), p, 1)
		if !strings.Contains(result.Violation, "produced it 2 times") {
			t.Errorf("%s: the verdict is %v, want a double charge", p.Name, result.Verdict)
		}
	}
	lab.Test(t, shop("idempotent"))
}

// With r crashes per second, a handler survives for a time t with probability p = exp(-rt).
// Acknowledging first therefore loses a fraction 1-p of the charges. Acknowledging last takes 1/p
// attempts on average, each of which charges the card.
func TestThreeHandlers(t *testing.T) {
	// These times are in seconds. The first handler also waits for the response to its
	// acknowledgement.
	const work, answer = 0.1, 0.003
	lost := comparison.Formula{Name: "1 − exp(−rt)", Measure: comparison.Losses, At: func(r float64) float64 { return 100 * (1 - math.Exp(-r*(work+answer))) }}
	doubled := comparison.Formula{Name: "exp(rt) − 1", Measure: comparison.Duplicates, At: func(r float64) float64 { return 100 * (math.Exp(r*work) - 1) }}
	handlers, rates := []string{"acknowledge first", "acknowledge last", "idempotent"}, []float64{1, 2, 4}
	results := comparison.Test(t, comparison.Study{
		Title:     "A consumer crashes. How many charges are lost or repeated?",
		Scenario:  shopWith("idempotent"),
		Protocols: []lab.Protocol{lab.Raft},
		Vary:      comparison.VaryFunc("crashes per second", crashConsumerAtRandom, rates...),
		By:        comparison.VaryFunc("handler", func(s *lab.Scenario, name string) { s.Workload = shopWith(name).Workload }, handlers...),
		Measure:   []comparison.Measure{comparison.Losses, comparison.Duplicates},
		Formulas:  []comparison.Formula{lost, doubled},
		Seeds:     10,
	})
	for culprit, formula := range map[string]comparison.Formula{"acknowledge first": lost, "acknowledge last": doubled} {
		for _, handler := range handlers {
			for _, rate := range rates {
				got, want := results.At(lab.Raft, formula.Measure, rate, handler), formula.At(rate)
				if handler == culprit && (want < got.Low || want > got.High) {
					t.Errorf("%s, %v crashes per second: %v %v, want %.1f", handler, rate, got, formula.Measure, want)
				}
				if handler != culprit && got.Value != 0 {
					t.Errorf("%s, %v crashes per second: %v %v, want none", handler, rate, got, formula.Measure)
				}
			}
		}
	}
}

// crashConsumerAtRandom crashes C2 at exponentially distributed intervals, and restarts it 1 ms
// after each crash.
func crashConsumerAtRandom(s *lab.Scenario, perSecond float64) {
	const duration = 20 * time.Second
	s.Servers = 1
	s.Duration = duration
	s.Faults = func(r *rand.Rand, _ int) (crashes sim.Schedule) {
		uptime := func() time.Duration { return time.Duration(r.ExpFloat64() / perSecond * float64(time.Second)) }
		for at := uptime(); at < duration; at += time.Millisecond + uptime() {
			crashes = append(crashes, sim.Crash{Span: sim.Between(at, at+time.Millisecond), Target: "C2"})
		}
		return crashes
	}
}
