package transactions

import (
	"cmp"
	"fmt"
	"math"
	"slices"
	"strings"
	"time"

	"quorumlab/linearizability"
)

// Anomaly is something that transactions at a level must not show.
type Anomaly struct {
	// Name is the name that Adya and Elle use, such as "G1c" or "G-single-realtime".
	Name string
	// Also is a more common name, such as "write skew", or empty.
	Also string
	// Transactions are positions in the history, counted from 0. If they form a cycle,
	// each comes before the next one, and the last one before the first.
	Transactions []int
	// Reasons are sentences in which T1 is the first transaction, and so on. A cycle has
	// one for each transaction, which says why it comes before the next one.
	Reasons []string
	// Edges are the kinds of dependencies in a cycle: ww, wr, rw, process or realtime.
	Edges []string

	// chosen means that the cycle is in one order of the writes that the search chose.
	// Other orders may have cycles of other kinds.
	chosen bool
}

// Report is the verdict on a history.
type Report struct {
	Verdict linearizability.Verdict
	Level   Level
	// Anomalies has one example of each kind that was found.
	Anomalies []Anomaly
	// Unexamined says which anomalies the reads can't show, although the verdict is ok.
	// It may be empty.
	Unexamined string
	// Lines are the lines of the transactions in their file, or 0 for an initial state.
	// The caller may set them.
	Lines []int
	// Names are the names of clients, by number, that texts show instead. The caller may set them.
	Names map[int]string

	history History
	unread  bool    // no read of a bank was answered
	doubt   string  // the reason of an unknown verdict, or empty
	between between // the levels around that of an unknown verdict, or the zero value
}

// allows reports whether an anomaly of a single read is no violation at a level.
func (l Level) allows(anomaly string) bool {
	switch anomaly {
	case "G1a", "G1b", "future-read", "incompatible-order":
		return l.dirty
	case "internal":
		return l.skew == skewAny
	}
	return false
}

// Check checks whether a history satisfies a level. An error means that the history is
// invalid; it contains the position of the transaction, counted from 1, and the field.
// The timeout limits the search that some histories of registers need.
func Check(h History, l Level, timeout time.Duration) (Report, error) {
	if l.rare {
		return rare[l.name].check(h, l, timeout)
	}
	report := Report{Level: l, history: h}
	x, err := newIndex(h, l, false)
	if err != nil {
		return report, err
	}
	g := x.dependencies()
	found, also := x.cycles(g), ""
	report.Verdict = linearizability.VerdictOK
	if len(found) == 0 && len(x.anomalies) == 0 && x.isOpen() && !x.hasRealtimeOrder(g) {
		report.Verdict, found, also = x.search(g, time.Now().Add(timeout))
	}
	for _, cycle := range found {
		a := x.explain(cycle)
		a.Also = cmp.Or(also, a.Also)
		a.chosen = also != ""
		x.anomalies = append(x.anomalies, a)
	}
	report.Anomalies = x.anomalies
	if len(x.anomalies) > 0 {
		report.Verdict = linearizability.VerdictViolation
		return report, nil
	}
	report.doubt, err = x.doubt()
	if report.doubt != "" || err != nil {
		report.Verdict = linearizability.VerdictUnknown
		return report, err
	}
	report.Unexamined = x.unexamined()
	return report, nil
}

// hasRealtimeOrder reports whether an order that keeps the order of time is found quickly. Most
// databases keep it, also if the level doesn't require it. The graph has no cycle.
func (ix *index) hasRealtimeOrder(g *graph) bool {
	realtime := *ix
	if ix.level.order != orderRealtime {
		realtime.level.order = orderRealtime
		g = realtime.dependencies()
		if _, cyclic := g.components(realtime.level.walk()); cyclic {
			return false
		}
	}
	return realtime.schedule(g, 20*len(ix.h)+1000, time.Now().Add(time.Hour)) == linearizability.VerdictOK
}

// search decides a history in which the order of some versions is open.
func (ix *index) search(g *graph, end time.Time) (verdict linearizability.Verdict, found [][]edge, also string) {
	for _, extra := range []dependency{0, ahead} {
		ix.saturate(g, walk{kinds: ww | wr | extra})
		found = ix.cycles(g)
		if found != nil {
			return linearizability.VerdictViolation, found, ""
		}
	}
	all := *g // finish doesn't change the slices that it finds
	ix.saturate(&all, ix.level.walk())
	if _, cyclic := all.components(ix.level.walk()); !cyclic {
		verdict = ix.schedule(&all, math.MaxInt, end)
		if verdict != linearizability.VerdictViolation {
			return verdict, nil, ""
		}
	}
	ix.complete(g)
	return linearizability.VerdictViolation, ix.cycles(g), "in one order of the writes; every other order has a cycle too"
}

// isOpen reports whether a graph without a cycle is no proof: if the order of some
// versions is unknown, and matters at the level.
func (ix *index) isOpen() bool {
	skew := ix.level.skew
	return skew == skewAdjacent || skew == skewNone && slices.Contains(ix.lists, false)
}

// explain turns a cycle into an anomaly.
func (ix *index) explain(cycle []edge) Anomaly {
	a := Anomaly{Name: ix.level.cycleName(cycle)}
	keys := make(map[int32]bool)
	for i, e := range cycle {
		this, next := fmt.Sprint("T", i+1), fmt.Sprint("T", (i+1)%len(cycle)+1)
		v := &ix.versions[e.version]
		kind, reason := ix.reason(&e, this, next)
		a.Transactions = append(a.Transactions, int(e.from))
		a.Edges = append(a.Edges, kind)
		a.Reasons = append(a.Reasons, reason)
		keys[v.key] = true
	}
	if len(cycle) == 2 && strings.HasPrefix(a.Name, "G2-item") {
		a.Also = "write skew"
	}
	if len(cycle) == 2 && a.Name == "G-single" {
		if len(keys) == 1 {
			a.Also = "lost update"
		} else {
			a.Also = "read skew"
		}
	}
	return a
}

// reason returns the name of a dependency, and a sentence that proves it.
func (ix *index) reason(e *edge, this, next string) (kind, sentence string) {
	from, to := &ix.h[e.from], &ix.h[e.to]
	switch {
	case e.kind == ahead && ix.level.order == orderRealtime:
		return "realtime", fmt.Sprintf("%s returned at %d, before %s was called at %d", this, from.Return, next, to.Call)
	case e.kind == ahead:
		return "process", fmt.Sprintf("client %d called %s after %s", from.Client, next, this)
	}
	v := &ix.versions[e.version]
	wrote, key := "wrote", ix.names[v.key]
	if ix.lists[v.key] {
		wrote = "appended"
	}
	if e.kind == wr {
		return "wr", fmt.Sprintf("%s read the %s that %s %s to key %s", next, v.value, this, wrote, key)
	}
	later := ix.versions[ix.written(e.to, v.key)].value
	switch {
	case e.kind == ww && e.timed:
		return "ww", fmt.Sprintf("%s wrote %s to key %s before %s wrote %s, because later reads show %s", this, v.value, key, next, later, later)
	case e.kind == ww && !ix.lists[v.key] && ix.updates(observation{e.to, e.version}):
		return "ww", fmt.Sprintf("%s read the %s that %s wrote to key %s, and then replaced it by %s", next, v.value, this, key, later)
	case e.kind == ww:
		return "ww", fmt.Sprintf("%s %s %s to key %s before %s %s %s", this, wrote, v.value, key, next, wrote, later)
	case ix.lists[v.key]:
		return "rw", fmt.Sprintf("%s read key %s without the %s that %s appended", this, key, later, next)
	case v.writer == none:
		return "rw", fmt.Sprintf("%s read no value of key %s, to which %s wrote %s", this, key, next, later)
	}
	return "rw", fmt.Sprintf("%s read key %s = %s, which %s replaced by %s", this, key, v.value, next, later)
}
