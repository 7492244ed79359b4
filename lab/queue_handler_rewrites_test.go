package lab

import (
	"fmt"
	"maps"
	"slices"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"quorumlab/internal/testing/testflags"
	"quorumlab/linearizability"
	"quorumlab/sim"
)

// harmlessRewrites lists the changes to a test that must not affect its verdict.
var harmlessRewrites = map[string]func(handlerDesign) handlerDesign{
	"retries call from another line": rewritesHandlers(retriesFromOtherLine),
	"retries start with a Get":       rewritesHandlers(getsBeforeRetry),
	"jobs start with a Get":          rewritesHandlers(func(h func(*Job)) func(*Job) { return inOrder(getConfig, h) }),
	"jobs start with a Work": rewritesHandlers(func(h func(*Job)) func(*Job) {
		return inOrder(func(j *Job) { j.Work(time.Millisecond) }, h)
	}),
	"handlers are wrapped":   rewritesHandlers(func(h func(*Job)) func(*Job) { return func(j *Job) { h(j) } }),
	"a scheduled delay":      withScheduledDelay,
	"two calls to Handle":    withTwoConsumers,
	"a shared Consumer":      func(d handlerDesign) handlerDesign { return withTwoConsumers(sharesConsumer(d)) },
	"consumers are reversed": func(d handlerDesign) handlerDesign { return withTwoConsumers(reversesConsumers(d)) },
	"the rewrites are combined": func(d handlerDesign) handlerDesign {
		d = rewritesHandlers(retriesFromOtherLine)(rewritesHandlers(getsBeforeRetry)(d))
		return withScheduledDelay(withTwoConsumers(sharesConsumer(d)))
	},
}

func getConfig(j *Job) { j.Get("config") }

func retriesFromOtherLine(h func(*Job)) func(*Job) {
	return func(j *Job) {
		if j.Attempt > 1 {
			h(j)
			return
		}
		h(j)
	}
}

func getsBeforeRetry(h func(*Job)) func(*Job) {
	return func(j *Job) {
		if j.Attempt > 1 {
			getConfig(j)
		}
		h(j)
	}
}

// rewritesHandlers returns a rewrite that changes the handler of every queue.
func rewritesHandlers(rewrite func(func(*Job)) func(*Job)) func(handlerDesign) handlerDesign {
	return func(d handlerDesign) handlerDesign {
		d.handler = rewrite(d.handler)
		if d.next != nil {
			d.next = rewrite(d.next)
		}
		d.more = maps.Clone(d.more)
		for queue, h := range d.more {
			if h != nil {
				d.more[queue] = rewrite(h)
			}
		}
		return d
	}
}

func withScheduledDelay(d handlerDesign) handlerDesign {
	delay := sim.CrashPoint{Span: sim.Between(0, 2*time.Second), Target: "C2", By: sim.ByDelay, Length: sim.Duration(time.Millisecond)}
	d.schedule = sim.Schedule{delay}
	return d
}

func withTwoConsumers(d handlerDesign) handlerDesign {
	d.consumers = 2
	return d
}

func sharesConsumer(d handlerDesign) handlerDesign {
	d.sharesConsumer = true
	return d
}

func reversesConsumers(d handlerDesign) handlerDesign {
	d.isReversed = true
	return d
}

// assertVerdicts asserts that each correct design passes, and that each wrong design loses or repeats an
// effect, with each of the named rewrites.
func assertVerdicts(t *testing.T, correct, wrong []handlerDesign, rewrites ...string) {
	for i, d := range slices.Concat(correct, wrong) {
		for _, name := range rewrites {
			t.Run(fmt.Sprintf("%s/%s/correct=%t", name, d.name, i < len(correct)), func(t *testing.T) {
				t.Parallel()
				r := runWithCrashPoints(harmlessRewrites[name](d).scenario())
				require.NoError(t, r.Err)
				if i < len(correct) {
					assert.Equal(t, linearizability.VerdictOK, r.Verdict, r.Violation)
				} else {
					assert.Regexp(t, `never produced it|produced it \d+ times`, r.Violation)
				}
			})
		}
	}
}

func TestHarmlessRewritesKeepEveryVerdict(t *testing.T) {
	testflags.OnlySlow(t)
	assertVerdicts(t, allCorrectDesigns(), allLossyDesigns(), slices.Sorted(maps.Keys(harmlessRewrites))...)
}

func TestHarmlessRewritesKeepVerdictsOfPathDesigns(t *testing.T) {
	quick := []string{"dead letter of two consumers", "dead letter's failed charge", "second charge", "breaker of three"}
	isOmitted := func(d handlerDesign) bool { return !slices.Contains(quick, d.name) }
	correct, wrong := slices.DeleteFunc(withSteps(true), isOmitted), slices.DeleteFunc(withSteps(false), isOmitted)
	require.Len(t, wrong, len(quick))
	assertVerdicts(t, correct, wrong, "retries call from another line", "a scheduled delay")
}

// Each worker is a closure of one function, and the setting that it captures decides whether it is correct.
var configurableWorkers = map[string]struct {
	queue  string
	worker func(isWrong bool) func(*Job)
}{
	"records the order as paid too early": {"orders", func(isWrong bool) func(*Job) {
		initial := map[bool]string{false: "pending", true: "paid"}[isWrong]
		return func(j *Job) {
			if j.Get("status/"+j.Text) != "paid" {
				j.Set("status/"+j.Text, initial)
				if tryChargeOnce(j, j.Text) != nil {
					j.Delete("status/" + j.Text)
					return
				}
				j.Set("status/"+j.Text, "paid")
			}
			j.Acknowledge()
		}
	}},
	"ignores an error": {"orders", func(isWrong bool) func(*Job) {
		return func(j *Job) {
			if tryChargeOnce(j, j.Text) == nil || isWrong {
				j.Acknowledge()
			}
		}
	}},
	"changes the key after a timeout": {"orders", func(isWrong bool) func(*Job) {
		return func(j *Job) {
			key := j.Text
			for range 2 {
				if tryChargeOnce(j, key) == nil {
					j.Acknowledge()
					return
				}
				if isWrong {
					key += "/again"
				}
			}
		}
	}},
	"drops a dead letter": {"dead", func(isWrong bool) func(*Job) {
		table := map[bool]string{false: "failed", true: "seen"}[isWrong]
		return inOrder(setsRow(table, "yes"), dropMessage)
	}},
	"ignores a dead letter's error": {"dead", func(isWrong bool) func(*Job) {
		return func(j *Job) {
			if tryChargeOnce(j, j.Text) == nil || isWrong {
				j.Acknowledge()
			}
		}
	}},
}

func TestOneWrongClosureIsFound(t *testing.T) {
	workers, seeds := testflags.SlowAmount(2, 3), testflags.SlowAmount(uint64(1), 4)
	for name, c := range configurableWorkers {
		for wrong := -1; wrong < workers; wrong++ { // with -1, every worker is correct
			t.Run(fmt.Sprint(name, "/", wrong), func(t *testing.T) {
				t.Parallel()
				queues := Queues{"orders": {Lease: time.Second}}
				clients := []QueueClient{Producer{Queue: "orders", Rate: 10}}
				if c.queue == "dead" {
					queues = Queues{"orders": {Lease: time.Second, DeliveryLimit: 3, DeadLetters: "dead"}, "dead": {Lease: time.Second}}
					clients = append(clients, Consumer{Queue: "orders"}.Handle(chargeOnce))
				}
				for i := range workers {
					clients = append(clients, Consumer{Queue: c.queue}.Handle(c.worker(i == wrong)))
				}
				s := queues.Scenario(clients...)
				s.Servers, s.Duration = 1, time.Second
				s.Expect = []Expectation{ExactlyOnce("orders", "charge")}
				for seed := range seedsBetween(1, seeds) {
					r := new(handlerWatch).simulateSeed(s, Raft, seed, nil)
					require.NoError(t, r.Err)
					assert.Equal(t, wrong >= 0, r.Violation != "", "seed %d: %s", seed, r.Violation)
				}
			})
		}
	}
}

// In some orders, the queue's rotation takes a failing message to the worker with the lowest limit first.
func TestOrderOfWorkersWithDifferentLimitsKeepsVerdict(t *testing.T) {
	testflags.OnlySlow(t)
	worker := func(limit int, giveUp func(*Job)) QueueClient {
		return Consumer{Queue: "orders"}.Handle(func(j *Job) {
			if tryChargeOnce(j, j.Text) == nil {
				j.Acknowledge()
			} else if j.Attempt >= limit {
				giveUp(j)
			}
		})
	}
	for _, order := range [][]int{{0, 1, 2}, {0, 2, 1}, {1, 0, 2}, {1, 2, 0}, {2, 0, 1}, {2, 1, 0}} {
		for isWrong, giveUp := range map[bool]func(*Job){false: saveAndDrop, true: dropMessage} {
			all := []QueueClient{worker(5, saveAndDrop), worker(2, saveAndDrop), worker(3, giveUp)}
			s := Queues{"orders": {Lease: time.Second}}.Scenario(Producer{Queue: "orders", Rate: 2}, all[order[0]], all[order[1]], all[order[2]])
			s.Servers, s.Duration = 1, 3*time.Second
			s.Expect = []Expectation{ExactlyOnce("orders", "charge")}
			r := runWithCrashPoints(s)
			require.NoError(t, r.Err)
			assert.Equal(t, isWrong, r.Violation != "", "%v: %s", order, r.Violation)
		}
	}
}
