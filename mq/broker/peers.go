package broker

import (
	"encoding/json"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"quorumlab/internal/server/upgrade"
	"quorumlab/internal/wal"
	"quorumlab/node"
	"quorumlab/rsm"
)

// Every connection begins with a greeting (package host). A server believes nothing that comes over a
// connection unless the greeting fits its own. Both sides apply the same rule, so strangers ignore each
// other.

// greeting is how a server introduces itself, in JSON.
type greeting struct {
	credentials
	Cluster  string        `json:"cluster"`
	Protocol string        `json:"protocol"`
	Release  upgrade.Level `json:"release"`
	Servers  int           `json:"servers"`         // how many it has addresses for
	Empty    bool          `json:"empty,omitempty"` // its log has never had a record
	Damaged  bool          `json:"damaged,omitempty"`
	History  history       `json:"history,omitzero"`
}

// oldGreeting stands for releases 0.2 and 0.3, which send none.
var oldGreeting = greeting{credentials: credentials{Format: upgrade.Release03, Legacy: true}}

func (g greeting) String() string {
	text, _ := json.Marshal(g) // it fails only for other types
	return string(text)
}

// mismatch returns why another server can't be of the same cluster, or nothing.
func (g greeting) mismatch(other greeting) string {
	switch old := other.Release == 0; {
	case max(other.Release, other.Format) < g.Level:
		return "it runs an older release, which the cluster no longer allows"
	case old:
		return ""
	case g.Protocol != other.Protocol:
		return fmt.Sprintf("it uses %s, not %s", other.Protocol, g.Protocol)
	case g.ID != "" && other.ID != "" && g.ID != other.ID:
		return fmt.Sprintf("it belongs to the cluster with the ID %s, not %s", other.ID, g.ID)
	case other.Format < g.Level:
		return "its folder is of another cluster, or from before the cluster's upgrade"
	case g.Format < other.Level:
		return "its cluster has been upgraded without this server's folder"
	case g.ID != "" && other.ID != "":
		return ""
	case (g.Empty || other.Empty) && !wal.SameCluster(g.Cluster, other.Cluster):
		// Names are compared only here, because older releases have let servers with different ones work together.
		return fmt.Sprintf("its cluster was founded %s, not %s", other.founders(), g.founders())
	}
	return ""
}

// founders describes the first servers of the cluster. A cluster that began in one process has a random name.
func (g greeting) founders() string {
	if !strings.Contains(g.Cluster, "=") {
		return "by a single process"
	}
	return "with --peers " + g.Cluster
}

// hasFounder reports whether a server was among the first of the cluster.
func (g greeting) hasFounder(id node.ID) bool {
	return strings.Contains(","+g.Cluster, fmt.Sprintf(",%d=", id))
}

// peer is what another machine has last said about itself.
type peer struct {
	greeting
	text    string // of the greeting
	own     string // this server's greeting when they were compared
	adopted bool   // see member.adopt

	mismatch string
	diverged bool // the mismatch is in the history
	since    time.Duration
	lastSeen time.Duration // only of a stranger
	logged   bool          // the mismatch
}

// peering is the part of a member that tells members from strangers.
type peering struct {
	credentials  credentials
	idRecorded   bool
	greeting     greeting
	greetingText string // the same as text

	incarnation   incarnation
	writers       []incarnation // of the files in the folder
	formerWriters []incarnation // those without files at the start

	peers        map[node.ID]*peer
	incompatible map[node.ID]*peer
}

// greet updates the greeting of this server.
func (m *member) greet() {
	m.greeting = greeting{
		credentials: m.credentials,
		Cluster:     m.config.Cluster,
		Protocol:    m.config.Protocol,
		Release:     upgrade.Current,
		Servers:     len(m.config.Peers),
		Empty:       m.isEmpty(),
		Damaged:     m.damaged,
		History:     m.saved.history,
	}
	m.greetingText = m.greeting.String()
	setGreeting(m.env, m.greetingText)
}

func setGreeting(env node.Env, text string) { env.(interface{ Greet(string) }).Greet(text) }

// isEmpty reports whether the log has never had a durable record.
func (m *member) isEmpty() bool { return m.records == 0 && m.durable() == 0 }

// Admits is called by package host before anything from another machine reaches the member.
func (m *member) Admits(from node.ID, text string, message node.Message) bool {
	p := m.peers[from]
	if p == nil || p.text != text || p.own != m.greetingText {
		if message == nil { // the connection may be older than the peer's current greeting
			return text == "" || m.compare(text).mismatch == ""
		}
		if _, known := m.knownServers[from]; text == "" && !known && isClientMessage(message) {
			return true
		}
		p = m.classifyPeer(from, text)
	}
	if p.mismatch != "" {
		return false
	}
	if _, responded := m.responses[from]; responded && !m.lost() {
		m.adopt(from)
	}
	return true
}

// sentNoGreeting reports whether a peer has an older release, so that Admits couldn't check its cluster.
func (m *member) sentNoGreeting(id node.ID) bool { return m.peers[id] == nil || m.peers[id].text == "" }

// isClientMessage reports whether a machine without a greeting may send a message in any case.
func isClientMessage(message node.Message) bool {
	switch message.(type) {
	case identify, rsm.Request, rsm.TransferLeadership:
		return true
	}
	return false
}

// compare decodes a greeting, and compares it with that of this server.
func (m *member) compare(text string) *peer {
	p := &peer{text: text, own: m.greetingText, since: m.env.Now(), lastSeen: m.env.Now()}
	if text == "" {
		p.greeting = oldGreeting
	} else if json.Unmarshal([]byte(text), &p.greeting) != nil {
		p.mismatch = "its greeting is malformed"
		return p
	}
	p.mismatch = m.greeting.mismatch(p.greeting)
	if p.mismatch == "" && m.history().contradicts(p.History) {
		p.mismatch, p.diverged = otherHistory, true
	}
	return p
}

// classifyPeer files a machine as a peer or as a stranger. A stranger never replaces the peer with its number.
func (m *member) classifyPeer(from node.ID, text string) *peer {
	known := m.incompatible[from]
	if known != nil && known.text == text && known.own == m.greetingText {
		known.lastSeen = m.env.Now()
		return known
	}
	p := m.compare(text)
	if p.mismatch == "" {
		m.peers[from] = p
		delete(m.incompatible, from)
		return p
	}
	if known != nil && known.mismatch == p.mismatch { // greetings change whenever a history grows
		p.since, p.logged = known.since, known.logged
	}
	m.incompatible[from] = p
	if p.diverged {
		m.checkDivergence(p.History)
	}
	return p
}

// mismatchGracePeriod is how long a mismatch must last. The news of an upgrade can overtake a greeting.
const mismatchGracePeriod = time.Second

// checkIncompatiblePeers logs the strangers. If this server has met only strangers, and they are the majority of
// a cluster, it is the stranger itself, and exits.
func (m *member) checkIncompatiblePeers() {
	sizes := make(map[string]int) // by cluster
	for _, id := range slices.Sorted(maps.Keys(m.incompatible)) {
		p := m.incompatible[id]
		if m.env.Now()-p.since < mismatchGracePeriod {
			continue
		}
		if !p.logged {
			p.logged = true
			m.log.Error("a server is ignored; check --dir, --peers and the release of both", "server", id, "reason", p.mismatch)
		}
		if p.diverged {
			continue // see checkDivergence
		}
		cluster := p.ID + p.Cluster
		sizes[cluster]++
		if p.Release > 0 && len(m.responses) == 0 && sizes[cluster] > max(1, p.Servers/2) {
			m.env.Exit(m.wrongClusterError(id, p))
		}
	}
}

func (m *member) wrongClusterError(id node.ID, p *peer) error {
	problem := fmt.Sprintf("server %d doesn't belong to the cluster at --peers, because server %d differs from it: %s; ", m.env.ID(), id, p.mismatch)
	switch {
	case m.isEmpty() && p.Protocol != m.config.Protocol:
		return errors.New(problem + "add --protocol " + p.Protocol)
	case m.isEmpty() && m.credentials.ID == "" && !p.hasFounder(m.env.ID()):
		return errors.New(problem + "add --join to become a new member. If this --id was used before, correct --dir, or choose a higher --id")
	case m.isEmpty() && m.credentials.ID == "":
		return errors.New(problem + "use --peers " + p.Cluster + ", or add --join and a new --id to become a new member. " +
			"If the cluster has moved to new addresses, empty --dir, and copy only quorumlab.json of another server into it")
	}
	dir := m.config.Dir
	if m.config.Folder != nil {
		dir = m.config.Folder.Dir()
	}
	return fmt.Errorf("%scorrect --peers or --dir, here or on the others. If this server's folder is the wrong one, and the right one is lost, "+
		"move %s away and start again; it then gets the data of the others", problem, dir)
}
