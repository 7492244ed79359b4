package admin

import (
	"fmt"
	"slices"

	"quorumlab/internal/text/blame"
	"quorumlab/node"
	"quorumlab/rsm"
	"quorumlab/sim"
)

// TransferInvariant is the invariant that a [TransferCheck] checks.
var TransferInvariant = node.Invariant{
	Name: "Acknowledged Transfers Succeed",
	Text: "A server acknowledges a leadership transfer only after the target has won an election.",
}

// TransferCheck compares each acknowledgement of a leadership transfer with the elections that have
// taken place. It implements lab.Invariants for servers that implement node.Leader, and that name the
// target in their acknowledgements. A user's protocol may respond earlier, and is not checked.
type TransferCheck struct {
	world     *sim.World
	servers   []transferRecord // indexed by server ID
	observing bool
	ambiguous bool // a membership change without an ID was requested, whose response looks the same
	broken    error
}

// transferRecord is the history of one server.
type transferRecord struct {
	won     uint64    // highest term in which the server has led
	asked   uint64    // latest term in which the server received a request as the leader
	targets []node.ID // targets of the requests in that term; zero stands for any server
}

// NewTransferCheck returns a checker for the given number of servers in w.
func NewTransferCheck(w *sim.World, servers int) *TransferCheck {
	return &TransferCheck{world: w, servers: make([]transferRecord, servers+1)}
}

// ExpectRequests must be called before a server receives the first request. Runs without an
// administrator thereby avoid the cost of observing every message.
func (c *TransferCheck) ExpectRequests() {
	if !c.observing {
		c.observing = true
		c.world.Observe(c, sim.Sent, sim.Delivered)
	}
}

// Check implements lab.Invariants.
func (c *TransferCheck) Check(id node.ID, server node.Handler) error {
	c.noteLeader(id, server)
	return c.CheckAll()
}

// CheckAll implements lab.Invariants. It returns each violation once, because a run may tolerate it.
func (c *TransferCheck) CheckAll() error {
	err := c.broken
	c.broken = nil
	return err
}

// noteLeader records the server's term if it leads, and returns that term or zero.
func (c *TransferCheck) noteLeader(id node.ID, server node.Handler) uint64 {
	leader, ok := server.(node.Leader)
	if !ok {
		return 0
	}
	term, leads := leader.Leads()
	if !leads {
		return 0
	}
	c.servers[id].won = max(c.servers[id].won, term)
	return term
}

// Observe implements sim.Observer.
func (c *TransferCheck) Observe(e *sim.Event) {
	if int(e.Machine) >= len(c.servers) {
		return
	}
	// A winner may announce itself and exit in the same call, which Check would not see.
	term := c.noteLeader(e.Machine, c.world.Handler(e.Machine))
	switch m := e.Message.(type) {
	case rsm.ChangeMembership:
		c.ambiguous = c.ambiguous || m.ID == 0
	case rsm.TransferLeadership:
		if e.Kind == sim.Delivered && term != 0 {
			c.servers[e.Machine].noteRequest(term, m.To)
		}
	case rsm.AdminReply:
		acknowledges := e.Kind == sim.Sent && m.ID == 0 && m.Status == rsm.OK
		if acknowledges && !c.ambiguous && c.broken == nil {
			c.broken = c.checkAcknowledgement(e.Machine, m.Leader)
		}
	}
}

func (r *transferRecord) noteRequest(term uint64, to node.ID) {
	if term != r.asked {
		r.asked, r.targets = term, nil
	}
	if !slices.Contains(r.targets, to) {
		r.targets = append(r.targets, to)
	}
}

// checkAcknowledgement returns a violation unless the target was requested, and is the server itself
// or has led a later term.
func (c *TransferCheck) checkAcknowledgement(server, target node.ID) error {
	r := c.servers[server]
	switch {
	case target == 0 || int(target) >= len(c.servers):
		return transferViolation("%s acknowledged a leadership transfer without knowing the next leader", blame.Server(server))
	case !slices.Contains(r.targets, target) && !slices.Contains(r.targets, 0):
		return transferViolation("%s acknowledged a leadership transfer to %s, which no client had requested",
			blame.Server(server), blame.Server(target))
	case c.servers[target].won < r.asked:
		return transferViolation("%s acknowledged a leadership transfer to %s, but %[2]s has won no election since %[1]s became the leader",
			blame.Server(server), blame.Server(target))
	}
	return nil
}

func transferViolation(format string, details ...any) error {
	v := &node.Violation{Invariant: TransferInvariant.Name, Detail: fmt.Sprintf(format, details...)}
	return blame.Wrap(v, blame.Of(details...))
}
