package topics

import (
	"cmp"
	"fmt"
	"slices"
	"time"
)

// The limits of a session, as in Kafka's default configuration, and of a member.
const (
	minSessionTimeout   = 6 * time.Second
	maxSessionTimeout   = 30 * time.Minute
	maxRebalanceTimeout = 25 * 24 * time.Hour // what the protocol can express
	maxProtocols        = 32
)

// Profile is what a member says about itself when it joins.
type Profile struct {
	Client string
	Host   string
	// SessionTimeout is how long the member may be silent.
	SessionTimeout time.Duration
	// RebalanceTimeout is how long it may take to join again. It is usually longer, because the
	// application first has to finish the records that it is processing (KIP-62).
	RebalanceTimeout time.Duration
	Protocols        []Protocol // the preferred one first
}

// Protocol is a way to assign partitions, such as "range", with the member's subscription.
type Protocol struct {
	Name     string
	Metadata string // bytes that only clients understand
}

// metadata returns the member's subscription for a protocol.
func (p Profile) metadata(protocol string) (metadata string, supported bool) {
	for _, offered := range p.Protocols {
		if offered.Name == protocol {
			return offered.Metadata, true
		}
	}
	return "", false
}

// JoinGroup adds a member to a group, or confirms it for the next generation. Member is empty if the
// consumer has no ID yet. Generation is ignored.
type JoinGroup struct {
	Membership
	Profile
	ProtocolType string
	// RequireID makes a new member ask twice, so that a lost answer leaves no member behind (KIP-394).
	RequireID bool
	// CanSkip tells that a static leader can return without making an assignment (KIP-814).
	CanSkip bool
	Floor   int64 // for the number in a new member's ID, as in InitProducer
}

// Joined is the answer to JoinGroup and AwaitJoin.
type Joined struct {
	Code           Code
	Member         string
	Wait           bool // ask again with AwaitJoin
	Generation     int32
	ProtocolType   string
	Protocol       string
	Leader         string
	Members        []MemberState // only for the leader, which needs their subscriptions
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
	g.Invited = slices.DeleteFunc(g.Invited, hasID(c.Member)) // check has found the invitation
	return c.addMember(m, g, c.Member)
}

// check refuses wrong settings, and a member ID that the group doesn't know.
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

// compatibleWith reports whether the consumer shares a protocol with all members of a group, which may be
// nil. Because each member passes this test, a rebalance always finds a protocol.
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

// joinWithoutID handles a consumer that has just started.
func (c JoinGroup) joinWithoutID(m *Machine, g *group) Joined {
	if static := g.memberByInstance(c.Instance); static != nil {
		return c.replaceStatic(m, g, static)
	}
	if len(g.Members)+len(g.Invited) >= maxMembers {
		return notJoined(GroupMaxSizeReached, "")
	}
	id := c.newMemberID(m)
	if c.RequireID && c.Instance == "" { // a static member's retry is recognized by its instance ID
		invited := &groupMember{ID: id, Deadline: m.newDeadline(c.SessionTimeout)}
		g.Invited = append(g.Invited, invited)
		return notJoined(MemberIDRequired, id)
	}
	return c.addMember(m, g, id)
}

// newMemberID returns an ID that was never used. Kafka appends a random UUID, but here all servers must
// compute the same ID.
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

// rejoin handles a consumer that is a member already.
func (c JoinGroup) rejoin(m *Machine, g *group, member *groupMember) Joined {
	retry := c.isRetry(g, member)
	member.Profile = c.Profile
	m.extendSession(member)
	if retry {
		return g.joinResponse(member)
	}
	return m.joinNextGeneration(g, member)
}

// isRetry reports whether a member has only missed the answer to its last JoinGroup. Then it needs no
// rebalance.
func (c JoinGroup) isRetry(g *group, member *groupMember) bool {
	if !slices.Equal(member.Protocols, c.Protocols) {
		return false // its subscription has changed
	}
	switch g.Phase {
	case CompletingRebalance:
		return true
	case Stable:
		// A leader joins again when it wants a new assignment, for example because a topic has grown.
		return member.ID != g.Leader
	default:
		return false
	}
}

// replaceStatic gives the place of a static member to its next incarnation. The new member ID fences the
// old process, which may still run. A stable group needs no rebalance for that (KIP-345).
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

	// A leader must not make a new assignment now, because the other members would never ask for it.
	response := g.joinResponse(member)
	switch {
	case leads && c.CanSkip:
		response.SkipAssignment = true
	case leads:
		// A client from before KIP-814 makes an assignment whenever it leads, so it is told that it doesn't.
		response.Leader = oldID
		response.Members = nil
	}
	return response
}

// joinNextGeneration begins a rebalance if necessary, and lets a member wait for its end.
func (m *Machine) joinNextGeneration(g *group, member *groupMember) Joined {
	m.prepareRebalance(g)
	member.Joining = true
	m.maybeCompleteJoin(g)
	return g.joinResponse(member)
}

// joinResponse returns the answer to a member's latest JoinGroup. The next rebalance may have begun since
// its generation did. The member then learns that from SyncGroup, as with Kafka.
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

// subscriptions returns the members of the current generation, with their metadata for its protocol.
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

// AwaitJoin asks whether a member still has to wait for its generation.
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
