package admin

import (
	"math/rand/v2"
	"slices"
	"time"

	"quorumlab/lab/internal/schedules"
	"quorumlab/lab/workload"
	"quorumlab/node"
	"quorumlab/rsm"
)

// Changes configures the client that RandomChanges returns.
type Changes struct {
	Members    []node.ID                 // initial membership
	Every      time.Duration             // mean interval between changes
	Until      time.Duration             // time at which changes stop
	Frail      []node.ID                 // machines that faults may corrupt or permanently remove
	Lost       map[node.ID]time.Duration // time at which each lost machine fails
	Moves      []schedules.Move          // planned changes, which precede the random changes
	OneByOne   bool                      // whether a change may add or remove only one server
	Aggressive bool                      // whether to retry frequently, give up early and keep at least three members
}

// RandomChanges returns a client that requests random membership changes, and performs the probe if
// it is enabled.
func RandomChanges(c Cluster, changes Changes, probe *Probe) node.Factory {
	return func(env node.Env) node.Handler {
		return &reconfigurer{
			env: env, machines: c.Machines, changes: changes, now: c.World.Now,
			members: changes.Members, recipients: c.Machines, probe: probe, log: c.Log, tracker: c.Tracker,
		}
	}
}

// LostReplaced is the coverage point for removing a machine with a lost disk from the membership.
const LostReplaced node.Mark = "administrator: a lost machine is no member any more"

// reconfigurer is a client machine that requests membership changes at random intervals. It adds,
// removes and replaces one or more servers at a time. Like a real administrator, it knows which
// machines are permanently lost, and replaces them. It broadcasts each request to all servers,
// since only the leader acts on it.
type reconfigurer struct {
	workload.Idle
	env      node.Env
	machines []node.ID // members and spares
	changes  Changes
	now      func() time.Duration

	members    []node.ID // membership after the last change known to have succeeded
	request    rsm.ChangeMembership
	requests   int       // number of times that request was sent, or zero if no change is pending
	recipients []node.ID // servers to which request is sent
	prepared   bool      // whether the leadership transfer for the next planned change was requested
	probe      *Probe
	log        *Log
	tracker    *Tracker
}

// Start implements node.Handler.
func (r *reconfigurer) Start() { r.wait() }

// wait sets the timer for the next membership change.
func (r *reconfigurer) wait() {
	r.requests = 0
	pause := time.Duration(r.env.Rand().ExpFloat64() * float64(r.changes.Every))
	if until, planned := r.nextMove(); planned {
		pause = until
	}
	if left := r.probe.From - r.now(); left > 0 {
		pause = min(pause, left)
	}
	r.env.SetTimer(0, pause)
}

// Timeout implements node.Handler.
func (r *reconfigurer) Timeout(node.Timer) {
	switch {
	case r.probing():
		r.sendProbe()
	case r.now() >= r.changes.Until:
	case time.Duration(r.requests)*r.interval() >= r.limit():
		r.wait() // give up on this change, whose outcome is unknown
	case r.requests > 0:
		r.send()
	case len(r.changes.Moves) > 0:
		r.move()
	default:
		servers, ok := r.choose()
		if !ok {
			// avoid a busy loop, since there is no response to wait for
			r.changes.Every = max(r.changes.Every, time.Millisecond)
			r.wait()
			return
		}
		r.recipients = r.machines
		r.request = r.log.NewChange(servers)
		r.send()
	}
}

func (r *reconfigurer) send() {
	r.requests++
	for _, id := range r.recipients {
		r.env.Send(id, r.request)
	}
	r.env.SetTimer(0, r.interval())
}

// interval returns the time between retries of a membership change request.
func (r *reconfigurer) interval() time.Duration {
	if r.changes.Aggressive && !r.probing() {
		return aggressiveInterval
	}
	return RequestInterval
}

// limit returns how long a membership change request is retried.
func (r *reconfigurer) limit() time.Duration {
	if r.changes.Aggressive {
		return aggressiveTime
	}
	return RequestTime
}

// Receive implements node.Handler.
func (r *reconfigurer) Receive(_ node.ID, m node.Message) {
	reply, ok := m.(rsm.AdminReply)
	if !ok || reply.ID != r.request.ID || r.requests == 0 {
		return
	}
	switch {
	case r.probing():
		r.probeCompleted(reply)
	case reply.Status == rsm.OK:
		r.changed()
		r.wait()
	case reply.Status == rsm.Refused:
		r.wait()
	}
}

// changed records that the requested membership change has succeeded.
func (r *reconfigurer) changed() {
	if slices.ContainsFunc(r.members, r.isLost) && !slices.ContainsFunc(r.request.Servers, r.isLost) {
		r.env.Note(LostReplaced)
	}
	r.members = r.request.Servers
	r.tracker.Acknowledged(r.members)
	r.log.Changed = true
}

func (r *reconfigurer) isLost(id node.ID) bool {
	since, lost := r.changes.Lost[id]
	return lost && r.now() >= since
}

// choose picks a random allowed membership that differs from the current membership. It returns
// false if it cannot find one.
func (r *reconfigurer) choose() (servers []node.ID, ok bool) {
	random := r.env.Rand()
	current := r.members
	if len(r.request.Servers) > 0 && random.IntN(2) == 0 {
		current = r.request.Servers // the last change may have succeeded even though we saw no response
	}
	for range 20 {
		servers = r.vary(random, current)
		if n := schedules.Differences(current, servers); r.allowed(servers) && n > 0 && !(r.changes.OneByOne && n > 1) {
			return servers, true
		}
	}
	return nil, false
}

// vary derives a random membership from current by adding, removing or replacing one server, or
// occasionally by choosing an arbitrary set of servers. Lost machines are removed first.
func (r *reconfigurer) vary(random *rand.Rand, current []node.ID) []node.ID {
	servers := slices.Clone(current)
	remove := func() {
		at := slices.IndexFunc(servers, r.isLost)
		if at < 0 {
			at = random.IntN(len(servers))
		}
		servers = slices.Delete(servers, at, at+1)
	}
	add := func() {
		if id := r.machines[random.IntN(len(r.machines))]; !slices.Contains(current, id) {
			servers = append(servers, id)
		}
	}
	switch random.IntN(5) {
	case 0, 1:
		add()
	case 2:
		remove()
	case 3:
		remove()
		add()
	case 4:
		servers = slices.Clone(r.machines)
		random.Shuffle(len(servers), func(i, j int) { servers[i], servers[j] = servers[j], servers[i] })
		servers = servers[:1+random.IntN(len(servers))]
	}
	return servers
}

// allowed reports whether a membership may be requested. It must be large enough, must have a
// majority of machines that faults will not corrupt or remove, and must not add a machine that is
// permanently lost.
func (r *reconfigurer) allowed(servers []node.ID) bool {
	frail := 0
	for _, id := range servers {
		if slices.Contains(r.changes.Frail, id) {
			frail++
		}
		if r.isLost(id) && !slices.Contains(r.members, id) {
			return false
		}
	}
	minMembers := 1
	if r.changes.Aggressive {
		minMembers = 3
	}
	return len(servers) >= minMembers && frail <= (len(servers)-1)/2
}

// leadTime is how long before a planned migration to other machines that we transfer leadership to
// the one member that stays.
const leadTime = 300 * time.Millisecond

// nextMove returns the time until the next step of a planned membership change, and reports whether
// there is such a step.
func (r *reconfigurer) nextMove() (pause time.Duration, planned bool) {
	if len(r.changes.Moves) == 0 {
		return 0, false
	}
	at := r.changes.Moves[0].At
	if !r.prepared {
		at -= leadTime
	}
	return max(0, at-r.now()), true
}

// move performs the next step of a planned membership change: first the leadership transfer, and
// then the change itself.
func (r *reconfigurer) move() {
	next := r.changes.Moves[0]
	r.prepared = !r.prepared
	if r.prepared {
		for _, id := range r.machines {
			r.env.Send(id, rsm.TransferLeadership{To: next.Stays})
		}
		r.wait()
		return
	}
	r.changes.Moves, r.recipients = r.changes.Moves[1:], next.Decide
	r.request = r.log.NewChange(next.Members)
	r.send()
}
