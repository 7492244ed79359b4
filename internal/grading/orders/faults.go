package orders

import (
	"slices"
	"time"
)

// faultKind is what can go wrong with a call.
type faultKind int

const (
	none        faultKind = iota
	lostRequest           // the call has no effect, and times out
	lostAnswer            // the call has its effect, and times out; a Receive goes on waiting
	crash                 // the call has its effect, and the process crashes before it sees the answer
	pause                 // the process stops before the call, until its lease is over
	lateRequest           // a Charge times out, and has its effect after the next Charge of that order
)

// faultSpec is a mishap with the operations that it can happen to.
type faultSpec struct {
	faultKind  faultKind
	operations []operation
}

// site identifies a call of a run, whichever machine makes it and whenever: for example, the second
// Charge of the first order.
type site struct {
	operation operation
	order     int // counts from zero in each run
	nth       int // counts from zero
}

// fault is a mishap at a site, and at the calls of that operation and order that follow it.
type fault struct {
	site
	faultKind faultKind
	times     int
}

// An outage is a fault that strikes so often, or for so long, that code which ever gives up does so.
const (
	outageCalls = 1200
	outageEnd   = 24 * time.Hour
)

func (f fault) matches(s site, now time.Duration) bool {
	if s.operation != f.operation || s.order != f.order {
		return false
	}
	return s.nth == f.nth || s.nth > f.nth && s.nth < f.nth+f.times && now < outageEnd
}

// faultsAt returns each single fault that can happen at one of some sites.
func faultsAt(sites []site, faultSpecs []faultSpec) []fault {
	var all []fault
	for _, s := range sites {
		for _, h := range faultSpecs {
			if slices.Contains(h.operations, s.operation) {
				all = append(all, fault{site: s, faultKind: h.faultKind, times: 1})
			}
		}
	}
	return all
}

// injectFault notes that a run has reached a call, and returns what happens to it.
func (r *run) injectFault(op operation, orderID int) faultKind {
	first := site{operation: op, order: r.indexOf(orderID)}
	s := first
	s.nth = r.reached[first]
	r.reached[first]++
	for _, f := range r.faults {
		if f.matches(s, r.now()) {
			r.sitesLeft = nil
			r.faultCount++
			return f.faultKind
		}
	}
	r.sitesLeft = append(r.sitesLeft, s)
	return none
}

// timeout returns how long a call waits for an answer that doesn't come. It is longer in an outage,
// so that the outage also outlasts code that retries until a deadline.
func (r *run) timeout() time.Duration {
	if r.faultCount > 100 {
		return time.Minute
	}
	return time.Second
}
