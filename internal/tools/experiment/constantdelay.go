package experiment

import (
	"errors"
	"fmt"
	"strconv"
	"strings"
	"time"

	"quorumlab/node"
	"quorumlab/sim"
)

const constantDelayStory = `Every message has a constant delay d, no messages are lost, and CPUs and disks are instantaneous. The cost of a commit
can therefore be calculated by counting its steps, and the measurements must match exactly.

- steady: a command travels from the client to the leader, to a majority of the servers, and back. This takes 4d,
  regardless of the cluster size.
- phase-1: if there is no leader yet, a command must first wait for Paxos phase 1, for a total of 6d.
- messages: each command needs n-1 requests and n-1 responses. Followers learn the commit index from the next request,
  or from n-1 additional messages (eager).
- disk: a disk write takes W. A leader that writes to disk in parallel with replication responds after 4d + W, whereas a
  leader that writes first responds after 4d + 2W (Ongaro's dissertation, §10.2.1). To measure the second case, the
  leader's requests are held back until its sync completes.
- wan: the servers are in five regions, with real-world round-trip times. The client is next to the leader, which waits
  for its second-nearest follower. With a phase 2 quorum of two (Flexible Paxos), it waits only for the nearest.

Exercise: in which region would you put the leader, and where would you put the second member of its quorum?`

var constantDelay = Experiment{
	Name:   "constant-delay",
	Title:  "latency and message count of a command, with constant message delay d and sync time W",
	Source: "analytical counts; Ongaro, Stanford 2014, §10.2.1; Howard, Malkhi & Spiegelman, Flexible Paxos, OPODIS 2016",
	Story:  constantDelayStory,
	Trials: 1,
	Cases: []string{
		"steady/raft/n=3", "steady/raft/n=5", "steady/raft/n=7", "steady/paxos/n=3", "steady/paxos/n=5", "steady/paxos/n=7",
		"phase-1/paxos/n=3", "phase-1/paxos/n=5",
		"messages/raft/n=3", "messages/raft/n=5", "messages/paxos/n=3", "messages/paxos/n=5",
		"eager/raft/n=5", "eager/paxos/n=5",
		"disk/raft/n=5", "disk/paxos/n=5",
		"wan/raft/VA", "wan/raft/CA", "wan/raft/OR", "wan/raft/IR", "wan/raft/JP",
		"wan/paxos/VA", "wan/paxos/CA", "wan/paxos/OR", "wan/paxos/IR", "wan/paxos/JP",
		"wan-quorum-2/paxos/VA", "wan-quorum-2/paxos/CA", "wan-quorum-2/paxos/OR", "wan-quorum-2/paxos/IR", "wan-quorum-2/paxos/JP",
	},
	Family: "KIND/PROTOCOL/n=N, where KIND is steady, messages, eager or disk, and PROTOCOL is raft or paxos; phase-1/paxos/n=N; wan/PROTOCOL/REGION[/MATRIX] or wan-quorum-K/paxos/REGION[/MATRIX], where MATRIX lists the round-trip time in ms for each pair of regions, such as A-B=86+A-C=65+B-C=28",
	parse:  parseConstantDelay,
	draw:   drawConstantDelay,
}

// In the experiment's formulas, the message delay is called d and the sync time is called W.
const (
	delay    = 7 * time.Millisecond
	syncTime = 3 * time.Millisecond
)

func parseConstantDelay(name string) (c Case, err error) {
	kind, rest, _ := strings.Cut(name, "/")
	which, where, _ := strings.Cut(rest, "/")
	p, known := protocolNamed(which)
	if !known {
		return c, errors.New("the name is not of the form KIND/PROTOCOL/SIZE")
	}
	c.limit = 1
	if strings.HasPrefix(kind, "wan") {
		return parseWANCommit(c, kind, p, where)
	}
	n, err := strconv.Atoi(strings.TrimPrefix(where, "n="))
	if err != nil || !strings.HasPrefix(where, "n=") || n < 2 || n > 99 {
		return c, fmt.Errorf("the cluster size must be between n=2 and n=99, not %q", where)
	}
	e := constantCluster{protocol: p, cluster: clusterConfig{servers: firstServers(n)}}
	switch {
	case kind == "steady":
		e.only(&c, e.steady, "client round trip (d)", 4)
	case kind == "phase-1" && which == "paxos":
		e.only(&c, e.phase1, "client round trip (d)", 6)
	case kind == "messages" || kind == "eager":
		e.cluster.eagerCommit = kind == "eager"
		c.width = 3
		c.measure = e.messages
		c.rows = e.messageRows
	case kind == "disk":
		c.width = 2
		c.measure = e.disk
		c.rows = diskRows
	default:
		return c, fmt.Errorf("unknown kind %q for %s", kind, which)
	}
	return c, nil
}

// messageRows compares the message counts with the expected values. Each follower receives one
// request and sends one response per command. With eager commits, each follower also receives a
// commit notification.
func (cc constantCluster) messageRows(s Sample) []Row {
	peers, told := float64(len(cc.cluster.servers)-1), 0.0
	if cc.cluster.eagerCommit {
		told = peers
	}
	return []Row{
		exactRow("requests per command", s.Mean(0), peers),
		exactRow("answers per command", s.Mean(1), peers),
		exactRow("further messages per command", s.Mean(2), told),
	}
}

// diskRows checks the measured commit latencies against their formulas, both for a leader that
// writes to disk in parallel with replication and for a leader that writes first.
func diskRows(s Sample) []Row {
	const d, w = float64(delay), float64(syncTime)
	return []Row{
		exactRow("client round trip, parallel (d)", s.Mean(0), (4*d+w)/d),
		exactRow("client round trip, serial (d)", s.Mean(1), (4*d+2*w)/d),
		exactRow("gain (W)", (s.Mean(1)-s.Mean(0))*d/w, 1),
	}
}

// constantCluster describes a cluster with constant message delays, so that latencies and message
// counts can be predicted exactly.
type constantCluster struct {
	protocol protocol
	cluster  clusterConfig
}

// only configures the experiment case c to measure a single metric, which must exactly equal the
// published value.
func (cc constantCluster) only(c *Case, measure func(seed uint64, values []float64) error, metric string, published float64) {
	c.measure = measure
	c.rows = func(s Sample) []Row { return []Row{exactRow(metric, s.Mean(0), published)} }
}

// steady measures the steady-state commit latency, which must be the same for every command after
// the first.
func (cc constantCluster) steady(seed uint64, values []float64) error {
	w := cc.protocol.build(sim.Config{Seed: seed, Network: sim.Network{Latency: sim.Constant(delay)}}, cc.cluster)
	a := closedLoopClient{server: 1, lead: cc.protocol.lead, settle: time.Second, count: 100}
	latency, err := a.run(w)
	if err != nil {
		return err
	}
	values[0] = allEqual(latency[1:], delay)
	return nil
}

// phase1 measures the latency of a command sent to a cluster that has not yet elected a leader.
func (cc constantCluster) phase1(seed uint64, values []float64) error {
	w := cc.protocol.build(sim.Config{Seed: seed, Network: sim.Network{Latency: sim.Constant(delay)}}, cc.cluster)
	a := closedLoopClient{server: 1, count: 1}
	latency, err := a.run(w)
	if err != nil {
		return err
	}
	values[0] = allEqual(latency, delay)
	return nil
}

// messages measures the number of messages that servers exchange per command, excluding the first
// command.
func (cc constantCluster) messages(seed uint64, values []float64) error {
	const commands = 100
	w := cc.protocol.build(sim.Config{Seed: seed, Network: sim.Network{Latency: sim.Constant(delay)}}, cc.cluster)
	a := closedLoopClient{server: 1, lead: cc.protocol.lead, settle: time.Second, pause: time.Second, count: 1 + commands}
	var sent [3]int
	w.Observe(observer(func(ev *sim.Event) {
		_, name, _ := strings.Cut(fmt.Sprintf("%T", ev.Message), ".")
		if a.sequence < 2 || ev.Machine > 100 || ev.Peer > 100 {
			return // skip the election, the first command and client traffic
		}
		switch name {
		case cc.protocol.request:
			sent[0]++
		case cc.protocol.response:
			sent[1]++
		default:
			sent[2]++
		}
	}), sim.Sent)
	if _, err := a.run(w); err != nil {
		return err
	}
	if err := w.Run(w.Now() + time.Second); err != nil {
		return err
	}
	for i := range values {
		values[i] = float64(sent[i]) / commands
	}
	return nil
}

// disk measures the commit latency twice: with a leader that writes to disk in parallel with its
// followers, and with a leader that syncs before it replicates.
func (cc constantCluster) disk(seed uint64, values []float64) error {
	for i, serial := range []bool{false, true} {
		w := sim.New(sim.Config{
			Seed:    seed,
			Network: sim.Network{Latency: sim.Constant(delay)},
			Disk:    sim.DiskTiming{Sync: sim.Constant(syncTime)},
		})
		for range cc.cluster.servers {
			w.AddServer(func(env node.Env) node.Handler {
				if serial {
					return newSerial(env, cc)
				}
				return cc.protocol.server(env, cc.cluster)
			})
		}
		a := closedLoopClient{server: 1, lead: cc.protocol.lead, settle: time.Second, pause: time.Second, count: 20}
		latency, err := a.run(w)
		if err != nil {
			return err
		}
		values[i] = allEqual(latency[1:], delay)
	}
	return nil
}
