package topics

import (
	"cmp"
	"fmt"
	"slices"
	"time"
)

// Limits for group members. The session timeout limits match Kafka's defaults.
const (
	minSessionTimeout   = 6 * time.Second
	maxSessionTimeout   = 30 * time.Minute
	maxRebalanceTimeout = 25 * 24 * time.Hour // about the largest value that the protocol can encode
	maxProtocols        = 32
)

// Profile contains the information that a member provides about itself when it joins a group.
type Profile struct {
	Client string
	Host   string
	// SessionTimeout is how long the member may go without a heartbeat before it is removed.
	SessionTimeout time.Duration
	// RebalanceTimeout is how long the member may take to rejoin during a rebalance. It is usually
	// longer than SessionTimeout, because the application must first finish processing its current
	// records (KIP-62).
	RebalanceTimeout time.Duration
	Protocols        []Protocol // in order of preference
}

// Protocol is a partition assignment strategy that a member supports, such as "range", together
// with the member's subscription.
type Protocol struct {
	Name     string
	Metadata string // opaque to the server
}

// metadata returns the member's subscription metadata for the given protocol, and reports whether
// the member supports that protocol.
func (p Profile) metadata(protocol string) (metadata string, supported bool) {
	for _, offered := range p.Protocols {
		if offered.Name == protocol {
			return offered.Metadata, true
		}
	}
	return "", false
}

// JoinGroup adds a consumer to a group, or re-enrols an existing member for the next generation.
// Member is empty if the consumer does not have an ID yet. Generation is ignored.
type JoinGroup struct {
	Membership
	Profile
	ProtocolType string
	// RequireID makes a new member obtain an ID first and then join with a second request, so that
	// a lost response cannot leave an orphaned member in the group (KIP-394).
	RequireID bool
	// CanSkip indicates that the client supports KIP-814, which lets a static leader rejoin without
	// computing a new assignment.
	CanSkip bool
	Floor   int64 // lower bound for the number in a new member ID; see InitProducer.Floor
}

// Joined is the response to [JoinGroup] and [AwaitJoin].
type Joined struct {
	Code           Code
	Member         string
	Wait           bool // the join is still pending; poll with AwaitJoin
	Generation     int32
	ProtocolType   string
	Protocol       string
	Leader         string
	Members        []MemberState // set only for the leader, which needs every member's subscription
	SkipAssignment bool          // see JoinGroup.CanSkip
}

func notJoined(code Code, memberID string) Joined {
	return Joined{Code: code, Member: memberID, Generation: -1}
}

func (c JoinGroup) apply(m *Machine) Joined {
	if code := c.check(m); code != noError {
		return notJoined(code, c.Member)
	}
	g, code := m.openGroup(c.Group)
	if code != noError {
		return notJoined(code, c.Member)
	}
	if c.Member == "" {
		return c.joinWithoutID(m, g)
	}
	if member := g.memberByID(c.Member); member != nil {
		return c.rejoin(m, g, member)
	}
	// JoinGroup.check has already verified that the group issued this member ID
	g.Invited = slices.DeleteFunc(g.Invited, hasID(c.Member))
	return c.addMember(m, g, c.Member)
}

// check rejects invalid settings and unknown member IDs.
func (c JoinGroup) check(m *Machine) Code {
	g, _, code := m.findMember(c.Membership)
	switch {
	case code == InvalidGroupID:
		return code
	case c.SessionTimeout < minSessionTimeout || c.SessionTimeout > maxSessionTimeout:
		return InvalidSessionTimeout
	case c.RebalanceTimeout < 0 || c.RebalanceTimeout > maxRebalanceTimeout:
		return InvalidRequest
	case len(c.Protocols) > maxProtocols:
		return InvalidRequest
	case !c.compatibleWith(g):
		return InconsistentGroupProtocol
	case c.Member == "":
		return noError
	case g != nil && c.Instance == "" && g.hasInvited(c.Member):
		return noError
	}
	return code
}

// compatibleWith reports whether the consumer supports a protocol that all members of g also
// support. g may be nil. Every member has passed this check, so a rebalance can always find a
// common protocol.
func (c JoinGroup) compatibleWith(g *group) bool {
	if c.ProtocolType == "" || len(c.Protocols) == 0 {
		return false
	}
	if g == nil || len(g.Members) == 0 {
		return true
	}
	_, shared := g.firstCommonProtocol(c.Protocols)
	return shared && c.ProtocolType == g.ProtocolType
}

// joinWithoutID handles a join from a newly started consumer that has no member ID.
func (c JoinGroup) joinWithoutID(m *Machine, g *group) Joined {
	if static := g.memberByInstance(c.Instance); static != nil {
		return c.replaceStatic(m, g, static)
	}
	if len(g.Members)+len(g.Invited) >= maxMembers {
		return notJoined(GroupMaxSizeReached, "")
	}
	id := c.newMemberID(m)
	if c.RequireID && c.Instance == "" { // a retry by a static member is recognised by its instance ID
		invited := &groupMember{ID: id, Deadline: m.newDeadline(c.SessionTimeout)}
		g.Invited = append(g.Invited, invited)
		return notJoined(MemberIDRequired, id)
	}
	return c.addMember(m, g, id)
}

// newMemberID returns a fresh member ID. Kafka appends a random UUID, but we use a counter because
// all replicas must compute the same ID.
func (c JoinGroup) newMemberID(m *Machine) string {
	m.Counter = max(m.Counter, c.Floor) + 1
	return fmt.Sprintf("%.200s-%d", cmp.Or(c.Instance, c.Client), m.Counter)
}

func (c JoinGroup) addMember(m *Machine, g *group, id string) Joined {
	member := &groupMember{ID: id, Instance: c.Instance, Profile: c.Profile, New: true}
	g.Members = append(g.Members, member)
	g.ProtocolType = c.ProtocolType
	return m.joinNextGeneration(g, member)
}

// rejoin handles a join from an existing member.
func (c JoinGroup) rejoin(m *Machine, g *group, member *groupMember) Joined {
	retry := c.isRetry(g, member)
	member.Profile = c.Profile
	m.extendSession(member)
	if retry {
		return g.joinResponse(member)
	}
	return m.joinNextGeneration(g, member)
}

// isRetry reports whether c merely repeats the member's last JoinGroup because the response was
// lost. A retry does not trigger a rebalance.
func (c JoinGroup) isRetry(g *group, member *groupMember) bool {
	if !slices.Equal(member.Protocols, c.Protocols) {
		return false // the subscription has changed
	}
	switch g.Phase {
	case CompletingRebalance:
		return true
	case Stable:
		// A leader rejoins to request a new assignment, for example because partitions were added
		// to a topic.
		return member.ID != g.Leader
	default:
		return false
	}
}

// replaceStatic hands a static membership to a restarted consumer with the same instance ID. The
// new member ID fences the old process, which may still be running. A stable group does not need to
// rebalance for this (KIP-345).
func (c JoinGroup) replaceStatic(m *Machine, g *group, member *groupMember) Joined {
	oldID := member.ID
	member.ID = c.newMemberID(m)
	member.Profile = c.Profile
	m.extendSession(member)
	leads := g.Leader == oldID
	if leads {
		g.Leader = member.ID
	}
	if g.Phase != Stable || g.electProtocol() != g.Protocol {
		return m.joinNextGeneration(g, member)
	}

	// If this member is the leader, it must not compute a new assignment now, because the other
	// members would never fetch it.
	response := g.joinResponse(member)
	switch {
	case leads && c.CanSkip:
		response.SkipAssignment = true
	case leads:
		// Clients that predate KIP-814 always compute an assignment when they lead, so we pretend
		// that another member is the leader.
		response.Leader = oldID
		response.Members = nil
	}
	return response
}

// joinNextGeneration starts a rebalance if none is in progress, and marks the member as waiting for
// it to complete.
func (m *Machine) joinNextGeneration(g *group, member *groupMember) Joined {
	m.prepareRebalance(g)
	member.Joining = true
	m.maybeCompleteJoin(g)
	return g.joinResponse(member)
}

// joinResponse returns the response to a member's latest JoinGroup. Another rebalance may have
// started in the meantime, in which case the member finds out from SyncGroup, as it would in Kafka.
func (g *group) joinResponse(member *groupMember) Joined {
	if member.Joining {
		return Joined{Member: member.ID, Wait: true}
	}
	response := Joined{
		Member:       member.ID,
		Generation:   g.Generation,
		ProtocolType: g.ProtocolType,
		Protocol:     g.Protocol,
		Leader:       g.Leader,
	}
	if member.ID == g.Leader {
		response.Members = g.subscriptions()
	}
	return response
}

// subscriptions returns the members of the current generation, each with its metadata for the
// selected protocol.
func (g *group) subscriptions() []MemberState {
	var all []MemberState
	for _, member := range g.Members {
		metadata, supported := member.metadata(g.Protocol)
		if supported && !member.New {
			all = append(all, MemberState{ID: member.ID, Instance: member.Instance, Metadata: metadata})
		}
	}
	return all
}

// AwaitJoin polls for the result of a [JoinGroup] that had to wait for the rebalance to complete.
type AwaitJoin struct {
	query
	Membership
}

func (c AwaitJoin) apply(m *Machine) Joined {
	g, member, code := m.findMember(c.Membership)
	if code != noError {
		return notJoined(code, c.Member)
	}
	return g.joinResponse(member)
}
