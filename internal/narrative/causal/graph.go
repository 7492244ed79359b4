package causal

import (
	"cmp"
	"iter"
	"slices"
	"sort"

	"quorumlab/internal/simulation/describe"
	"quorumlab/node"
	"quorumlab/sim"
)

// Journey is one journey of a message. A message that the network duplicates has multiple journeys.
type Journey struct {
	*Message
	ID       uint64
	Body     node.Message
	Received Index              // None if the message was never delivered
	label    *node.DiagramLabel // cache for Graph.Label
}

func (m *Journey) Delivered() bool { return m.Received != None }

// DeliveredBy reports whether m was delivered in the given call or earlier.
func (m *Journey) DeliveredBy(call Index) bool { return m.Delivered() && m.Received <= call }

func (m *Journey) BetweenServers() bool { return IsServer(m.From) && IsServer(m.To) }

func (m *Journey) Content() node.Content {
	return describe.Content(m.Body)
}

func (m *Journey) Rejects() bool { return describe.IsRefusal(m.Body) }

// Graph is a finished [History], indexed so that its events can be followed in both directions.
// Failure reports and sequence diagrams select their events from it.
type Graph struct {
	*History
	Journeys   []*Journey         // in the order in which they were sent
	Deliveries map[Index]*Journey // by the call that received the message
	Elections  []Index            // calls in which a server became the leader

	AllCampaigns    []*Campaign
	WinningCampaign map[Index]*Campaign // by the call that elected the leader
	Retransmits     map[Index]bool      // timeouts that repeat a candidacy

	// DescribeCommand returns a short description of a state machine command. It may be nil.
	DescribeCommand func(command []byte) string

	requests map[*Journey]*Journey // cache for RequestOf
}

// NewGraph indexes the history of a run that has ended. The describe function may be nil.
func NewGraph(h *History, describe func(command []byte) string) *Graph {
	g := &Graph{
		History:         h,
		Deliveries:      make(map[Index]*Journey),
		WinningCampaign: make(map[Index]*Campaign),
		Retransmits:     make(map[Index]bool),
		DescribeCommand: describe,
		requests:        make(map[*Journey]*Journey),
	}
	for i := range g.Messages {
		g.Journeys = append(g.Journeys, &Journey{Message: &g.Messages[i], ID: uint64(i + 1), Body: g.Bodies[i], Received: None})
	}
	for i := range g.Calls {
		call := Index(i)
		if g.Elects(call) {
			g.Elections = append(g.Elections, call)
		}
		if g.Calls[call].Message == 0 {
			continue
		}
		m := g.Journeys[g.Calls[call].Message-1]
		if m.Delivered() {
			duplicate := *m
			m = &duplicate
		}
		m.Received = call
		g.Deliveries[call] = m
	}
	// A machine sends only after its CPU time has passed, so message IDs are not in call order.
	g.Journeys = slices.DeleteFunc(g.Journeys, func(m *Journey) bool { return m.Cause == None })
	slices.SortStableFunc(g.Journeys, func(a, b *Journey) int { return cmp.Compare(a.Cause, b.Cause) })
	g.findCampaigns()
	return g
}

// SentIn returns the messages that were sent by the calls from first to last.
func (g *Graph) SentIn(first, last Index) []*Journey {
	from := sort.Search(len(g.Journeys), func(i int) bool { return g.Journeys[i].Cause >= first })
	to := sort.Search(len(g.Journeys), func(i int) bool { return g.Journeys[i].Cause > last })
	return g.Journeys[from:max(from, to)]
}

func (g *Graph) FinalCall() Index { return Index(len(g.Calls) - 1) }

func (g *Graph) MachineOf(call Index) node.ID { return g.Calls[call].Machine }

// Origin follows a call back through syncs and zero-delay timers, which merely continue earlier
// work, and returns the delivery, timeout or boot that started the work.
func (g *Graph) Origin(call Index) Index {
	start := g.firstCause(call)
	if g.StatusAfter(call).Role != node.CandidateRole {
		return start
	}
	// A candidacy may share its sync with an earlier message, such as the heartbeat that accompanies
	// a leadership transfer, or a competing vote request. Its real cause is the message or timeout that
	// made the server a candidate.
	for c := call; c > start; c = g.Calls[c].Before {
		if !g.ChangesRole(c) || g.StatusAfter(c).Role != node.CandidateRole {
			continue
		}
		switch event := g.Calls[c].Event; {
		case event == sim.Delivered:
			return c
		case event == sim.Expired && slices.ContainsFunc(g.SentIn(call, call), g.IsCandidacy):
			return c
		}
	}
	return start
}

// firstCause returns the call that started the syncs and zero-delay timers leading to a call.
func (g *Graph) firstCause(call Index) Index {
	for {
		c := &g.Calls[call]
		continues := c.Event == sim.Synced || c.Event == sim.Expired && !c.Delayed
		if !continues || c.Cause == None {
			return call
		}
		call = c.Cause
	}
}

// Trigger returns the message whose delivery led to a call, or nil.
func (g *Graph) Trigger(call Index) *Journey { return g.Deliveries[g.Origin(call)] }

func (g *Graph) LeadsAfter(call Index) bool { return g.StatusAfter(call).Role == node.LeaderRole }

// Elects reports whether a server became the leader in a call.
func (g *Graph) Elects(call Index) bool {
	before := g.StatusBefore(call)
	return g.LeadsAfter(call) && (before.Role != node.LeaderRole || before.Term != g.StatusAfter(call).Term)
}

// Tenure returns the calls of a leader from since until it loses the leadership. The first of
// them is since itself, which must be a call of that leader.
func (g *Graph) Tenure(since Index) []Index {
	calls := g.Machine(g.MachineOf(since)).Calls
	first, _ := slices.BinarySearch(calls, since)
	end := first + 1
	for end < len(calls) && g.LeadsAfter(calls[end]) && !g.Elects(calls[end]) {
		end++
	}
	return calls[first:end]
}

// CommitOf returns the call in which the leader of the call since commits index, or None if the
// leader does not commit it during that tenure.
func (g *Graph) CommitOf(since Index, index uint64) Index {
	for _, call := range g.Tenure(since) {
		if g.StatusBefore(call).Committed < index && g.StatusAfter(call).Committed >= index {
			return call
		}
	}
	return None
}

func (g *Graph) ChangesRole(call Index) bool {
	return g.StatusBefore(call).Role != g.StatusAfter(call).Role
}

// IsDuplicate reports whether m is a second delivery of a message.
func (g *Graph) IsDuplicate(m *Journey) bool { return !slices.Contains(g.SentIn(m.Cause, m.Cause), m) }

func (g *Graph) ServerIDs() iter.Seq[node.ID] {
	return func(yield func(node.ID) bool) {
		for id := node.ID(1); int(id) <= len(g.Servers); id++ {
			if !yield(id) {
				return
			}
		}
	}
}
