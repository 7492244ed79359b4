package study

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"quorumlab/internal/study/critical"
	"quorumlab/internal/study/served"
	"quorumlab/lab"
	"quorumlab/plots/data"
)

// load says how busy a run was, while rates were measured.
type load struct {
	// Busy has the share of the time with a leader in which each resource was busy.
	Busy       map[critical.Resource]float64 `json:"busy,omitempty"`
	Leaderless float64                       `json:"leaderless,omitempty"` // a share of the time
	// KeepsUp means that the clients have a fixed rate, and that nearly all their jobs were done.
	KeepsUp bool `json:"keepsUp,omitempty"`
	// SharesSyncs means that a job usually waits for less than one sync besides its own.
	SharesSyncs bool `json:"sharesSyncs,omitempty"`
	IsQueue     bool `json:"isQueue,omitempty"`
	// Waits means that some clients wait for each answer.
	Waits      bool    `json:"waits,omitempty"`
	Unanswered float64 `json:"unanswered,omitempty"` // a share of the jobs
	// PhaseLimits are the resources that are a limit only between two changes of the faults.
	PhaseLimits []string `json:"phaseLimits,omitempty"`
	// Queue has what only a queue or a log has.
	Queue queueLoad `json:"queue,omitzero"`
}

func (r *run) loadOf(jobs []critical.Path) *load {
	const nearlyAll = 0.98
	flow := r.served.Flow()
	if flow.Length() <= 0 {
		return &load{}
	}
	if answered := r.completedPaths(flow, jobs); len(answered) > 0 {
		jobs = answered
	}
	l := &load{Busy: r.paths.Busy(flow, jobs), SharesSyncs: critical.SharesSyncs(jobs)}
	for _, without := range r.paths.Leaderless {
		l.Leaderless += without.Within(flow).Seconds() / flow.Length().Seconds()
	}
	for resource, share := range l.Busy {
		l.Busy[resource] = min(1, share/max(1-l.Leaderless, 0.5))
	}
	if r.Messages != nil {
		r.addQueue(l, flow)
		return l
	}
	begun, unanswered := 0, 0
	for _, j := range r.served.Jobs {
		if !flow.Contains(j.Start) {
			continue
		}
		begun++
		if j.Outcome == data.Unknown {
			unanswered++
		}
	}
	l.Waits = slices.ContainsFunc(r.Scenario.Clients, func(c lab.Load) bool { return c.Sessions > 0 })
	l.KeepsUp = !l.Waits && float64(r.served.Completed(flow)) >= nearlyAll*float64(begun)
	l.Unanswered = float64(unanswered) / float64(max(begun, 1))
	l.PhaseLimits = r.limitsOfPhases(flow, jobs)
	return l
}

// completedPaths returns those of the operations that the servers have answered since the flow began. Behind a long
// backlog, these are not the operations whose latency counts: they began during the warm-up, or their clients have
// given up. Only they show what the servers wait for. The paths of the operations that count are given.
func (r *run) completedPaths(flow served.Span, counted []critical.Path) (paths []critical.Path) {
	if r.Messages != nil {
		return nil
	}
	for _, j := range r.served.Jobs {
		var path critical.Path
		if r.counts(j) {
			path, counted = counted[0], counted[1:]
		}
		switch {
		case j.Outcome != data.OK:
			path, _ = r.paths.LateAnswer(j)
		case !r.counts(j) && j.End > flow.Start:
			path = r.paths.Operation(j)
		}
		if path.End > flow.Start {
			paths = append(paths, path)
		}
	}
	return paths
}

// meanLoad returns the mean load of a point's runs. What is true of most runs counts as true.
func (t *Table) meanLoad(row Row, protocol int) (l load, ok bool) {
	valid, _ := t.validRuns(row.index%len(t.plan.positions), protocol)
	lacksLoad := func(o *outcome) bool { return o.Causes == nil || o.Causes.Load == nil }
	if len(valid) == 0 || slices.ContainsFunc(valid, lacksLoad) {
		return l, false
	}
	l.Busy = make(map[critical.Resource]float64)
	keepUp, shareSyncs := 0, 0
	for _, o := range valid {
		one := o.Causes.Load
		for resource, share := range one.Busy {
			l.Busy[resource] += share / float64(len(valid))
		}
		l.IsQueue = l.IsQueue || one.IsQueue
		l.Leaderless += one.Leaderless / float64(len(valid))
		l.Unanswered += one.Unanswered / float64(len(valid))
		l.Waits = l.Waits || one.Waits
		l.Queue.add(one.Queue, len(valid))
		if one.KeepsUp {
			keepUp++
		}
		if one.SharesSyncs {
			shareSyncs++
		}
	}
	l.KeepsUp = 2*keepUp > len(valid)
	l.SharesSyncs = 2*shareSyncs > len(valid)
	l.PhaseLimits = commonPhaseLimits(valid)
	return l, true
}

// saturated is the share of the time from which a resource counts as busy all the time.
const saturated = 0.9

// bottlenecks returns the resources that are busy all the time. A disk that carries all waiting commands in
// each sync is always busy under load, but takes on any number of them, so it is returned apart.
func (l load) bottlenecks() (limits, sharedDisks []string) {
	for _, resource := range critical.Resources() {
		switch {
		case l.Busy[resource] < saturated:
		case resource.IsDisk() && l.SharesSyncs:
			sharedDisks = append(sharedDisks, string(resource))
		default:
			limits = append(limits, string(resource))
		}
	}
	return limits, sharedDisks
}

// limit names what limits the throughput.
func (l load) limit() string {
	limit, _ := l.limitAndSentence()
	return limit
}

// sentence says what limits the throughput. It has no numbers, so that points with the same limit share it.
func (l load) sentence() string {
	_, text := l.limitAndSentence()
	if l.Leaderless >= notable && !l.KeepsUp {
		text += " A part of the time is lost without a leader."
	}
	return text
}

func (l load) limitAndSentence() (limit, sentence string) {
	if l.IsQueue {
		return l.queueLimit()
	}
	return l.clusterLimit()
}

// notable is the share of the time or of the requests from which its loss is worth a sentence.
const notable = 0.02

// clusterLimit names what limits the throughput of a cluster, and says so in a sentence.
func (l load) clusterLimit() (limit, sentence string) {
	const clients = "the clients"
	switch limits, sharedDisks := l.bottlenecks(); {
	case l.KeepsUp:
		return clients, "the clients are the limit: the cluster does all that they ask for."
	case len(limits) > 0:
		return list(limits), fmt.Sprintf("%s %s busy all the time.", list(limits), isOrAre(limits))
	case len(l.PhaseLimits) > 0:
		limit = list(l.PhaseLimits)
		return limit, fmt.Sprintf("the limit changes over time: %s %s busy all the time in a part of the run.", limit, isOrAre(l.PhaseLimits))
	case l.Unanswered >= notable:
		return "unanswered requests", "nothing in the cluster is busy all the time, but some requests get no answer."
	case !l.Waits:
		return "late answers", "nothing in the cluster is busy all the time, but some requests are still waiting when the clients stop."
	case len(sharedDisks) > 0:
		const format = "%s %s busy all the time. But each sync carries all waiting commands, so the clients are the limit: they wait for their answers."
		return clients, fmt.Sprintf(format, list(sharedDisks), isOrAre(sharedDisks))
	}
	return clients, "nothing in the cluster is busy all the time. The clients are the limit: they wait for their answers."
}

func isOrAre(subjects []string) string {
	if len(subjects) == 1 {
		return "is"
	}
	return "are"
}

// limitGroup has the points with the same limit, among those at one value of By.
type limitGroup struct {
	sentence  string
	protocols []string
	values    []value // of Vary
}

// limitSentences says what limits the throughput at each point, and what is overloaded where a latency is.
func (t *Table) limitSentences() (sentences []string) {
	s := t.plan.study
	values := len(s.Vary.orOne())
	for first := 0; first < len(t.plan.positions); first += values {
		var groups []limitGroup
		for position := first; position < first+values; position++ {
			for _, g := range t.limitsAt(position) {
				groups = joinGroup(groups, g)
			}
		}
		for _, g := range groups {
			var settings []string
			if len(g.values) < values {
				settings = append(settings, s.Vary.alternatives(g.values))
			}
			if s.By.isSet() {
				settings = append(settings, s.By.assignment(t.plan.positions[first].by))
			}
			where := strings.TrimSuffix(list(g.protocols)+" with "+strings.Join(settings, " and "), " with ")
			sentences = append(sentences, "For "+where+", "+g.sentence)
		}
	}
	return sentences
}

// limitsAt groups the protocols at a position by their limits.
func (t *Table) limitsAt(position int) (groups []limitGroup) {
	for protocol, name := range t.Protocols {
		l, ok := t.loadToExplain(position, protocol)
		if !ok {
			continue
		}
		i := slices.IndexFunc(groups, func(g limitGroup) bool { return g.sentence == l.sentence() })
		if i < 0 {
			i = len(groups)
			groups = append(groups, limitGroup{sentence: l.sentence(), values: []value{t.plan.positions[position].vary}})
		}
		groups[i].protocols = append(groups[i].protocols, name)
	}
	return groups
}

// joinGroup adds the values of a group to the one with the same limit and protocols, if there is one.
func joinGroup(groups []limitGroup, g limitGroup) []limitGroup {
	for i, other := range groups {
		if other.sentence == g.sentence && slices.Equal(other.protocols, g.protocols) {
			groups[i].values = append(other.values, g.values...)
			return groups
		}
	}
	return append(groups, g)
}

// alternatives names some values of a variable: "clients=1 or 4 or 16".
func (v Variable) alternatives(values []value) string {
	text := v.assignment(values[0])
	for _, one := range values[1:] {
		text += " or " + v.show(one)
	}
	return text
}

// loadToExplain returns the load of a point if the study measures its throughput, or if it is overloaded.
func (t *Table) loadToExplain(position, protocol int) (load, bool) {
	for _, m := range t.plan.study.Measure {
		row := t.rowsOf(m)[position]
		l, ok := t.meanLoad(row, protocol)
		limits, _ := l.bottlenecks()
		if ok && (m.hasLimit() || row.Estimates[protocol].Overloaded && !l.KeepsUp && (len(limits) > 0 || l.IsQueue)) {
			return l, true
		}
	}
	return load{}, false
}

// BusyShare says how busy a resource is.
type BusyShare struct {
	Resource string `json:"resource"`
	Percent  Number `json:"percent"`
}

// busyShares returns those of a point of throughput, for the resources that are busy at all.
func (t *Table) busyShares(row Row, protocol int) (shares []BusyShare) {
	if !row.Measure.hasLimit() {
		return nil
	}
	l, _ := t.meanLoad(row, protocol)
	for _, resource := range slices.Concat(critical.Resources(), critical.QueueResources()) {
		if share := l.Busy[resource]; share > 0 {
			shares = append(shares, BusyShare{string(resource), Number(100 * share)})
		}
	}
	slices.SortStableFunc(shares, func(a, b BusyShare) int { return cmp.Compare(b.Percent, a.Percent) })
	return shares
}
