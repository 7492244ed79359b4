package sim

import (
	"fmt"
	"time"

	"quorumlab/internal/text/names"
)

// ConstrainedElection partitions the network so that only one server can reach a quorum, and that
// server's log is out of date. The fault first partitions a server A from the leader, so that A
// misses new entries. It then isolates the leader and leaves the remaining servers connected only
// to A. A protocol that requires a new leader's log to be as up to date as a majority's cannot make
// progress in this situation (Omni-Paxos, EuroSys 2023).
//
// The roles are assigned when the fault begins. If there is no leader, a random server takes its
// place. A is chosen at random from the other servers.
type ConstrainedElection struct {
	Span
	// Lag is the duration of the first phase, in which server A falls behind the leader.
	Lag Duration `json:"lag"`
	// Clients specifies whether each client is partitioned along with its server, as for
	// [Shape.Clients].
	Clients bool `json:"clients,omitempty"`
}

// Kind implements Fault.
func (ConstrainedElection) Kind() string { return "constrained-election" }

func (ConstrainedElection) traits() Traits { return Traits{Affects: PartLinks, AroundLeader: true} }

// Label implements Fault.
func (ConstrainedElection) Label() string { return "constrained election" }

func (f ConstrainedElection) String() string {
	return fmt.Sprintf("constrained election%s with one server lagging for %v, %v", alsoClients(f.Clients), f.Lag, f.Span)
}

func (f ConstrainedElection) validate() error {
	err := f.Span.validate()
	switch {
	case err != nil:
	case f.Lag <= 0:
		err = names.Errorf("lag", "%v is not positive", f.Lag)
	case f.End != 0 && f.Lag >= f.End-f.Start:
		err = names.Errorf("lag", "%v is not shorter than the fault's span, %v", f.Lag, f.Span)
	}
	return err
}

func (f ConstrainedElection) begin(w *World, s *stream) effect {
	lagging := true
	w.At(w.Now()+time.Duration(f.Lag), func() {
		lagging = false
		w.refresh()
	})
	return w.cutting(leaderFirst(w, s), f.Clients, func(from, to int) bool {
		if lagging {
			return firstFromSecond(from, to)
		}
		return from == 0 || to == 0 || onlySecond(from, to)
	})
}
