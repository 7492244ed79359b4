package lab_test

import (
	"maps"
	"slices"
	"time"

	"quorumlab/lab"
	"quorumlab/lab/workload"
	"quorumlab/node"
	"quorumlab/raft"
	"quorumlab/rsm"
	"quorumlab/sim"
)

var (
	cutSpan   = sim.Between(second, 4*second)
	laterSpan = sim.Between(2*second, 4*second)
)

// ailing is a Raft server with a symptom that only an expectation shows.
type ailing struct {
	*raft.Server
	env     node.Env
	symptom string
	booted  time.Duration
}

func (s ailing) Timeout(t node.Timer) {
	if s.symptom == "no failover" && isCut(s.env) {
		s.env.SetTimer(t, 200*milli)
		return
	}
	s.Server.Timeout(t)
}

func (s ailing) Receive(from node.ID, m node.Message) {
	request, isRequest := m.(rsm.Request)
	_, leads := s.Leads()
	switch {
	case s.symptom == "slow catch-up" && s.booted > second && s.env.Now() < s.booted+1500*milli:
	case s.symptom == "follower answers" && isRequest && !leads && isCut(s.env):
		s.env.Send(from, rsm.Reply{Client: request.Client, Sequence: request.Sequence, Status: rsm.OK})
	case s.symptom == "refuses" && isRequest && isCut(s.env):
		s.env.Send(from, rsm.Reply{Client: request.Client, Sequence: request.Sequence, Status: rsm.Refused})
	default:
		s.Server.Receive(from, m)
	}
}

func isCut(env node.Env) bool { return env.Now() > second && env.Now() < 3100*milli }

func raftWith(symptom string) lab.Protocol {
	server := func(servers []node.ID, machine func() rsm.StateMachine, settings lab.Settings) node.Factory {
		settings.NoCheckQuorum = symptom == "isolated leader stays"
		settings.NoPreVote = symptom == "follower deposes leader"
		correct := lab.Raft.Server(servers, machine, settings)
		return func(env node.Env) node.Handler { return ailing{correct(env).(*raft.Server), env, symptom, env.Now()} }
	}
	return lab.Protocol{Name: "ailing", Server: server}
}

func waitingForAll() lab.Protocol {
	server := func(servers []node.ID, machine func() rsm.StateMachine, settings lab.Settings) node.Factory {
		settings.WriteQuorum = len(servers)
		return lab.Paxos.Server(servers, machine, settings)
	}
	return lab.Protocol{Name: "unanimous", Server: server}
}

// sharing servers cheat: they have one state machine, so their answers are right without a majority. S1 answers
// everything, and the others only some kinds of requests during the cut.
type sharing struct {
	workload.Idle
	env      node.Env
	executor *rsm.Executor
	readOnly []bool
}

func (s sharing) Receive(from node.ID, m node.Message) {
	request := m.(rsm.Request)
	switch {
	case s.env.ID() != 1 && !(isCut(s.env) && slices.Contains(s.readOnly, request.ReadOnly)):
		s.executor.Redirect(from, request, 1)
	case s.executor.Admit(from, request):
		s.executor.Apply(request)
	}
}

func withoutMajority(readOnly ...bool) lab.Protocol {
	server := func(_ []node.ID, machine func() rsm.StateMachine, _ lab.Settings) node.Factory {
		shared := machine()
		return func(env node.Env) node.Handler {
			return sharing{env: env, executor: rsm.NewExecutor(env, shared), readOnly: readOnly}
		}
	}
	return lab.Protocol{Name: "sharing", Server: server, Guarantees: lab.Guarantees{NoLeader: true}}
}

// symptom is a wrong server, with the fault and the expectation that show it.
type symptom struct {
	wrong   lab.Protocol
	fault   sim.Fault
	expect  lab.Expectation
	message string
	queue   bool
}

func (c symptom) scenario() lab.Scenario {
	s := lab.Scenario{Clients: []lab.Load{{Rate: 20}}}
	if c.queue {
		s = lab.Queues{"q": {Lease: second}}.Scenario(lab.Producer{Queue: "q", Rate: 10}, lab.Consumer{Queue: "q"})
	}
	s.Schedule = sim.Schedule{c.fault}
	s.Expect = []lab.Expectation{c.expect}
	return s
}

// symptoms has those of six public reports, which its names cite, and some variants.
func symptoms() map[string]symptom {
	all := map[string]symptom{
		"camunda 4656": {
			wrong:   raftWith("no failover"),
			fault:   sim.Crash{Span: cutSpan, Target: sim.Leader},
			expect:  lab.AnswersWithin(laterSpan, 500*milli),
			message: `^expected responses within 500 ms between 2 s and 4 s, but C1 issued .* at 2\S* s and waited`,
		},
		"slow election": {
			wrong:   raftWith("no failover"),
			fault:   sim.Crash{Span: cutSpan, Target: sim.Leader},
			expect:  lab.LeaderCount(laterSpan, sim.Followers, 1),
			message: `^expected 1 leader among the followers between 2 s and 4 s, but there was no leader among S. and S. at 2 s$`,
		},
		"morrow 136": {
			wrong:   waitingForAll(),
			fault:   sim.SlowDisk{Span: cutSpan, Target: sim.Follower, PerSync: sim.Constant(60 * milli)},
			expect:  lab.AnswersWithin(cutSpan, 40*milli),
			message: `and waited \d+ ms for a response$`,
		},
		"valkey 3861": {
			wrong:   raftWith("isolated leader stays"),
			fault:   sim.Partition{Span: cutSpan, Side: sim.Leader},
			expect:  lab.LeaderCount(laterSpan, sim.Leader, 0),
			message: `but S. was leader at 2 s$`,
		},
		"etcd 9333": {
			wrong:   raftWith("follower deposes leader"),
			fault:   sim.Partition{Span: cutSpan, Side: sim.Follower},
			expect:  lab.LeaderStays(sim.Between(4*second, 6*second)),
			message: `^expected the same leader between 4 s and 6 s, but S. stepped down at 4\.\d+ s$`,
		},
		"camunda 5216": {
			wrong:   raftWith("slow catch-up"),
			fault:   sim.Crash{Span: cutSpan, Target: sim.Follower},
			expect:  lab.CaughtUpBy(5*second, sim.Follower),
			message: `^expected the follower to have caught up by 5 s, but S. had applied entries only up to index`,
		},
	}
	for _, name := range slices.Collect(maps.Keys(all)) {
		c := all[name]
		c.queue = true
		all[name+" in a queue"] = c
	}
	answers := func(wrong lab.Protocol, side sim.Target, message string) symptom {
		return symptom{wrong, sim.Partition{Span: cutSpan, Side: side}, lab.NoAnswersFrom(cutSpan, side), message, false}
	}
	all["goraft 118"] = answers(withoutMajority(), "S1", `^expected no responses from S1 between 1 s and 4 s, but S1 responded to ".*" at 1\.\d+ s$`)
	all["unasked server reads"] = answers(withoutMajority(true), "S3", `S3 responded to "read `)
	all["unasked server writes"] = answers(withoutMajority(false), "S2", `S2 responded to ".*←`)
	ofQueue := answers(raftWith("follower answers"), sim.Follower, `S. responded to a request at 1\.`)
	ofQueue.queue = true
	all["unasked server of a queue"] = ofQueue
	return all
}
