package lab

import (
	"cmp"
	"slices"
	"time"

	"quorumlab/internal/queue/channel"
	"quorumlab/lab/internal/options"
	"quorumlab/node"
	"quorumlab/rsm"
)

// clientRules say how the clients of a run behave.
type clientRules struct {
	times         clientTimes
	firstElection time.Duration // a time by which a new cluster almost always has a leader
	clientsWait   bool          // open loops begin after that election
	// followsLeader means that a client stays with the leader until a server tells it otherwise, and keeps its rate.
	// Without it, all its sessions turn to another server after a timeout, and it waits for firstElection in full.
	followsLeader bool
	// allowsSilence means that servers need not report or answer. Clients then don't wait for an election that no server
	// would report, and don't count timeouts at other servers as the time of an answer. A leader needs no term.
	allowsSilence  bool
	reusesSessions bool // clients begin anew after a crash
	readsAtEnd     bool // the final reads are part of the run
	// shufflesServers means that the seed decides in which order clients try the servers. Otherwise it would matter
	// how far away the server is that has the next number after the leader's, or whether a fault hits it too.
	shufflesServers bool

	// Those of a queue.
	channels    channel.Offer
	keepsPace   bool            // consumers don't hurry when the producers stop
	extraDrain  time.Duration   // that they get then, beyond the Drain of the workload
	queueProbes []time.Duration // see queueProber
}

// clientTimes says how long clients wait.
type clientTimes struct {
	try      time.Duration // for an answer, before they ask again
	pause    time.Duration // after a server that knows no leader
	patience time.Duration // for an operation, before they give up
	expected time.Duration // the patience, if an expectation has raised it
	backoff  time.Duration // before the first retry, on average
	tries    int           // that may time out, before they give up; zero is any number
	adapts   bool          // try grows while all answers are slow
}

// clientOptions are the settings of clients that have no field.
type clientOptions struct {
	timeout time.Duration // zero unless the user has set it
	backoff time.Duration // the mean pause before the first retry
	tries   int           // one more than the retries; zero is any number
}

// resolveClients decides how the clients behave.
func (d *draft) resolveClients() {
	d.times = d.clientTimes()
	d.allowsSilence = !d.legacy.requiresReports
	if d.legacy.oldClients {
		d.clientsWait = d.isSet("rate")
		return
	}
	d.shufflesServers = d.distinguishesServers() && !d.legacy.orderedServers
	// Early requests would pile up, and could overload a cluster that can bear the rate itself.
	d.clientsWait = !d.Settings.EarlyRequests && !d.interactive
	if !d.isSwarm && d.rescalesBuiltInWorkload() {
		d.filters = slices.Insert(d.filters, 0, withoutSwaps)
	}
}

func (p *plan) distinguishesServers() bool {
	return p.firstLeader != 0 || len(p.World.Network.Regions.Servers) > 0
}

// finishClients decides what depends on the final length of the run, or on its checks.
func (d *draft) finishClients() {
	d.filterOperations()
	d.padValues()
	d.firstElection = d.timeOfFirstElection()
	d.channels = channel.Offer{
		Push:         !d.Settings.Polling,
		FixedClients: !d.followsLeader,
		BuiltIn:      d.builtInClients && (!d.showsPolling || d.legacy.alwaysBuiltInQueue),
		Heartbeat:    d.clientHeartbeat(),
	}
	d.keepsPace = !d.endsPromptly && len(d.verbs) == 0 // the consumers of a playground wait for the user
	if d.mayBeSlow && d.builtInClients {               // their Drain is meant for the values of the named scenario
		d.extraDrain = max(0, overloadedDrain-d.Workload.Drain)
	}
}

func (d *draft) timeOfFirstElection() time.Duration {
	timeout, _ := options.Timeouts(d.Settings)
	wait := 3 * timeout
	if d.followsLeader {
		wait = max(wait, d.electionTime())
	}
	if d.legacy.oldClients {
		return min(wait, d.Duration/2)
	}
	return wait
}

// clientHeartbeat is the time after which an idle consumer makes sure that it has missed nothing.
func (p *plan) clientHeartbeat() time.Duration {
	election, _ := options.Timeouts(p.Settings)
	return max(election, 3*p.times.try/2)
}

// maxResponseTime limits what clients allow for. With a very long tail of delays, a run would wait for days.
const maxResponseTime = 5 * time.Minute

// clientTimes returns the times of the clients. They follow from the other
// times of the scenario. With the defaults, that gives the same as the constants.
func (d *draft) clientTimes() clientTimes {
	t := clientTimes{try: tryTimeout, pause: redirectPause, patience: patience}
	if d.followsLeader {
		election, _ := options.Timeouts(d.Settings)
		typical, slow := d.responseTimes()
		// A client asks again before an election is over, and sooner on a very fast network. But it
		// always leaves a working cluster enough time.
		t.try = min(2*election/3, max(20*typical, election/50))
		t.pause = max(t.try, typical) / 5
		t.try = max(t.try, 3*min(slow, maxResponseTime)/2)
		t.patience = max(patience, 40*election/3, 10*t.try)
		t.adapts = d.clients.timeout == 0
	}
	t.try = cmp.Or(d.clients.timeout, t.try)
	t.backoff = d.clients.backoff
	t.tries = d.clients.tries
	t.patience = cmp.Or(d.written.Timeout, max(t.patience, t.timeOfTries()))
	if replay := d.written.edits.replay; replay != nil {
		t.expected = replay.timeout
	} else if limit := d.written.maxExpectedWait(); limit > t.patience && d.written.Timeout == 0 {
		t.expected = limit + t.try // so that the report can tell a late answer from none
	}
	t.patience = max(t.patience, t.expected)
	return t
}

// timeOfTries returns how long an operation takes at most if each try times out. Without a limit, there is time
// for four tries. With one, there is some more for redirects, so that the limit is what ends the operation.
func (t clientTimes) timeOfTries() time.Duration {
	tries := cmp.Or(t.tries, 4)
	all := time.Duration(tries) * t.try
	for retry := 1; retry < tries; retry++ {
		all += 3 * t.meanBackoff(retry) / 2
	}
	if t.tries > 0 {
		all += t.try
	}
	return all
}

// meanBackoff returns the mean pause before a retry. The first one has number 1.
func (t clientTimes) meanBackoff(retry int) time.Duration {
	const maxDoublings = 5
	return t.backoff << min(retry-1, maxDoublings)
}

func (t clientTimes) config(servers []node.ID, maxPause time.Duration) rsm.ClientConfig {
	return rsm.ClientConfig{Servers: servers, Timeout: t.try, Pause: t.pause, MaxPause: maxPause}
}

// responseTimes estimates how long the furthest client usually waits for an idle cluster, and how long
// it waits if each step is slow and has to wait for an earlier command.
func (p *plan) responseTimes() (typical, slow time.Duration) {
	var distance time.Duration
	for _, trip := range p.World.Network.Regions.RoundTrips {
		distance = max(distance, trip.Time/2)
	}
	latency, slowLatency := p.World.Network.Latency.Typical()
	sync, slowSync := p.World.Disk.Sync.Typical()
	if p.ignoresDisks {
		sync, slowSync = 0, 0
	}
	cpu, slowCPU := p.World.CPU.PerMessage.Typical()
	handled := time.Duration(p.Servers + 2)
	typical = 4*(distance+latency) + sync + handled*cpu
	slow = 4*(distance+slowLatency) + 2*slowSync + handled*slowCPU
	if p.Settings.Plain || p.Settings.NoPipelining {
		slow += 2 * (distance + slowLatency + slowSync)
	}
	return typical, slow
}

// hasClients reports whether some client makes operations.
func (p *plan) hasClients() bool {
	return slices.ContainsFunc(p.Clients, func(l Load) bool { return !l.Silent() })
}

// timeout is how long a client tries.
func (p *plan) timeout() time.Duration { return p.times.patience }

// drain is how long a run goes on after the last operation is called. Each operation is then
// answered or given up.
func (p *plan) drain() time.Duration { return p.timeout() + 100*time.Millisecond }
