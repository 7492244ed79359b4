package experiment

import (
	"errors"
	"fmt"
	"math"
	"slices"
	"strings"
	"time"

	"quorumlab/node"
	"quorumlab/paxos"
	"quorumlab/raft"
	"quorumlab/rsm"
	"quorumlab/sim"
)

const partialStory = `A partial network partition can be harder for a cluster to handle than a clean split. In each topology below, at least
one server can still reach a majority, but whether it becomes leader depends on the election rule. The literature uses
various names for these rules; here they are called:

- raft: exactly as in Figure 2 of the paper, without the no-op entry at the start of a term (§8).
- raft-no-op: adds the no-op entry, as most implementations do.
- raft-prevote: also adds PreVote, so a server first checks whether it could win. Servers that still hear from a leader
  reject the pre-vote.
- raft-prevote-checkquorum: also adds CheckQuorum, so a leader steps down if it does not hear from a majority.
- leader-alive: Multi-Paxos with a failure detector that checks only whether the leader is reachable. Acceptors stay
  loyal to a leader that they can hear.
- multi-paxos: like leader-alive, but a leader also steps down if it does not hear from a quorum.

Each failure lasts 60 s. The minimum election timeout is 50, 500 or 5000 ms, and the maximum is twice that. The
topologies are:

- quorum-loss: in a five-server cluster, the other servers can reach only A. They include the old leader C, which
  therefore has no majority.
- constrained-election: A misses the last committed entry. C then fails, and the others can reach only A, which Raft
  does not allow to become leader.
- chained: in a three-server cluster, the link between the leader and one follower is broken.
- chained-idle: like chained, but without client requests.
- two-pendants: servers 1, 2 and 3 are fully connected. Server 4 can reach only 2, and server 5 can reach only 3, which
  is the leader.
- lone-leader: servers 1, 2 and 3 are fully connected. Server 4, the leader, can reach only 2, and server 5 is down.
- rejoin: one server is isolated and later rejoins. For this topology, the downtime includes the time after its return.

Downtime is the longest interval in which no new command is committed, measured in election timeouts. "serves" means
that commands are still committed after the first timeout. "settles" means that the leader does not change in the second
half of the failure. "committed" is the fraction of submitted commands that were committed. All values are means over
the trials.

It is often claimed that plain Raft changes leaders indefinitely in the chained topology, because the two end servers
keep deposing each other with the middle server's vote. This is true as long as their logs are equal (chained-idle/raft:
about 70 changes a minute at 500 ms), but a single committed entry breaks the cycle. One end server is then missing that
entry, so the middle server rejects its vote request but adopts its higher term. If the middle server times out first,
it becomes leader and remains leader, because it can reach both ends. The no-op entry from §8 has the same effect, so
chained/raft and chained-idle/raft-no-op settle after a few changes.

The published measurements used raft-rs, which appends the no-op entry, under client load. In the published data, plain
Raft commits 105%, 96% and 84% as many commands in one minute as Raft with PreVote and CheckQuorum, at timeouts of 50,
500 and 5000 ms. This corresponds to losing about two election timeouts. The "committed" row is checked against these
values, within their confidence intervals. The results for two and four minutes also agree, with one exception: at 5000
ms, the paper shows no loss over four minutes (100 ± 3 %), whereas this simulation commits 96 % (chained/raft/5s/4m).

Exercise: Cloudflare's outage in November 2020 was caused by a partial partition. Which of these rules would have
shortened it?`

var partialConnectivity = Experiment{
	Name:   "partial-connectivity",
	Title:  "availability under a partial network partition, by election rule (downtime in election timeouts)",
	Source: "Ng, Haridi & Carbone, Omni-Paxos, EuroSys 2023; Howard & Abraham, Raft does not Guarantee Liveness in the face of Network Faults, 2020; Ongaro, Stanford 2014, §9.6",
	Story:  partialStory,
	Trials: 10,
	Cases:  partialCases(),
	Family: "SHAPE/RULE/TIMEOUT[/LENGTH] with any election timeout up to 10s, such as 200ms; SHAPE can also be n=N,leader=L,cut=A-B+C-D, with servers numbered from 1, such as n=4,leader=1,cut=1-2+3-4",
	parse:  parsePartial,
	draw:   drawPartial,
}

func partialCases() (names []string) {
	for _, timeout := range []string{"50ms", "500ms", "5s"} {
		for _, shape := range partialShapes {
			for _, rule := range electionRules {
				names = append(names, shape.name+"/"+rule.name+"/"+timeout)
			}
		}
	}
	return names
}

// electionRule is a named variant of leader election, such as Raft with PreVote. Its server
// function creates a server that uses the variant.
type electionRule struct {
	name   string
	server func(env node.Env, servers []node.ID, timeout time.Duration, machine rsm.StateMachine) node.Handler
}

var electionRules = []electionRule{
	{"raft", raftRule(raft.Config{SkipNoOp: true})},
	{"raft-no-op", raftRule(raft.Config{})},
	{"raft-prevote", raftRule(raft.Config{PreVote: true})},
	{"raft-prevote-checkquorum", raftRule(raft.Config{PreVote: true, CheckQuorum: true})},
	{"leader-alive", paxosRule(false)},
	{"multi-paxos", paxosRule(true)},
}

// raftRule returns a constructor for Raft servers that take their PreVote, CheckQuorum and SkipNoOp
// options from rule.
func raftRule(rule raft.Config) func(node.Env, []node.ID, time.Duration, rsm.StateMachine) node.Handler {
	return func(env node.Env, servers []node.ID, timeout time.Duration, machine rsm.StateMachine) node.Handler {
		c := plainRaft(servers, timeout, 2*timeout)
		c.HeartbeatInterval = timeout / 4
		c.PreVote = rule.PreVote
		c.CheckQuorum = rule.CheckQuorum
		c.SkipNoOp = rule.SkipNoOp
		return raft.New(env, c, machine)
	}
}

func paxosRule(checkQuorum bool) func(node.Env, []node.ID, time.Duration, rsm.StateMachine) node.Handler {
	return func(env node.Env, servers []node.ID, timeout time.Duration, machine rsm.StateMachine) node.Handler {
		c := paxos.DefaultConfig(servers)
		c.LeaderTimeoutMin = timeout
		c.LeaderTimeoutMax = 2 * timeout
		c.HeartbeatInterval = timeout / 4
		c.KeepLeader, c.CheckQuorum = true, checkQuorum
		return paxos.New(env, c, machine)
	}
}

func parsePartial(name string) (c Case, err error) {
	parts := strings.Split(name, "/")
	if len(parts) < 3 || len(parts) > 4 {
		return c, errors.New("the name is not of the form SHAPE/RULE/TIMEOUT[/LENGTH]")
	}
	p := partial{length: time.Minute}
	if p.shape, err = parseShape(parts[0]); err != nil {
		return c, err
	}
	rule := slices.IndexFunc(electionRules, func(r electionRule) bool { return r.name == parts[1] })
	if rule < 0 {
		var names []string
		for _, r := range electionRules {
			names = append(names, r.name)
		}
		return c, fmt.Errorf("rule %q is not one of %s", parts[1], strings.Join(names, ", "))
	}
	p.rule = electionRules[rule]
	if p.timeout, err = parseDuration("timeout", parts[2], 10*time.Millisecond, 10*time.Second); err != nil {
		return c, err
	}
	if len(parts) == 4 {
		if p.length, err = parseDuration("length", parts[3], 10*p.timeout, time.Hour); err != nil {
			return c, err
		}
	}
	return Case{width: partialColumns, measure: p.measure, rows: p.rows}, nil
}

// partial is one case of the partial-connectivity experiment: a topology with broken links, an
// election rule and an election timeout.
type partial struct {
	shape   partialShape
	rule    electionRule
	timeout time.Duration
	length  time.Duration // duration of the network failure
}

// decided is a measurement from the Omni-Paxos paper: the number of commands, in millions, that
// raft-rs committed in the chained topology, both as plain Raft and with PreVote and CheckQuorum.
// Each interval is the half-width of the 95% confidence interval.
type decided struct{ plain, plainInterval, checked, checkedInterval float64 }

// decidedInChain contains the published Omni-Paxos data, keyed by failure duration and then by
// election timeout. The values come from plot_chained_all.py in the paper's artifact.
var decidedInChain = map[time.Duration]map[time.Duration]decided{
	time.Minute: {
		50 * time.Millisecond:  {5.520543, 0.449534, 5.273627, 0.495906},
		500 * time.Millisecond: {5.495848, 0.144487, 5.699617, 0.163556},
		5 * time.Second:        {5.141543, 0.726553, 6.103325, 0.257741},
	},
	2 * time.Minute: {
		50 * time.Millisecond:  {10.751857, 0.482312, 10.958283, 0.126739},
		500 * time.Millisecond: {10.958405, 0.481656, 11.417252, 0.185956},
		5 * time.Second:        {9.861789, 1.270334, 11.274339, 0.119705},
	},
	4 * time.Minute: {
		50 * time.Millisecond:  {20.147452, 1.842112, 21.098625, 0.496714},
		500 * time.Millisecond: {21.787629, 0.651538, 21.451300, 0.618762},
		5 * time.Second:        {21.066741, 0.488261, 21.015935, 0.367369},
	},
}

// ratio returns the throughput of plain Raft relative to Raft with PreVote and CheckQuorum, and the
// uncertainty of that ratio.
func (d decided) ratio() (value, interval float64) {
	value = d.plain / d.checked
	return value, value * math.Hypot(d.plainInterval/d.plain, d.checkedInterval/d.checked)
}

// These constants are the column indexes of the measurements that each trial of this experiment
// records.
const (
	downColumn = iota
	servesColumn
	settlesColumn
	changesColumn
	afterColumn
	committedColumn
	partialColumns
)

// rows compares the measurements with the published results for this topology and election rule.
func (p partial) rows(s Sample) []Row {
	published := p.shape.published[p.rule.name]
	statement := func(metric string, column int, claimed *bool) Row {
		if claimed == nil {
			return measured(metric, s.Mean(column))
		}
		if *claimed {
			// With long election timeouts, the failure lasts only about a dozen timeouts, so allow
			// one trial in ten not to have stabilised.
			return absoluteRow(metric, s.Mean(column), 1, 0.1)
		}
		return exactRow(metric, s.Mean(column), 0)
	}
	count := func(metric string, column int, none *bool) Row {
		switch {
		case none == nil:
			return measured(metric, s.Mean(column))
		case *none:
			return exactRow(metric, s.Mean(column), 0)
		}
		return atLeast(metric+", at least", s.Mean(column), 1)
	}
	if p.shape.idle {
		return []Row{
			statement("settles", settlesColumn, published.settles),
			count("leader changes", changesColumn, published.keepsLeader),
			count("term changes after the end", afterColumn, published.keepsTerm),
		}
	}
	rows := []Row{
		measured("down-time (election timeouts)", s.Mean(downColumn)),
		statement("serves", servesColumn, published.serves),
		statement("settles", settlesColumn, published.settles),
		count("leader changes", changesColumn, published.keepsLeader),
		count("term changes after the end", afterColumn, published.keepsTerm),
		measured("committed", s.Mean(committedColumn)),
	}
	plain := p.rule.name == "raft" || p.rule.name == "raft-no-op"
	if p.shape.name == "chained" && plain {
		rows[2] = shownRow("settles", s.Mean(settlesColumn), 0) // not checked; partialStory explains why
		if d, known := decidedInChain[p.length][p.timeout]; known {
			value, interval := d.ratio()
			rows[5] = absoluteRow("committed", s.Mean(committedColumn), value, interval)
		}
	}
	return rows
}

// measure runs one trial, in which the links fail once a leader has been established.
func (p partial) measure(seed uint64, values []float64) error {
	w := sim.New(sim.Config{Seed: seed, Network: sim.Network{Latency: sim.Uniform(500*time.Microsecond, 1500*time.Microsecond)}})
	servers := firstServers(p.shape.servers)
	var service service
	var terms termLog
	for range servers {
		w.AddServer(func(env node.Env) node.Handler {
			return p.rule.server(env, servers, p.timeout, &firstApplyRecorder{service: &service, now: w.Now})
		})
	}
	demand := &openLoopClient{servers: servers, first: p.shape.leader, every: p.timeout / 10}
	w.AddClient(func(env node.Env) node.Handler { demand.env = env; return demand })
	w.Watch(func(_ node.ID, h node.Handler) error { terms.observe(h); return nil })
	begin := 10 * p.timeout
	end := begin + p.length
	if p.shape.idle { // stop requests early, so that none are in flight when the links fail
		demand.pause = sim.Between(begin-2*p.timeout, end)
	}
	w.Inject(p.shape.faults(sim.Between(begin, end), p.timeout))
	if err := w.Run(begin); err != nil {
		return err
	}
	if w.Leader() != p.shape.leader {
		return fmt.Errorf("the leader is server %d, want server %d", w.Leader(), p.shape.leader)
	}
	service.start(begin)
	before, asked, committed := terms, demand.requests, service.commands
	if err := w.Run(begin + p.timeout); err != nil { // let in-flight commands commit
		return err
	}
	served := service.commands
	if err := w.Run(begin + p.length/2); err != nil {
		return err
	}
	half := terms
	if err := w.Run(end); err != nil {
		return err
	}
	values[downColumn] = float64(service.longestGap(end)) / float64(p.timeout)
	values[servesColumn] = number(service.commands > served)
	values[settlesColumn] = number(terms.elected == half.elected)
	values[changesColumn] = float64(terms.elected - before.elected)
	if demand.requests > asked {
		values[committedColumn] = float64(service.commands-committed) / float64(demand.requests-asked)
	}
	broken := terms
	if err := w.Run(end + 20*p.timeout); err != nil {
		return err
	}
	if p.shape.name == "rejoin" { // the disruption occurs after the partition heals
		values[downColumn] = float64(service.longestGap(w.Now())) / float64(p.timeout)
	}
	values[afterColumn] = float64(terms.changes - broken.changes)
	return nil
}
