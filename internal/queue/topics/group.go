package topics

import (
	"slices"
	"time"
)

// The consumers in a group divide up the partitions of their topics so that each partition has one
// reader. This package implements Kafka's classic group protocol, in which the server does not
// assign partitions itself. It only tracks the membership, and one member, the group leader,
// computes the assignment.
//
// Every membership change triggers a rebalance:
//
//	Empty or Stable
//	      | a member joins, leaves or times out
//	      v
//	PreparingRebalance       members find out through Heartbeat and send JoinGroup
//	      | all members have joined, or the timeout expires; the next generation starts
//	      v
//	CompletingRebalance      members send SyncGroup
//	      | the leader's SyncGroup delivers the assignment
//	      v
//	Stable
//
// If no members remain at the end of PreparingRebalance, the group becomes Empty. Each request
// carries a generation number, which fences any member that has missed a rebalance and may have
// lost its partitions.

// Phase is the state of a consumer group in Kafka's classic group protocol.
type Phase int8

// Group phases, named as in Kafka.
const (
	Empty               Phase = iota // no members, but the group may have committed offsets
	PreparingRebalance               // waiting for the members to rejoin
	CompletingRebalance              // waiting for the leader's assignment
	Stable                           // partitions are assigned
	Dead                             // the group does not exist
)

var phaseNames = [...]string{"Empty", "PreparingRebalance", "CompletingRebalance", "Stable", "Dead"}

func (p Phase) String() string { return phaseNames[p] }

// groupLifetime is how long an empty group keeps its offsets if nothing is committed. A group with
// members keeps its offsets indefinitely, even without commits (KIP-211).
const groupLifetime = 7 * 24 * time.Hour

// group is a consumer group.
type group struct {
	Name         string
	ProtocolType string // such as "consumer"; must be the same for all members
	Phase        Phase
	Deadline     time.Duration // end of the join or sync phase, or expiry of an empty group

	Generation int32
	Protocol   string // assignment protocol for this generation, such as "range"
	Leader     string // ID of the member that computes this generation's assignment
	Assigned   bool   // whether the leader has sent the assignment

	Members []*groupMember // in join order
	Invited []*groupMember // consumers that have been issued an ID but have not yet joined (KIP-394)

	Offsets offsets
	Pending []*pendingOffsets
}

func (g *group) name() string { return g.Name }

// groupMember is a consumer in a group.
type groupMember struct {
	// ID is assigned by the server, and changes each time the consumer restarts.
	ID string
	// Instance is the user-chosen group.instance.id, which survives restarts. A member that sets it
	// is static, and can restart without losing its partitions (KIP-345).
	Instance string
	Profile
	Assignment string
	Deadline   time.Duration // when the session expires

	New      bool // has not yet been part of a generation
	Joining  bool // is waiting for the next generation
	Syncing  bool // is waiting for its assignment
	Unsynced bool // has not yet sent SyncGroup in this generation
}

func (member *groupMember) static() bool { return member.Instance != "" }

// waiting reports whether the member is blocked in a JoinGroup or SyncGroup request.
func (member *groupMember) waiting() bool { return member.Joining || member.Syncing }

// hasID returns a predicate that matches the member with the given ID.
func hasID(id string) func(*groupMember) bool {
	return func(member *groupMember) bool { return member.ID == id }
}

// memberByID returns the member with the given ID, or nil if there is none.
func (g *group) memberByID(id string) *groupMember {
	for _, member := range g.Members {
		if member.ID == id {
			return member
		}
	}
	return nil
}

// memberByInstance returns the static member with the given instance ID, or nil if there is none.
func (g *group) memberByInstance(instance string) *groupMember {
	for _, member := range g.Members {
		if member.static() && member.Instance == instance {
			return member
		}
	}
	return nil
}

func (g *group) hasInvited(id string) bool { return slices.ContainsFunc(g.Invited, hasID(id)) }

// Membership identifies the group member that sent a request.
type Membership struct {
	Group      string
	Member     string
	Instance   string // instance ID of a static member (KIP-345)
	Generation int32
}

// findMember returns the member that sent a request, without checking its generation. If the group
// exists, it is returned even on error.
func (m *Machine) findMember(sender Membership) (*group, *groupMember, Code) {
	if sender.Group == "" {
		return nil, nil, InvalidGroupID
	}
	g := m.Groups.get(sender.Group)
	if g == nil {
		return nil, nil, UnknownMemberID
	}
	if sender.Instance == "" {
		member := g.memberByID(sender.Member)
		if member == nil {
			return g, nil, UnknownMemberID
		}
		return g, member, noError
	}
	member := g.memberByInstance(sender.Instance)
	if member == nil {
		return g, nil, UnknownMemberID
	}
	if member.ID != sender.Member {
		return g, nil, FencedInstanceID // a newer process has taken over the instance ID
	}
	return g, member, noError
}

// findCurrentMember is like findMember, but also checks that the sender is in the group's current
// generation.
func (m *Machine) findCurrentMember(sender Membership) (*group, *groupMember, Code) {
	g, member, code := m.findMember(sender)
	if code == noError && sender.Generation != g.Generation {
		return g, nil, IllegalGeneration
	}
	return g, member, code
}

// openGroup returns the named group for a join or an offset commit, creating it if necessary. Kafka
// has no explicit request to create a group.
func (m *Machine) openGroup(name string) (*group, Code) {
	g := m.Groups.get(name)
	if g == nil {
		// A consumer outside any group may commit offsets under the empty group name. JoinGroup
		// rejects the empty name before it gets here.
		if name == "" && !m.Upgraded || len(name) > maxIDBytes {
			return nil, InvalidGroupID
		}
		if len(m.Groups) >= maxGroups {
			return nil, PolicyViolation
		}
		g = &group{Name: name}
		m.Groups.add(g)
	}
	if g.Phase == Empty {
		g.Deadline = m.newDeadline(groupLifetime)
	}
	return g, noError
}

// DeleteGroup deletes an empty consumer group and its committed offsets.
type DeleteGroup struct{ Group string }

func (c DeleteGroup) apply(m *Machine) Code {
	g := m.Groups.get(c.Group)
	if g == nil {
		return GroupIDNotFound
	}
	if g.Phase != Empty {
		return NonEmptyGroup
	}
	m.publishTombstones(g, g.Offsets...)
	m.Groups.remove(c.Group)
	return noError
}

// GroupState describes a consumer group.
type GroupState struct {
	Name         string
	ProtocolType string
	Protocol     string
	Phase        Phase
	Members      []MemberState
}

// MemberState describes a member of a consumer group.
type MemberState struct {
	ID       string
	Instance string
	Client   string
	Host     string
	// Metadata and Assignment are opaque to the server and interpreted only by clients.
	Metadata   string
	Assignment string
}

// ListGroups returns all consumer groups, omitting their members.
type ListGroups struct{ query }

func (ListGroups) apply(m *Machine) []GroupState {
	var all []GroupState
	for _, g := range m.Groups {
		all = append(all, GroupState{Name: g.Name, ProtocolType: g.ProtocolType, Phase: g.Phase})
	}
	return all
}

// DescribeGroup returns the state of a consumer group. The protocol, member metadata and
// assignments are included only if the group is Stable.
type DescribeGroup struct {
	query
	Group string
}

func (c DescribeGroup) apply(m *Machine) GroupState {
	g := m.Groups.get(c.Group)
	if g == nil {
		return GroupState{Name: c.Group, Phase: Dead}
	}
	response := GroupState{Name: g.Name, ProtocolType: g.ProtocolType, Phase: g.Phase}
	if g.Phase == Stable {
		response.Protocol = g.Protocol
	}
	for _, member := range g.Members {
		described := MemberState{ID: member.ID, Instance: member.Instance, Client: member.Client, Host: member.Host}
		if g.Phase == Stable {
			described.Metadata, _ = member.metadata(g.Protocol)
			described.Assignment = member.Assignment
		}
		response.Members = append(response.Members, described)
	}
	return response
}
