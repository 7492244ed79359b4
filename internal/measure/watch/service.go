package watch

import (
	"cmp"
	"slices"
	"time"

	"quorumlab/internal/measure/served"
	"quorumlab/lab/workload"
	"quorumlab/node"
	"quorumlab/rsm"
	"quorumlab/sim"
)

// Service records when the clients could not reach the service, and which requests were delayed
// although they could.
type Service struct {
	// NoLeaderReached lists the periods in which no client is connected to a working leader, and
	// NoServerReached those in which no client is connected to a running server.
	NoLeaderReached, NoServerReached []served.Span
	// Detours has the meaning of served.Run.Detours. It covers only the clients that send an rsm.Request.
	Detours map[served.RequestID]time.Duration
	// Reads is the set of read-only requests.
	Reads map[served.RequestID]bool

	cluster  *Leadership
	leader   node.ID // the working leader, or zero
	clients  []node.ID
	cut      map[[2]node.ID]bool // keyed by server and client
	requests map[rsm.ClientID]*request
	losses   int // requests and replies that the network has lost since the last response
	// lastServed is the start of the most recently issued request that has succeeded.
	lastServed time.Duration
	isQueue    bool
}

// request is the latest request of a session.
type request struct {
	id       served.RequestID
	sequence uint64
	server   node.ID // the server that can serve the request, or zero during a detour
	// isPinned indicates that the request needs a server that is down, although others are being served.
	isPinned bool
}

// maxLosses is the number of messages that chance may lose between two responses. Additional losses
// suggest that the network drops them all.
const maxLosses = 2

// ObserveService starts recording the clients' view of the cluster that l observes. If isQueue is
// true, each client has a distinct role, so the service needs all of them.
func (l *Leadership) ObserveService(isQueue bool) *Service {
	l.service = &Service{
		Detours:  make(map[served.RequestID]time.Duration),
		Reads:    make(map[served.RequestID]bool),
		cluster:  l,
		isQueue:  isQueue,
		cut:      make(map[[2]node.ID]bool),
		requests: make(map[rsm.ClientID]*request),
	}
	l.world.Observe(l.service)
	return l.service
}

// Observe implements sim.Observer.
func (s *Service) Observe(e *sim.Event) {
	switch e.Kind {
	case sim.Started:
		if isClient(e.Machine) && !slices.Contains(s.clients, e.Machine) {
			s.clients = append(s.clients, e.Machine)
		}
	case sim.Sent:
		if r, ok := e.Message.(rsm.Request); ok && isClient(e.Machine) {
			s.noteAttempt(r, e)
		}
	case sim.Delivered:
		if r, ok := e.Message.(rsm.Reply); ok && isClient(e.Machine) {
			s.noteReply(r, e.Peer)
		}
	case sim.Dropped:
		isLoss := e.Reason == sim.Loss || e.Reason == sim.Filtered || e.Reason == sim.Corrupt
		if isLoss {
			s.noteLoss(e)
		}
	}
}

// ClientPauses returns the value for served.Run.ClientPauses.
func (s *Service) ClientPauses() (all []served.Pause) {
	for _, client := range s.clients {
		for _, pause := range s.cluster.world.Pauses(client) {
			span := served.Span{Start: time.Duration(pause.Start), End: cmp.Or(time.Duration(pause.End), served.Forever)}
			all = append(all, served.Pause{Machine: client, Span: span})
		}
	}
	return all
}

func isClient(id node.ID) bool { return id >= workload.ClientID(1) }

func (s *Service) noteAttempt(sent rsm.Request, e *sim.Event) {
	r := s.requests[sent.Client]
	if r == nil {
		r = new(request)
		s.requests[sent.Client] = r
	}
	isRetry := r.sequence == sent.Sequence
	if !isRetry {
		client := int(e.Machine-workload.ClientID(1)) + 1
		*r = request{id: served.RequestID{Client: client, Start: e.At}, sequence: sent.Sequence}
		if sent.ReadOnly {
			s.Reads[r.id] = true
		}
	}
	if r.server != 0 && s.isWrongServer(r.server, e.Machine) { // a fault began while the request was in flight
		r.server = 0
	}
	switch {
	case r.isPinned:
	case r.server != 0: // any additional delay is the service's fault
	case s.isWrongServer(e.Peer, e.Machine):
		s.Detours[r.id] = served.Forever
	default:
		r.server = e.Peer
		if isRetry {
			s.Detours[r.id] = e.At
		}
	}
}

// isWrongServer reports whether a client's attempt at the server must fail, even if the service is available.
func (s *Service) isWrongServer(server, client node.ID) bool {
	return !s.canServe(server) || s.servesOnlyOthers(server, client)
}

// canServe reports whether the server might serve a request. A follower might, because a custom
// protocol can forward requests to the leader.
func (s *Service) canServe(server node.ID) bool {
	return s.cluster.isRunning(server) && !s.cluster.cut[[2]node.ID{server, s.leader}]
}

// servesOnlyOthers reports whether the client is isolated from a server that equivalent clients reach.
func (s *Service) servesOnlyOthers(server, client node.ID) bool {
	return !s.isQueue && s.cut[[2]node.ID{server, client}] && s.hasClient(server)
}

func (s *Service) noteReply(reply rsm.Reply, from node.ID) {
	r := s.pending(reply.Client, reply.Sequence)
	switch {
	case r == nil:
	case reply.Status == rsm.OK:
		s.losses = 0
		s.lastServed = max(s.lastServed, r.id.Start)
	case reply.Status != rsm.NotLeader:
	case s.leader != 0:
		if from != s.leader {
			s.startDetour(r, from)
		}
	case reply.Leader != 0 && !s.canServe(reply.Leader) && s.lastServed > r.id.Start:
		r.isPinned = true // a leaderless protocol may assign each session to one server
		s.Detours[r.id] = served.Forever
	}
}

// pending returns the session's request with the given sequence number, or nil if it is not the latest.
func (s *Service) pending(session rsm.ClientID, sequence uint64) *request {
	if r := s.requests[session]; r != nil && r.sequence == sequence {
		return r
	}
	return nil
}

func (s *Service) noteLoss(e *sim.Event) {
	var r *request
	var server node.ID
	switch m := e.Message.(type) {
	case rsm.Request:
		r, server = s.pending(m.Client, m.Sequence), e.Peer
	case rsm.Reply:
		r, server = s.pending(m.Client, m.Sequence), e.Machine
	}
	if r == nil {
		return
	}
	s.losses++
	if s.losses <= maxLosses {
		s.startDetour(r, server)
	}
}

// startDetour records that an attempt at the given server has failed through no fault of the service.
func (s *Service) startDetour(r *request, server node.ID) {
	if r.server == server {
		r.server = 0
		s.Detours[r.id] = served.Forever
	}
}

func (s *Service) noteLinks(connected func(from, to node.ID) bool) {
	clear(s.cut)
	for _, server := range s.cluster.servers {
		for _, client := range s.clients {
			if !connected(server, client) || !connected(client, server) {
				s.cut[[2]node.ID{server, client}] = true
			}
		}
	}
}

// noteLeader records that the given server has been the working leader since the given time. The
// server is zero if there is no working leader.
func (s *Service) noteLeader(leader node.ID, since time.Duration) {
	s.leader = leader
	reachesLeader := leader != 0 && s.hasClient(leader)
	reachesServer := reachesLeader || slices.ContainsFunc(s.cluster.servers, s.isReached)
	s.NoLeaderReached = withChange(s.NoLeaderReached, reachesLeader, since)
	s.NoServerReached = withChange(s.NoServerReached, reachesServer, since)
}

func (s *Service) isReached(server node.ID) bool {
	return s.cluster.isRunning(server) && s.hasClient(server)
}

// hasClient reports whether any client is connected to the server in both directions.
func (s *Service) hasClient(server node.ID) bool {
	isConnected := func(client node.ID) bool { return !s.cut[[2]node.ID{server, client}] }
	return len(s.cut) == 0 || slices.ContainsFunc(s.clients, isConnected)
}
