package lab

import (
	"time"

	"quorumlab/lab/internal/options"
	"quorumlab/lab/internal/schedules"
	"quorumlab/lab/workload"
	"quorumlab/node"
	"quorumlab/rsm"
	"quorumlab/sim"
)

// administrator is the client machine that sends the requests for scheduled sim.Transfer and
// sim.Membership faults. It broadcasts each request to all servers, since only the leader acts on
// it. It retries for up to requestTime, until the request succeeds or a later request of the same
// kind replaces it. A rejected transfer is not retried, because each attempt blocks the clients.
type administrator struct {
	workload.Idle
	sim      *simulation
	env      node.Env // nil until the first request
	requests [2]adminRequest
}

// adminRequest is an administrative request that is retried until a deadline.
type adminRequest struct {
	fault   sim.Fault
	message node.Message
	until   time.Duration
}

// An administrator's timer IDs also serve as indexes into its requests array.
const (
	transferRequest node.Timer = iota
	changeRequest
)

// Observe is called when a fault starts, and sends the fault's administrative request, if it has
// one.
func (a *administrator) Observe(event *sim.Event) {
	w, f := a.sim.world, event.Note.(sim.Fault)
	switch t := sim.TraitsOf(f); {
	case t.Successor != "":
		for _, to := range w.Targets(f, t.Successor) {
			a.startRequest(f, transferRequest, rsm.TransferLeadership{To: to})
		}
	case t.Members != "":
		// A role can select no servers, such as the followers in a single-server cluster.
		if members := a.sim.requests.resolveMembers(w, f); len(members) > 0 {
			a.startRequest(f, changeRequest, a.sim.requests.newChange(members))
		}
	}
}

// startRequest starts sending a request. The administrator's machine is added only for the first
// request, so that until then the run is identical to a run without requests.
func (a *administrator) startRequest(f sim.Fault, kind node.Timer, message node.Message) {
	w, first := a.sim.world, a.requests[transferRequest].until == 0 && a.requests[changeRequest].until == 0
	a.requests[kind] = adminRequest{f, message, w.Now() + requestTime}
	switch {
	case first:
		w.AddClient(func(env node.Env) node.Handler {
			a.env = env
			return a
		})
	case a.env != nil:
		a.env.SetTimer(kind, 0)
	}
}

// Start implements node.Handler.
func (a *administrator) Start() {
	a.Timeout(transferRequest)
	a.Timeout(changeRequest)
}

// Timeout implements node.Handler.
func (a *administrator) Timeout(kind node.Timer) {
	if a.sim.world.Now() >= a.requests[kind].until {
		return
	}
	for _, id := range schedules.Servers(a.sim.plan.Servers + a.sim.plan.Spares) {
		a.env.Send(id, a.requests[kind].message)
	}
	a.env.SetTimer(kind, requestInterval)
}

// Receive implements node.Handler.
func (a *administrator) Receive(_ node.ID, m node.Message) {
	reply, ok := m.(rsm.AdminReply)
	change, _ := a.requests[changeRequest].message.(rsm.ChangeMembership)
	switch {
	case !ok || reply.Status == rsm.NotLeader:
	case reply.ID == 0:
		a.finish(transferRequest, reply)
	case reply.ID == change.ID && reply.Status == rsm.OK:
		a.sim.members.acknowledged(change.Servers)
		a.finish(changeRequest, reply)
	}
}

// finish stops retrying a request and records its outcome.
func (a *administrator) finish(kind node.Timer, reply rsm.AdminReply) {
	request, log, now := &a.requests[kind], &a.sim.requests, a.sim.world.Now()
	request.until = now
	requestedAt, _ := request.fault.Window()
	timeout, _ := options.Timeouts(a.sim.plan.Settings)
	switch {
	case reply.Status == rsm.OK:
		log.granted = append(log.granted, request.fault)
	case now >= requestedAt+timeout:
		log.timedOut = append(log.timedOut, request.fault)
	}
}

// TimerName implements node.TimerNamer.
func (a *administrator) TimerName(node.Timer) string { return "request timer" }
