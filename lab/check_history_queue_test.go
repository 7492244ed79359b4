package lab

import (
	"maps"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"quorumlab/internal/testing/testflags"
	"quorumlab/linearizability"
	"quorumlab/mq"
	"quorumlab/node"
	"quorumlab/rsm"
	"quorumlab/sim"
)

// queueStyle specifies how a queueServer differs from the simplest correct server.
type queueStyle struct {
	speed       time.Duration // factor by which its timestamps are too large
	noSessions  bool          // it applies every copy of a request
	isHasty     bool          // it stores its log, but responds before the disk has synced
	declaration mq.Command    // it applies this command when it starts
	// execute, if non-nil, replaces the call to the server's run method.
	execute func(s *queueServer, c mq.Command) []byte
}

// queueServer is a single server for a message queue.
type queueServer struct {
	queueStyle
	env     node.Env
	machine rsm.StateMachine
	term    uint64
	last    map[rsm.ClientID]rsm.Reply
	cache   map[string][]byte
}

func (s *queueServer) Timeout(node.Timer)      {}
func (s *queueServer) Synced(node.Sync, error) {}

func (s *queueServer) Start() {
	s.term = uint64(s.env.Now()) + 1
	data, _ := s.env.Disk().Read("log")
	for len(data) > 0 && len(data) > int(data[0]) {
		s.machine.Apply(data[1 : 1+data[0]])
		data = data[1+data[0]:]
	}
	if s.declaration != nil {
		s.run(s.declaration)
	}
}

func (s *queueServer) run(c mq.Command) []byte {
	if c.ReadOnly() {
		return s.machine.Read(mq.Encode(c))
	}
	command := s.machine.(rsm.Stamper).Stamp(mq.Encode(c), s.term, max(1, s.speed)*s.env.Now())
	if s.isHasty {
		s.env.Disk().Append("log", append([]byte{byte(len(command))}, command...))
		s.env.Disk().Sync()
	}
	return s.machine.Apply(command)
}

func (s *queueServer) Receive(from node.ID, m node.Message) {
	r := m.(rsm.Request)
	reply := s.last[r.Client]
	if r.Sequence > reply.Sequence || s.noSessions {
		reply = rsm.Reply{Client: r.Client, Sequence: r.Sequence}
		if c, _ := mq.Decode(r.Command); s.execute != nil {
			reply.Result = s.execute(s, c)
		} else {
			reply.Result = s.run(c)
		}
		s.last[r.Client] = reply
	}
	s.env.Send(from, reply)
}

func (style queueStyle) protocol() Protocol {
	return Protocol{Name: "single", Server: func(_ []node.ID, machine func() rsm.StateMachine, _ Settings) node.Factory {
		return func(env node.Env) node.Handler {
			return &queueServer{queueStyle: style, env: env, machine: machine(), last: make(map[rsm.ClientID]rsm.Reply), cache: make(map[string][]byte)}
		}
	}}
}

func (style queueStyle) scripted() Scenario {
	s := scriptedQueue(style.protocol())
	s.Servers = 1
	s.Set = map[string]string{"sync": "50ms"}
	return s
}

func workPublish(body string) mq.Publish {
	return mq.Publish{Key: "work", Messages: [][]byte{[]byte(body)}}
}

// loseRecords crashes the server shortly after it has confirmed two records.
func loseRecords(pause time.Duration) func(*Script) {
	return func(s *Script) {
		log := s.Log("events")
		s.Wait(time.Second)
		log.Append("k", "a")
		log.Append("k", "b")
		_, _ = Ask(s, mq.Fetch{Log: "events", Max: 10})
		s.Wait(pause)
		s.Crash("S1")
		s.Restart("S1")
		_, _ = Ask(s, mq.DescribeLog{Log: "events"})
	}
}

func TestReplayDetectsLostRecords(t *testing.T) {
	hasty := queueStyle{isHasty: true}.scripted()
	r, complaint := playScript(hasty, loseRecords(time.Second))
	require.Empty(t, complaint)
	assert.Contains(t, r.Evidence().Invariants, appliedOnce)

	for _, checker := range []linearizability.Checker{"", linearizability.CheckerFast, linearizability.CheckerPorcupine} {
		_, complaint = playScript(hasty.WithChecker(checker), loseRecords(time.Microsecond))
		assert.Contains(t, complaint, "Applied Once: C1 sent ", checker)
	}
	hasty.WantViolation = appliedOnce
	_, complaint = playScript(hasty, loseRecords(time.Microsecond))
	assert.Empty(t, complaint)
}

func TestSummaryNotesThatReplayDidNotRun(t *testing.T) {
	play := func(s *Script) { s.Queue("work", mq.QueueOptions{}).Publish("a") }
	r, _ := playScript(scriptedQueue(Raft).OutsideOnly(), play)
	require.NotEmpty(t, r.Evidence().Linearizable)
	assert.Contains(t, notesOfRun(r), noQueueLog)

	r, _ = playScript(scriptedQueue(Raft), play)
	assert.NotContains(t, notesOfRun(r), noQueueLog)
}

func TestReplayNeedsTheReplicas(t *testing.T) {
	forgetful := queueStyle{}.scripted()
	forgetful.Protocols[0].Guarantees.MayForget = true
	for name, s := range map[string]Scenario{"OutsideOnly": scriptedQueue(Raft).OutsideOnly(), "MayForget": forgetful} {
		play := func(s *Script) { s.Queue("work", mq.QueueOptions{Expires: time.Hour}).Publish("a") }
		r, complaint := playScript(s, play)
		require.Empty(t, complaint, name)
		assert.NotContains(t, r.Evidence().Invariants, appliedOnce, name)
		assert.Empty(t, r.Evidence().Linearizable, name)
		assert.Contains(t, notesOfRun(r), "Only the servers were checked", name)

		s.WantViolation = appliedOnce
		_, complaint = playScript(s, play)
		assert.Contains(t, complaint, "no check named", name)
	}
}

func notesOfRun(r *Result) string {
	return strings.Join(slices.Sorted(maps.Keys(r.Evidence().Notes)), "\n")
}

func TestNotesOnUnsupportedOptionsMentionTheReplay(t *testing.T) {
	for want, options := range map[string]mq.QueueOptions{
		"the delivery rules were skipped":  {Expires: time.Hour},
		"some delivery rules were skipped": {DeadLetterExchange: "x"},
	} {
		r, complaint := playScript(scriptedQueue(Raft), func(s *Script) {
			x := s.Exchange("x", mq.Fanout)
			x.Bind(s.Queue("first"), "")
			x.Bind(s.Queue("second"), "")
			s.Queue("work", options).Publish("a")
		})
		require.Empty(t, complaint)
		assert.Contains(t, notesOfRun(r), "Porcupine confirmed every response against the reference queue, but "+want)
		assert.NotContains(t, notesOfRun(r), "Only ")
		assert.NotEmpty(t, r.Evidence().Linearizable)
	}
}

// restartDuring restarts a client after the service has applied its command, but before the response
// arrives. The client then resends the same request.
func restartDuring(s *Script, command mq.Command, meanwhile func()) {
	c := s.Client()
	end := s.Begin(sim.Filter{From: sim.All, To: "C2", Drop: 1})
	r := c.Start(mq.Encode(command))
	s.Wait(300 * time.Millisecond)
	s.Crash("C2")
	meanwhile()
	end()
	s.Restart("C2")
	r.must("resend")
}

var receiveWork = mq.Receive{Queue: "work", Consumer: 7, Max: 1}

// These scripts use correct servers in ways that the delivery rules do not expect.
func TestReplayOverrulesTheRulesForBuiltInServers(t *testing.T) {
	leaseOf := func(s *Script) []mq.Lease {
		s.Queue("work").Publish("a")
		received, _ := Ask(s, receiveWork)
		return []mq.Lease{received.Deliveries[0].Lease}
	}
	for name, play := range map[string]func(*Script){
		"another consumer's lease": func(s *Script) {
			assert.ErrorIs(t, Tell(s, mq.Acknowledge{Queue: "work", Consumer: 8, Leases: leaseOf(s)}), mq.ErrNotHolder)
		},
		"unknown lease": func(s *Script) {
			s.Queue("work").Publish("a")
			assert.ErrorIs(t, Tell(s, mq.Acknowledge{Queue: "work", Consumer: 8, Leases: []mq.Lease{{Message: 100, Attempt: 1}}}), mq.ErrUnknownLease)
		},
		"long extension": func(s *Script) {
			leases := leaseOf(s)
			s.Wait(time.Second)
			_, err := Ask(s, mq.Extend{Queue: "work", Consumer: 7, Leases: leases, Timeout: 12 * time.Hour})
			assert.ErrorIs(t, err, mq.ErrBadOption)
		},
		"recreated queue": func(s *Script) {
			q := s.Queue("work", mq.QueueOptions{Lease: time.Second})
			q.Publish("a")
			q.Receive().Acknowledge()
			_, _ = Ask(s, mq.DeleteQueue{Queue: "work"})
			_, _ = Ask(s, mq.DeclareQueue{Queue: "work", Options: mq.QueueOptions{Lease: time.Minute}})
			q.Publish("b")
			q.Receive().Acknowledge()
		},
		"recreated exchange": func(s *Script) {
			x := s.Exchange("x", mq.Direct)
			x.Bind(s.Queue("work"), "k")
			_ = Tell(s, mq.DeleteExchange{Exchange: "x"})
			_, _ = Ask(s, mq.DeclareExchange{Exchange: "x", Type: mq.Direct})
			x.Publish("k", "a")
		},
		"recreated log": func(s *Script) {
			l := s.Log("events")
			l.Append("k", "a")
			_ = Tell(s, mq.DeleteLog{Log: "events"})
			_, _ = Ask(s, mq.DeclareLog{Log: "events"})
			l.Append("k", "b")
		},
		"one body with and without a TTL": func(s *Script) {
			dead, q := s.Queue("dead"), s.Queue("work", mq.QueueOptions{DeadLetters: "dead"})
			expiring := workPublish("ping")
			expiring.TTL = time.Second
			_, _ = Ask(s, expiring)
			s.Wait(2 * time.Second)
			dead.Receive().Acknowledge()
			q.Publish("ping")
			q.Receive().Acknowledge()
		},
	} {
		r, complaint := playScript(scriptedQueue(Raft), play)
		if assert.Empty(t, complaint, name) {
			assert.Contains(t, r.Evidence().Invariants, appliedOnce, name)
		}
	}
}

func TestReplayOmitsWriteSentAsRead(t *testing.T) {
	s := scriptedQueue(Raft)
	s.Set = map[string]string{"reads": "quorum"}
	r, complaint := playScript(s, func(s *Script) {
		s.Queue("work").Publish("a")
		purge := mq.Purge{Queue: "work"}
		_, err := purge.Result(s.Read(mq.Encode(purge)))
		assert.ErrorIs(t, err, mq.ErrMalformed)
	})
	require.Empty(t, complaint)
	assert.Contains(t, r.Evidence().Invariants, appliedOnce)
}

func TestResentRequestIsOneOperation(t *testing.T) {
	repeat := func(command mq.Command) func(*Script) {
		return func(s *Script) {
			s.Queue("work").Publish("a")
			c := s.Client()
			c.Do(mq.Encode(command))
			c.Repeat()
		}
	}
	for name, play := range map[string]func(*Script){
		"repeated publish": repeat(workPublish("b")),
		"repeated receive": repeat(receiveWork),
		"restart during a declaration": func(s *Script) {
			q := s.Queue("work")
			restartDuring(s, mq.DeclareQueue{Queue: "other"}, func() { q.Publish("a") })
		},
		"restart during a receive": func(s *Script) {
			q := s.Queue("work")
			q.Publish("a")
			restartDuring(s, receiveWork, func() {
				q.Publish("b")
				q.Receive().Acknowledge()
			})
		},
	} {
		for _, s := range []Scenario{scriptedQueue(Paxos), queueStyle{}.scripted()} {
			r, complaint := playScript(s, play)
			if assert.Empty(t, complaint, name) {
				assert.Contains(t, r.Evidence().Invariants, appliedOnce, name)
				for _, a := range r.clients.queueRequests {
					assert.NotZero(t, a.End, "%s: every response must be recorded", name)
				}
			}
		}
	}
	for _, command := range []mq.Command{workPublish("b"), mq.Join{Log: "events", Group: "g", Member: 7}} {
		_, complaint := playScript(queueStyle{noSessions: true}.scripted(), func(s *Script) {
			s.Log("events").Append("k", "a")
			s.Queue("work")
			c := s.Client()
			c.Do(mq.Encode(command))
			_ = Tell(s, mq.Leave{Log: "events", Group: "g", Member: 7})
			c.Repeat()
			_, _ = Ask(s, mq.DescribeGroup{Log: "events", Group: "g"})
		})
		assert.Regexp(t, "Applied Once|Duplicate Message|Unexpected Message|Statistics", complaint, "%T on a server without sessions", command)
	}
}

// The replay takes its timestamps from the log, so it must not excuse a wrong clock.
func TestRulesStillDetectFastClock(t *testing.T) {
	for want, play := range map[string]func(*Script){
		"Group Session": func(s *Script) {
			s.Log("events").Append("k", "a")
			joined, _ := Ask(s, mq.Join{Log: "events", Group: "g", Member: 7, SessionTimeout: time.Second})
			s.Wait(300 * time.Millisecond)
			_ = Tell(s, mq.Heartbeat{Log: "events", Group: "g", Member: 7, Generation: joined.Generation})
		},
		"Gateway": func(s *Script) {
			s.Queue("work")
			opened, _ := Ask(s, mq.KeepAlive{Timeout: time.Second})
			s.Wait(300 * time.Millisecond)
			_, _ = Ask(s, mq.KeepAlive{Gateway: opened.Gateway, Timeout: time.Second})
		},
		"Lease Exclusion": func(s *Script) {
			q := s.Queue("work", mq.QueueOptions{Lease: time.Second})
			q.Publish("a")
			q.Receive()
			s.Wait(300 * time.Millisecond)
			again := s.Queue("work").Receive()
			s.Wait(time.Millisecond)
			again.Acknowledge()
		},
	} {
		_, complaint := playScript(queueStyle{speed: 10}.scripted(), play)
		assert.Contains(t, complaint, want+": ")
	}
}

// unusualServers are correct, although their logs differ from the clients' commands.
var unusualServers = map[string]queueStyle{
	"declares at boot": {declaration: mq.DeclareQueue{Queue: "work"}},
	"batches": {execute: func(s *queueServer, c mq.Command) []byte {
		if _, isBatch := c.(mq.Batch); isBatch || c.ReadOnly() {
			return s.run(c)
		}
		var batch mq.Batch
		batch.Add(c)
		results, _ := batch.Result(s.run(batch))
		return results[0]
	}},
	"limits receives": {execute: func(s *queueServer, c mq.Command) []byte {
		if receive, ok := c.(mq.Receive); ok {
			receive.Max = 1
			c = receive
		}
		return s.run(c)
	}},
	"limits fetches": {execute: func(s *queueServer, c mq.Command) []byte {
		if fetch, ok := c.(mq.Fetch); ok {
			fetch.Max = 1
			c = fetch
		}
		return s.run(c)
	}},
	"rejects a write": {execute: func(s *queueServer, c mq.Command) []byte {
		if _, ok := c.(mq.DeleteLog); ok {
			return []byte{byte(mq.ErrInUse)}
		}
		return s.run(c)
	}},
	"rejects a read": {execute: func(s *queueServer, c mq.Command) []byte {
		if _, ok := c.(mq.DescribeProducer); ok {
			return []byte{byte(mq.ErrMalformed)}
		}
		return s.run(c)
	}},
	"remembers declarations": {execute: func(s *queueServer, c mq.Command) []byte {
		if _, ok := c.(mq.DeclareQueue); !ok {
			return s.run(c)
		}
		if known := s.cache[string(mq.Encode(c))]; known != nil {
			return known
		}
		created := s.run(c)
		s.cache[string(mq.Encode(c))] = append(slices.Clone(created[:1]), 0)
		return created
	}},
}

// useEverything sends each command that one of the unusualServers treats specially.
func useEverything(s *Script) {
	q, log := s.Queue("work"), s.Log("audit")
	_, _ = Ask(s, mq.DeclareQueue{Queue: "work"})
	for _, body := range []string{"a", "b", "c"} {
		q.Publish(body)
		log.Append("k", body)
	}
	for _, size := range []int{1, 1, 2} {
		received, _ := Ask(s, mq.Receive{Queue: "work", Consumer: 7, Max: size})
		for _, d := range received.Deliveries {
			_ = Tell(s, mq.Acknowledge{Queue: "work", Consumer: 7, Leases: []mq.Lease{d.Lease}})
		}
	}
	_, _ = Ask(s, mq.Fetch{Log: "audit", Max: 10})
	_, _ = Ask(s, mq.DescribeProducer{Producer: 1})
	_ = Tell(s, mq.DeleteLog{Log: "missing"})
}

func TestUnusualServersPassWithoutClaimingTheReplay(t *testing.T) {
	for name, style := range unusualServers {
		r, complaint := playScript(style.scripted(), useEverything)
		if assert.Empty(t, complaint, name) {
			assert.NotContains(t, r.Evidence().Invariants, appliedOnce, name)
			assert.Contains(t, notesOfRun(r), "not confirmed by a replay", name)
		}
	}
	r, complaint := playScript(queueStyle{}.scripted(), useEverything)
	require.Empty(t, complaint)
	assert.Contains(t, r.Evidence().Invariants, appliedOnce)
	assert.Empty(t, r.Evidence().Notes)
}

func TestUnusualServersPassScenarios(t *testing.T) {
	for name, style := range unusualServers {
		s := Queues{"work": {}}.Scenario(Producer{Queue: "work", Rate: 20}, Consumer{Queue: "work"})
		s.Servers, s.Duration, s.Schedule = 1, time.Second, sim.Schedule{}
		s, err := s.With("push=off")
		require.NoError(t, err)
		r := Run(s, style.protocol(), 1)
		assert.Equal(t, linearizability.VerdictOK, r.Verdict, "%s: %s", name, r.Violation)
	}
}

// Replays use the fast checker, and must still reproduce the violation.
func TestReplayFileReproducesAppliedOnce(t *testing.T) {
	p := queueStyle{execute: func(s *queueServer, c mq.Command) []byte {
		if _, ok := c.(mq.Publish); ok {
			s.run(c) // the producer's sequence number hides this from the delivery rules
		}
		return s.run(c)
	}}.protocol()
	s := Queues{"work": {Contract: mq.EffectivelyOnce}}.Scenario(Producer{Queue: "work", Rate: 20}, Consumer{Queue: "work"})
	s.Servers, s.Duration, s.Schedule = 1, time.Second, sim.Schedule{}
	s, err := s.With("push=off")
	require.NoError(t, err)
	r := Run(s, p, 1)
	require.Equal(t, Class{Outside, appliedOnce}, r.Failure, r.Violation)
	assert.Contains(t, r.Violation, "Duplicate = true instead of false")
	saved, err := ReadReplay(strings.NewReader(oneLine(r.Freeze())))
	require.NoError(t, err)
	assert.Equal(t, r.Violation, saved.Run(s, p).Violation)
}

func TestHarmlessDifferenceDoesNotHideLoss(t *testing.T) {
	for _, name := range []string{"declares at boot", "limits fetches", "rejects a write", "rejects a read", "remembers declarations"} {
		style := unusualServers[name]
		execute := style.execute
		style.execute = func(s *queueServer, c mq.Command) []byte {
			if _, ok := c.(mq.Leave); ok {
				return []byte{0}
			}
			if execute == nil {
				return s.run(c)
			}
			return execute(s, c)
		}
		_, complaint := playScript(style.scripted(), func(s *Script) {
			useEverything(s)
			_, _ = Ask(s, mq.Join{Log: "audit", Group: "g", Member: 7})
			_ = Tell(s, mq.Leave{Log: "audit", Group: "g", Member: 7})
			_, _ = Ask(s, mq.DescribeGroup{Log: "audit", Group: "g"})
		})
		assert.Contains(t, complaint, "Applied Once: ", name)
	}
}

func TestPorcupineConfirmsEverySwarmOperation(t *testing.T) {
	for name, p := range map[string]Protocol{"swarm": Raft, "queue-swarm": Paxos} {
		s, err := ByName(name)
		require.NoError(t, err)
		for seed := range uint64(testflags.Amount(2, 30)) {
			e := Run(s, p, seed+2).Evidence()
			assert.NotEmpty(t, e.Linearizable, "%s, seed %d", name, seed+2)
			assert.NotContains(t, e.Linearizable, "fast checker", "%s, seed %d", name, seed+2)
			assert.Equal(t, name == "queue-swarm", slices.Contains(e.Invariants, appliedOnce))
		}
	}
}
