package orders

import (
	"slices"
	"time"
)

// faultKind is a way in which a call can fail.
type faultKind int

const (
	none        faultKind = iota
	lostRequest           // the call has no effect and times out
	lostAnswer            // the call takes effect but times out; Receive keeps waiting instead
	crash                 // the call takes effect, but the caller crashes before it returns
	pause                 // the caller pauses before the call until its lease has expired
	lateRequest           // a Charge times out, but takes effect after the order's next Charge
)

// faultSpec specifies a kind of fault and the operations that it can affect.
type faultSpec struct {
	faultKind  faultKind
	operations []operation
}

// site identifies a call within a run, independently of its time and of the calling machine. An
// example is the second Charge for the first order.
type site struct {
	operation operation
	order     int // zero-based index of the order within the run
	nth       int // number of earlier calls with the same operation and order
}

// fault injects a failure at a call site. If times is greater than one, it also affects subsequent
// calls with the same operation and order.
type fault struct {
	site
	faultKind faultKind
	times     int
}

// An outage is a fault that repeats so often, or for so long, that any code with a retry limit or
// deadline gives up.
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

// faultsAt returns every single fault that faultSpecs allows at the given sites.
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

// injectFault records that the run has reached a call, and returns the kind of fault to inject into
// that call, or none.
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

// timeout returns how long a call waits before it fails with ErrTimeout. The timeout is longer
// during an outage, so that the outage also outlasts code that retries until a deadline.
func (r *run) timeout() time.Duration {
	if r.faultCount > 100 {
		return time.Minute
	}
	return time.Second
}
