package sim

import (
	"fmt"
	"slices"

	"quorumlab/internal/text/names"
	"quorumlab/node"
)

// Administrative requests are part of fault schedules because many bugs appear only if such a
// request arrives at just the right time. The simulator is independent of any protocol's messages,
// so it only announces each request as a FaultBegan event. Package lab sends the actual message to
// the servers.

// Transfer asks the leader to transfer leadership to another server.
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
	if id, named := f.Target.machine(); (!named || id >= firstClient) && f.Target != Follower && f.Target != AnyOne && !f.Target.isReference() {
		return names.Errorf("target", "%.40q is not a single server; want a name such as S2, %s or %s", f.Target, Follower, AnyOne)
	}
	return f.Instant.validate()
}

func (f Transfer) begin(w *World, s *stream) effect { return w.announce(f.Target, s) }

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

// Membership asks the leader to change the cluster's membership.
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
