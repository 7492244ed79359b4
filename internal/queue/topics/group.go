package topics

import (
	"slices"
	"time"
)

// The consumers of a group share the partitions of their topics, so that each partition has one reader.
// This package implements Kafka's classic protocol for that. The server doesn't assign partitions itself.
// It only decides which consumers are members, and lets one of them, the leader, make the assignment.
//
// Each change of the members causes a rebalance:
//
//	Empty or Stable
//	      | a member joins, leaves or times out
//	      v
//	PreparingRebalance       members learn of it from Heartbeat, and send JoinGroup
//	      | all have joined, or the time is over; the next generation begins
//	      v
//	CompletingRebalance      members send SyncGroup
//	      | the leader's SyncGroup brings the assignment
//	      v
//	Stable
//
// If no member is left at the end of PreparingRebalance, the group becomes Empty. Requests carry the number
// of their generation. That fences a member which has missed a rebalance, and may have lost its partitions.

// Phase is the state of a group in the classic protocol.
type Phase int8

// The phases, with Kafka's names.
const (
	Empty               Phase = iota // the group has no members, but may have offsets
	PreparingRebalance               // it waits for its members to join again
	CompletingRebalance              // it waits for the leader's assignment
	Stable                           // its members have their partitions
	Dead                             // there is no such group
)

var phaseNames = [...]string{"Empty", "PreparingRebalance", "CompletingRebalance", "Stable", "Dead"}

func (p Phase) String() string { return phaseNames[p] }

// groupLifetime is how long a group without members and commits keeps its offsets. A group with members
// keeps them for ever, even if it commits nothing (KIP-211).
const groupLifetime = 7 * 24 * time.Hour

// group is a consumer group.
type group struct {
	Name         string
	ProtocolType string // such as "consumer"; all members must have the same
	Phase        Phase
	Deadline     time.Duration // for joining, for syncing, or when an empty group is forgotten

	Generation int32
	Protocol   string // of the generation, such as "range"
	Leader     string // the member that makes the generation's assignment
	Assigned   bool   // the leader has sent it

	Members []*groupMember // in the order of their arrival
	Invited []*groupMember // these have got an ID, and will join with it (KIP-394)

	Offsets offsets
	Pending []*pendingOffsets
}

func (g *group) name() string { return g.Name }

// groupMember is a consumer in a group.
type groupMember struct {
	// ID is chosen by the server, and differs after each restart of the consumer.
	ID string
	// Instance is chosen by the user, and stays the same. A member that has one is static: it can
	// restart without losing its partitions (KIP-345).
	Instance string
	Profile
	Assignment string
	Deadline   time.Duration // of the session

	New      bool // it has not been in a generation yet
	Joining  bool // it waits for the next generation
	Syncing  bool // it waits for the assignment
	Unsynced bool // it has not asked for the assignment of the generation
}

func (member *groupMember) static() bool { return member.Instance != "" }

// waiting reports whether the server owes the member an answer.
func (member *groupMember) waiting() bool { return member.Joining || member.Syncing }

// hasID returns a test for the member with an ID.
func hasID(id string) func(*groupMember) bool {
	return func(member *groupMember) bool { return member.ID == id }
}

// memberByID returns a member, or nil.
func (g *group) memberByID(id string) *groupMember {
	for _, member := range g.Members {
		if member.ID == id {
			return member
		}
	}
	return nil
}

// memberByInstance returns a static member, or nil.
func (g *group) memberByInstance(instance string) *groupMember {
	for _, member := range g.Members {
		if member.static() && member.Instance == instance {
			return member
		}
	}
	return nil
}

func (g *group) hasInvited(id string) bool { return slices.ContainsFunc(g.Invited, hasID(id)) }

// Membership is how a member names itself.
type Membership struct {
	Group      string
	Member     string
	Instance   string // of a static member (KIP-345)
	Generation int32
}

// findMember returns the member that a request comes from, whatever its generation. It returns the group
// even with an error, if it exists.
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
		return g, nil, FencedInstanceID // a newer process has taken the instance's place
	}
	return g, member, noError
}

// findCurrentMember is like findMember, but also requires the group's generation.
func (m *Machine) findCurrentMember(sender Membership) (*group, *groupMember, Code) {
	g, member, code := m.findMember(sender)
	if code == noError && sender.Generation != g.Generation {
		return g, nil, IllegalGeneration
	}
	return g, member, code
}

// openGroup returns a group for a join or a commit. Kafka has no request to create a group, so this
// creates it if necessary.
func (m *Machine) openGroup(name string) (*group, Code) {
	g := m.Groups.get(name)
	if g == nil {
		// A consumer that is no member may commit for the empty name. A join never gets here with it.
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

// DeleteGroup deletes a group without members, and its offsets.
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

// GroupState describes a group.
type GroupState struct {
	Name         string
	ProtocolType string
	Protocol     string
	Phase        Phase
	Members      []MemberState
}

// MemberState describes a member.
type MemberState struct {
	ID       string
	Instance string
	Client   string
	Host     string
	// Metadata and Assignment are bytes that only clients understand.
	Metadata   string
	Assignment string
}

// ListGroups asks for all groups, without their members.
type ListGroups struct{ query }

func (ListGroups) apply(m *Machine) []GroupState {
	var all []GroupState
	for _, g := range m.Groups {
		all = append(all, GroupState{Name: g.Name, ProtocolType: g.ProtocolType, Phase: g.Phase})
	}
	return all
}

// DescribeGroup asks for a group. Only a stable one has a protocol, metadata and assignments.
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
