package rsm

import (
	"encoding/binary"
	"errors"
	"maps"
	"slices"
)

// Sessions applies requests to a state machine exactly once. It keeps the newest answer
// to every client as part of the replicated state, so that all replicas recognise the
// same repeated requests (Ongaro's dissertation, §6.3).
type Sessions struct {
	machine StateMachine
	newest  map[ClientID]*cachedResult
	clients []ClientID // the keys of newest; each snapshot sorts them
}

// encoded is the answer to the newest applied request of a client.
type cachedResult struct {
	sequence uint64
	result   []byte
}

// NewSessions returns an empty set of sessions for a state machine.
func NewSessions(machine StateMachine) *Sessions {
	return &Sessions{machine: machine, newest: make(map[ClientID]*cachedResult)}
}

// Apply applies a committed request. If the request was applied before, Apply returns
// the same answer again. For an old copy of a request it changes nothing and returns
// false: the client has sent a later request and no longer waits for this answer.
func (s *Sessions) Apply(r Request) (Reply, bool) { return s.apply(r).reply(r) }

// apply applies a request if it is new, and returns the client's newest answer.
func (s *Sessions) apply(r Request) *cachedResult {
	last := s.newest[r.Client]
	if last == nil {
		if r.Sequence == 0 {
			return nil
		}
		last = new(cachedResult)
		s.newest[r.Client] = last
		s.clients = append(s.clients, r.Client)
	}
	if r.Sequence > last.sequence {
		last.sequence, last.result = r.Sequence, s.machine.Apply(r.Command)
	}
	return last
}

// Read answers a read-only request. It needs no session, because reading twice does no
// harm.
func (s *Sessions) Read(r Request) Reply {
	return Reply{Client: r.Client, Sequence: r.Sequence, Status: OK, Result: s.machine.Read(r.Command)}
}

func (c *cachedResult) stale(r Request) bool { return c != nil && r.Sequence < c.sequence }

func (c *cachedResult) reply(r Request) (Reply, bool) {
	if c == nil || r.Sequence != c.sequence {
		return Reply{}, false
	}
	return Reply{Client: r.Client, Sequence: r.Sequence, Status: OK, Result: c.result}, true
}

var errSnapshot = errors.New("sessions: malformed snapshot")

// Snapshot returns the state of the state machine and of all sessions. Equal states
// give equal bytes.
func (s *Sessions) Snapshot() []byte { return s.SnapshotPieces().Whole() }

// SnapshotPieces returns the same bytes as Snapshot: in several pieces if the state
// machine is Piecewise, otherwise in one.
func (s *Sessions) SnapshotPieces() Pieces {
	b := s.encodeResults()
	if machine, ok := s.machine.(Piecewise); ok {
		return append(Pieces{b}, machine.SnapshotPieces()...)
	}
	return Pieces{append(b, s.machine.Snapshot()...)}
}

func (s *Sessions) encodeResults() []byte {
	slices.Sort(s.clients)                      // which takes little time if few are new
	b := make([]byte, 0, 16*(len(s.clients)+1)) // enough for short answers
	b = binary.AppendUvarint(b, uint64(len(s.clients)))
	for _, client := range s.clients {
		a := s.newest[client]
		b = binary.AppendUvarint(b, uint64(client))
		b = binary.AppendUvarint(b, a.sequence)
		b = binary.AppendUvarint(b, uint64(len(a.result)))
		b = append(b, a.result...)
	}
	return b
}

// Restore replaces the state machine and the sessions with a snapshot. On an error,
// nothing changes.
func (s *Sessions) Restore(snapshot []byte) error {
	d := NewDecoder(snapshot)
	newest := decodeResults(d)
	if d.Failed() {
		return errSnapshot
	}
	if err := s.machine.Restore(d.Rest()); err != nil {
		return err
	}
	s.restoreResults(newest)
	return nil
}

func decodeResults(d *Decoder) map[ClientID]*cachedResult {
	newest := make(map[ClientID]*cachedResult)
	for count := d.Number(); count > 0 && !d.Failed(); count-- {
		r := d.Request() // an answer has the same encoding
		newest[r.Client] = &cachedResult{sequence: r.Sequence, result: slices.Clone(r.Command)}
	}
	return newest
}

func (s *Sessions) restoreResults(newest map[ClientID]*cachedResult) {
	s.newest, s.clients = newest, slices.Sorted(maps.Keys(newest))
}
