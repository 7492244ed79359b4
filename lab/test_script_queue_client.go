package lab

import (
	"errors"
	"time"

	"quorumlab/lab/internal/schedules"
	"quorumlab/lab/workload"
	"quorumlab/mq"
	"quorumlab/node"
	"quorumlab/rsm"
	"quorumlab/scenarios/mqjudge"
)

const notAQueue = "the servers of this script replicate no message queue: use NewQueueScript, or set the Workload to lab.Messaging{}.Workload()"

// scriptMessaging returns what the workload was made from, if that was a Messaging.
func (p *plan) scriptMessaging() Messaging {
	if p.Workload.Driver == nil {
		return Messaging{}
	}
	ctx := p.driverContext(schedules.Servers(p.Servers), new(uint64), func() time.Duration { return 0 })
	if d, ok := p.Workload.Driver(ctx).(messagingDriver); ok {
		return d.Configuration()
	}
	return Messaging{}
}

// declare makes the declarations of the scenario.
func (s *Script) declare() {
	s.t.Helper()
	declarations := s.plan.scriptMessaging().Declarations
	if len(declarations) == 0 {
		return
	}
	c := s.Client()
	for _, d := range declarations {
		c.must(d)
	}
}

// declarations returns those that may have taken effect.
func (s *Script) declarations() (all []mq.Command) {
	if s.transcript == nil {
		return nil
	}
	for _, a := range s.transcript.Asked {
		switch a.Command.(type) {
		case mq.DeclareQueue, mq.DeclareLog, mq.DeclareExchange, mq.Bind:
			if a.End == 0 || responseError(a.Answer) == nil {
				all = append(all, a.Command)
			}
		}
	}
	return all
}

func (s *Script) topology() mqjudge.Topology { return mqjudge.NewTopology(s.declarations()) }

// queueClient makes the client of a queue, an exchange or a log.
func (s *Script) queueClient() *ScriptClient {
	s.t.Helper()
	if s.transcript == nil {
		s.t.Fatalf(notAQueue)
	}
	s.keepsTime = true
	return s.Client()
}

func (c *ScriptClient) consumerID() mq.ConsumerID { return mq.ConsumerID(c.number) }

// responseError returns the error in the answer to any command, or nil.
func responseError(answer []byte) error {
	if len(answer) > 0 && answer[0] == 0 {
		return nil
	}
	return mq.Acknowledge{}.Result(answer) // all commands encode errors in the same way
}

// try sends a command to the queue, and waits for the answer.
func (c *ScriptClient) try(command mq.Command) (answer []byte, err error) {
	c.script.t.Helper()
	r := c.startRaw(mq.Encode(command), command.ReadOnly())
	if !r.Wait() {
		return nil, ErrNoAnswer
	}
	return r.answer, responseError(r.answer)
}

// must is try for a command that has to succeed.
func (c *ScriptClient) must(command mq.Command) []byte {
	s := c.script
	s.t.Helper()
	answer, err := c.try(command)
	s.requireSuccess(command, err)
	return answer
}

func (s *Script) requireSuccess(command mq.Command, err error) {
	s.t.Helper()
	if err != nil {
		s.t.Fatalf("%s: %s (at %v)", visible(s.describeCommand(command)), visible(err.Error()), s.Now())
	}
}

// scriptProducers is added to the numbers of clients, to leave the small producer IDs to [Ask].
const scriptProducers = 1 << 32

// publish publishes a message, with a number if a queue may need one. A message without an answer leaves its
// number to the next one. So the queue recognizes a repetition, and refuses another message if it has the first.
func (c *ScriptClient) publish(p mq.Publish) error {
	c.script.t.Helper()
	if !c.script.needsNumber(p) {
		_, err := c.try(p)
		return err
	}
	p.Number = mq.Number{Producer: scriptProducers + mq.ProducerID(c.number), Sequence: c.published + 1}
	_, err := c.try(p)
	if errors.Is(err, mq.ErrSequenceReused) {
		c.published++
		p.Number.Sequence++
		_, err = c.try(p)
	}
	if err == nil {
		c.published++
	}
	return err
}

func (c *ScriptClient) mustPublish(p mq.Publish) {
	c.script.t.Helper()
	c.script.requireSuccess(p, c.publish(p))
}

// needsNumber reports whether a message may reach a queue that takes only numbered ones.
func (s *Script) needsNumber(p mq.Publish) bool {
	for name, o := range s.topology().Queues {
		if o.Contract == mq.EffectivelyOnce && (p.Exchange != "" || p.Key == name) {
			return true
		}
	}
	return false
}

// queueQuery is a command whose answer has a result.
type queueQuery[R any] interface {
	mq.Command
	Result(answer []byte) (R, error)
}

// mustQuery is must with the result.
func mustQuery[R any](c *ScriptClient, query queueQuery[R]) R {
	c.script.t.Helper()
	result, _ := query.Result(c.must(query)) // must has reported the error
	return result
}

// timekeeper is a client that sends empty commands. The queue's time advances only between two commands of
// one leader, so without them no lease would end while a script waits after a crash.
type timekeeper struct {
	workload.Idle
	env     node.Env
	session *mq.Session
}

const (
	tickInterval = 100 * time.Millisecond
	tickTimer    = sessionTimer + 1
)

// startTimekeeper adds the timekeeper when a script of a queue first waits.
func (s *Script) startTimekeeper() {
	if !s.keepsTime || s.hasTimekeeper {
		return
	}
	s.hasTimekeeper = true
	s.act(func(s *Script) {
		times := s.plan.times
		config := mq.ClientConfig{Servers: s.servers, TryTimeout: times.try, Pause: times.pause}
		s.clients = append(s.clients, nil) // it takes a number
		s.sim.world.AddClient(func(env node.Env) node.Handler {
			return &timekeeper{env: env, session: mq.NewSession(env, config, sessionTimer)}
		})
	})
}

// Start implements node.Handler.
func (t *timekeeper) Start() { t.session.Ask(mq.Batch{}) }

// Receive implements node.Handler.
func (t *timekeeper) Receive(from node.ID, m node.Message) {
	if reply, ok := m.(rsm.Reply); ok {
		if _, ok := t.session.Receive(from, reply); ok {
			t.env.SetTimer(tickTimer, tickInterval)
		}
	}
}

// Timeout implements node.Handler.
func (t *timekeeper) Timeout(timer node.Timer) {
	if timer == tickTimer {
		t.Start()
	} else {
		t.session.Timeout()
	}
}

// transcriber is a driver that records what its clients saw.
type transcriber interface {
	Transcript() (*mqjudge.Transcript, []Role)
}

// addFigure gives the repetition of a script the driver that draws the queue.
func (s *Script) addFigure(again *Script) {
	declared := s.declarations()
	if len(declared) == 0 {
		return
	}
	// The picture begins to move at the last declaration in the list, and a script declares at any time.
	declared = append(declared, declared[0])
	ctx := workload.Context{Servers: s.servers, Loads: make([]Load, len(s.clients)), Now: again.Now}
	driver := Messaging{Declarations: declared}.Workload().Driver(ctx)
	again.sim.driver = plugIn{driver}
	again.transcript, _ = driver.(transcriber).Transcript()
}
