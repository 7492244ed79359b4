package sim

import (
	"fmt"
	"slices"
	"strings"

	"quorumlab/internal/text/names"
	"quorumlab/node"
)

// Request makes the selected clients send a request immediately. It has no effect on a client that
// does not implement [Requester].
type Request struct {
	Instant
	From Target `json:"from"`
	// To selects the server that receives the request. If empty, the client chooses the server.
	To Target `json:"to,omitempty"`
}

// Requester is implemented by clients that can send a request on demand, in response to a [Request]
// fault.
type Requester interface {
	// RequestTimer returns the timer that, when it fires, makes the client send a request to the
	// given server. If server is zero, the client chooses the server.
	RequestTimer(server node.ID) node.Timer
}

// Kind implements Fault.
func (Request) Kind() string { return "request" }

func (Request) traits() Traits { return Traits{Affects: PartPower} }

// Label implements Fault.
func (f Request) Label() string {
	if f.To == "" {
		return fmt.Sprintf("%s sends a request", f.From)
	}
	return fmt.Sprintf("%s sends a request to %s", f.From, f.To)
}

func (f Request) String() string { return fmt.Sprintf("%s, %v", f.Label(), f.Instant) }

func (f Request) validate() error {
	return allValid(f.Instant.validate(), f.From.validate("from"), f.To.validateOptional("to"))
}

func (f Request) begin(w *World, s *stream) effect {
	from, servers := w.resolve(f.From, s), []node.ID{0}
	if f.To != "" {
		servers = nil
		to := w.resolve(f.To, s)
		for _, m := range w.servers {
			if to.has(m) {
				servers = append(servers, m.id)
			}
		}
	}
	for _, m := range w.clients {
		if client, ok := m.handler.(Requester); ok && from.has(m) {
			for _, server := range servers {
				m.SetTimer(client.RequestTimer(server), 0)
				w.beginning.hit(m)
			}
		}
	}
	return effect{}
}

// Action instructs a playground client to perform an operation, such as publishing a message, or a
// server run by package programs to restart. The action is delivered as a message from the machine
// to itself, so it waits while the machine is paused. It has no effect if the machine is down or
// its handler lacks a TakesActions method.
type Action struct {
	Instant
	Target Target `json:"target"`
	// Do is a verb followed by its arguments, joined by "+", such as "publish+topic+order.new".
	Do string `json:"do"`
}

// Kind implements Fault.
func (Action) Kind() string { return "action" }

func (f Action) traits() Traits { return Traits{Affects: PartPower, Does: f.Do, Doer: f.Target} }

// Label implements Fault.
func (f Action) Label() string {
	return fmt.Sprintf("%s: %s", f.Target, strings.ReplaceAll(f.Do, "+", " "))
}

func (f Action) String() string { return fmt.Sprintf("%s, %v", f.Label(), f.Instant) }

func (f Action) validate() error {
	if f.Do == "" {
		return names.Errorf("do", "missing; want a verb and its arguments, such as publish+topic+order.new")
	}
	return allValid(f.Instant.validate(), f.Target.validate("target"))
}

func (f Action) begin(w *World, s *stream) effect {
	targets := w.resolve(f.Target, s)
	for _, m := range slices.Concat(w.servers, w.clients) {
		if _, takes := m.handler.(interface{ TakesActions() }); takes && targets.has(m) {
			m.Send(m.id, f)
			w.beginning.hit(m)
		}
	}
	return effect{}
}

// Administrative requests are part of fault schedules because many bugs appear only if such a
// request arrives at just the right time. The simulator is independent of any protocol's messages,
// so it only announces each request as a FaultBegan event. Package lab sends the actual message to
// the servers.

// Transfer asks the leader to transfer leadership to another server. It needs package lab, which
// sends the request. If you use a [World] directly, the fault is an error, so send a
// [quorumlab/rsm.TransferLeadership] from a client instead.
type Transfer struct {
	Instant
	// Target selects the new leader. It must be a single server such as S2, Follower, AnyOne, or
	// the result of [HitBy].
	Target Target `json:"target"`
}

// Kind implements Fault.
func (Transfer) Kind() string { return "transfer" }

func (f Transfer) traits() Traits { return Traits{Successor: f.Target} }

// Label implements Fault.
func (f Transfer) Label() string { return fmt.Sprintf("transfer to %s", f.Target) }

func (f Transfer) String() string {
	return fmt.Sprintf("leadership transfer to %s, %v", f.Target.phrase(), f.Instant)
}

func (f Transfer) validate() error {
	id, named := f.Target.machine()
	namesServer := named && id < firstClient
	selectsOneServer := f.Target == Follower || f.Target == AnyOne
	if !namesServer && !selectsOneServer && !f.Target.isReference() {
		return names.Errorf("target", "%.40q is not a single server; want a name such as S2, %s or %s", f.Target, Follower, AnyOne)
	}
	return f.Instant.validate()
}

func (f Transfer) begin(w *World, s *stream) effect { return w.announce(f.Target, s) }

// requestSender is implemented by the observer in package lab that sends administrative requests.
type requestSender interface{ SendsRequests() }

// announce records that an administrative request took effect on the servers that t selects.
func (w *World) announce(t Target, s *stream) effect {
	named := w.resolve(t, s)
	for _, m := range w.servers {
		if named.has(m) {
			w.beginning.hit(m)
		}
	}
	return effect{}
}

// Membership asks the leader to change the cluster's membership. It needs package lab, which sends
// the request. If you use a [World] directly, the fault is an error, so send a
// [quorumlab/rsm.ChangeMembership] from a client instead.
type Membership struct {
	Instant
	// Members selects every server in the new configuration, by name or by role. For example,
	// Followers removes the leader, and "followers+S4" replaces the leader with S4. A named server
	// that is not part of the initial cluster runs as a spare machine until it joins.
	Members Target `json:"members"`
}

// maxMember is the highest server number allowed in a Membership fault.
const maxMember = 30

// Kind implements Fault.
func (Membership) Kind() string { return "membership" }

func (f Membership) traits() Traits { return Traits{Members: f.Members} }

// Label implements Fault.
func (f Membership) Label() string { return fmt.Sprintf("members %s", f.Members) }

func (f Membership) String() string {
	return fmt.Sprintf("membership change to %s, %v", f.Members, f.Instant)
}

func (f Membership) validate() error {
	var named []node.ID
	for part := range f.Members.Parts() {
		id, isName := part.machine()
		switch {
		case part == All, part.dependsOnRun():
		case isName && id <= maxMember && !slices.Contains(named, id):
			named = append(named, id)
		default:
			const invalid = "%.40q is not a list of distinct servers from S1 to S%d or server roles, such as S1+S2+S4 or followers+S4"
			return names.Errorf("members", invalid, f.Members, maxMember)
		}
	}
	return f.Instant.validate()
}

func (f Membership) begin(w *World, s *stream) effect { return w.announce(f.Members, s) }

// Servers returns the number of servers that the schedule's membership changes require, or zero if
// it contains no membership changes.
func (s Schedule) Servers() int {
	var last node.ID
	for _, f := range s {
		if target := TraitsOf(f).Members; target != "" {
			members, _ := target.Machines()
			last = slices.Max(append(members, last))
		}
	}
	return int(last)
}
