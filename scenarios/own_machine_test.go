package scenarios_test

import (
	"fmt"
	"math"
	"math/rand/v2"
	"strings"
	"testing"
	"time"

	"github.com/anishathalye/porcupine"
	"github.com/stretchr/testify/require"

	"quorumlab/lab"
	"quorumlab/linearizability"
	"quorumlab/rsm"
	"quorumlab/sim"
)

// lockService is a replicated lock. If it is careless, any user can release the lock.
type lockService struct {
	holder   string
	careless bool
}

func (l *lockService) Apply(command []byte) []byte {
	verb, user, _ := strings.Cut(string(command), " ")
	mayRelease := l.holder == user || l.careless
	switch {
	case verb == "acquire" && l.holder == "":
		l.holder = user
	case verb == "release" && mayRelease:
		l.holder = ""
	case verb == "holder":
		return l.Read(command)
	default:
		return []byte("denied")
	}
	return []byte("ok")
}

func (l *lockService) Read([]byte) []byte { return []byte(l.holder) }
func (l *lockService) Snapshot() []byte   { return []byte(l.holder) }

func (l *lockService) Restore(snapshot []byte) error {
	l.holder = string(snapshot)
	return nil
}

// lockScenario has an outage that is long enough for requests to time out.
func lockScenario(careless bool) lab.Scenario {
	next := func(r *rand.Rand, _ int) lab.Invocation {
		user := r.IntN(2)
		command := []string{"holder", fmt.Sprint("acquire ", user), fmt.Sprint("release ", user)}[r.IntN(3)]
		return lab.Invocation{Command: []byte(command), ReadOnly: command == "holder"}
	}
	return lab.Scenario{
		Title:    "All servers of a lock service crash for two seconds",
		Seeds:    1,
		Duration: 4 * time.Second,
		Schedule: sim.Schedule{sim.Crash{Span: sim.Between(time.Second, 3*time.Second), Target: sim.All}},
		Workload: lab.Workload{
			Machine: func() rsm.StateMachine { return &lockService{careless: careless} },
			Client:  func() lab.Operations { return next },
		},
	}
}

// specifyLock returns the next holder of a lock, and the response to a command such as "acquire 1".
func specifyLock(holder, command string) (next, response string) {
	switch verb, user, _ := strings.Cut(command, " "); {
	case verb == "holder":
		return holder, holder
	case verb == "acquire" && holder == "":
		return user, "ok"
	case verb == "release" && holder == user:
		return "", "ok"
	}
	return holder, "denied"
}

var lockModel = linearizability.Own("lock", "", specifyLock, func(command string) bool { return command == "holder" })

func TestModelFindsALogicError(t *testing.T) {
	correct, careless := lockScenario(false), lockScenario(true)
	correct.Workload.Model = lockModel
	careless.Workload.Model = lockModel
	careless.WantViolation = "Linearizability"
	t.Run("correct", func(t *testing.T) { lab.Test(t, correct) })
	t.Run("careless", func(t *testing.T) { lab.Test(t, careless) })
}

// satisfies checks each run's history against a model whose inputs and outputs are strings.
func satisfies(model porcupine.Model) lab.Expectation {
	return lab.Check("the history satisfies the model", func(t *lab.CheckT, r *lab.Result) {
		var history []porcupine.Operation
		for _, o := range r.History() {
			if o.Outcome == linearizability.OutcomeUnknown {
				o.Output, o.Return = nil, math.MaxInt64
			}
			if o.Outcome != linearizability.OutcomeFailed {
				history = append(history, porcupine.Operation{
					ClientId: o.Client, Input: o.Input.String(), Output: o.Output, Call: o.Call, Return: o.Return,
				})
			}
		}
		require.Equal(t, porcupine.Ok, porcupine.CheckOperationsTimeout(model, history, time.Minute))
	})
}

func TestPorcupineModelFindsALogicError(t *testing.T) {
	model := porcupine.Model{
		Init: func() any { return "" },
		Step: func(state, input, output any) (bool, any) {
			next, response := specifyLock(state.(string), input.(string))
			return output == nil || output == response, next
		},
	}
	correct, careless := lockScenario(false), lockScenario(true)
	correct.Expect = []lab.Expectation{satisfies(model)}
	careless.Expect = correct.Expect
	careless.WantViolation = "the history satisfies the model"
	t.Run("correct", func(t *testing.T) { lab.Test(t, correct) })
	t.Run("careless", func(t *testing.T) { lab.Test(t, careless) })
}
