package lab

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"strings"
	"sync/atomic"
	"time"

	"quorumlab/internal/simulation/describe"
	"quorumlab/internal/simulation/draws"
	"quorumlab/internal/system/parallel"
	"quorumlab/linearizability"
	"quorumlab/node"
	"quorumlab/sim"
)

// Cause identifies the point at which a failing run went wrong.
//
// A run can continue in many ways from any point in time. The failure rate at that point is the
// fraction of those continuations that end in the same failure. The rate typically starts low, and
// reaches 100% when the failure occurs. A jump in the rate marks the event that caused the failure,
// often long before an invariant check or a client detected it.
type Cause struct {
	Finding CauseFinding `json:"finding"`
	CauseJump
	// Also is a second point at which the failure rate rises by a comparable amount, or nil. If it
	// is set, both events contributed to the failure.
	Also *CauseJump `json:"also,omitempty"`
	// Curve contains the failure rate at every point that was measured, in chronological order.
	Curve []CausePoint `json:"curve"`
	// Runs is the number of runs that the search performed.
	Runs int `json:"runs"`
}

// CauseJump is a point in a run at which the failure rate rises sharply.
type CauseJump struct {
	// At is the time at which the failure rate rises. If Until is later than At, the rise lies
	// somewhere between the two.
	At    time.Duration `json:"at"`
	Until time.Duration `json:"until"`
	// What describes the events at that time, such as the start of a fault, most important first.
	What []string `json:"what"`
	// Before and After are the failure rates immediately before and after the jump.
	Before Rate `json:"before"`
	After  Rate `json:"after"`
}

// CauseFinding classifies the result of [FindCause].
type CauseFinding string

const (
	// CauseFound means that the failure rate jumps at a specific time.
	CauseFound CauseFinding = "found"
	// FailsAnyway means that most runs fail, even if they diverge from the original at the very
	// start.
	FailsAnyway CauseFinding = "anyway"
	// HardlyAgain means that the failure rate stays low until the failure itself occurs.
	HardlyAgain CauseFinding = "hardly again"
	// NoJump means that the search found no single event at which the failure rate clearly jumps,
	// for example because the rate rises gradually.
	NoJump CauseFinding = "no jump"
)

// CausePoint is the failure rate at a point in time.
type CausePoint struct {
	At time.Duration `json:"at"`
	Rate
}

// maxRunsPerPoint and minRunsPerPoint bound the number of reruns that measure the failure rate in
// each bisection step. Within these bounds, the number is proportional to the search's total
// budget.
const (
	maxRunsPerPoint = 24
	minRunsPerPoint = 10
)

// LeastCauseRuns is the minimum number of runs that [FindCause] needs to produce a result.
const LeastCauseRuns = 3*minRunsPerPoint + 2*(2*minRunsPerPoint)

// If the initial failure rate is above inevitableRate, no particular event is responsible. If it is
// at most unlikelyRate, the failure is rare enough to need a specific cause.
const (
	inevitableRate = 0.75
	unlikelyRate   = 0.25
)

// FindCause locates the point at which a failing run went wrong. It replays the run up to a chosen
// time, and then continues with new random numbers and a random subset of the remaining faults. It
// uses binary search to find the largest jump in the rate at which these continuations fail. The
// runs argument is the budget for the search, which should be at least [LeastCauseRuns]. If ctx is
// cancelled, FindCause returns its results so far.
//
// As in [Shrink], the continuations stay within the faults that the protocol guarantees to
// tolerate. Only failures with the same [Class] as the original are counted.
func FindCause(ctx context.Context, f Replay, base Scenario, p Protocol, runs int) (*Cause, error) {
	r := f.Run(base, p)
	switch {
	case r.Failure == (Class{}):
		return nil, f.errNoFailure()
	case f.Failure != (Class{}) && r.Failure != f.Failure:
		return nil, fmt.Errorf("the run fails with %v, but the replay expects %v", r.Failure, f.Failure)
	}
	s := &causeSearch{
		alternatives:  alternativesOf(r, base),
		ctx:           ctx,
		timeline:      timelineOf(r),
		left:          runs,
		riseThreshold: minRise,
		known:         -1,
	}
	s.each = min(max(runs/25, minRunsPerPoint), maxRunsPerPoint)
	s.begin()
	if s.points[0].rate() > inevitableRate {
		jump := CauseJump{Before: s.rateOf(s.points[0]), After: s.rateOf(s.points[1])}
		return &Cause{Finding: FailsAnyway, CauseJump: jump, Curve: s.curve(), Runs: s.tried}, nil
	}
	for {
		for s.narrow() {
		}
		i := s.steepest()
		if c := s.cause(r, i); c.Finding != NoJump || !s.narrow() {
			if c.Finding == CauseFound {
				c.Also = s.secondJump(r, i)
			}
			c.Curve, c.Runs = s.curve(), s.tried
			return c, nil
		}
	}
}

// causeSearch finds the event that made a run fail. It reruns the simulation with new randomness
// from different points in time, and looks for the point at which the fraction of failing reruns
// rises most sharply.
type causeSearch struct {
	alternatives
	timeline
	ctx           context.Context
	each          int // number of runs per point
	left          int // number of runs left in the budget
	points        []causePoint
	tried         int
	riseThreshold float64 // minimum rise that is worth narrowing down
	known         int     // position (causePoint.kept) of the rise in failure rate that is already confirmed, or -1
}

// causePoint counts how many reruns fail if they match the original run up to a given point. That
// point is kept, the number of distinct event times that they share with the original.
type causePoint struct {
	kept        int
	times, runs int
}

func (p causePoint) rate() float64 { return float64(p.times) / float64(max(p.runs, 1)) }

// measure estimates the failure rate of reruns that match the original run for its first kept event
// times and then diverge. It performs count reruns, numbered from first. Reruns with the same
// number retain the same later faults, which makes the rates at different points easier to compare.
func (s *causeSearch) measure(kept, first, count int) causePoint {
	times, runs := s.run(s.ctx, s.after(kept), first, count)
	s.left -= count
	s.tried += count
	return causePoint{kept, times, runs}
}

// begin measures the baseline failure rate, using reruns that diverge from the original at the very
// start. If many of them fail, it makes the reruns omit more of the faults, so that a later rise in
// the rate stands out.
func (s *causeSearch) begin() {
	var first causePoint
	for _, s.fraction = range []float64{0.5, 0.1, 0} {
		if first = s.measure(0, 0, s.each); first.rate() <= unlikelyRate {
			break
		}
	}
	s.points = []causePoint{first, {len(s.instants), 1, 1}}
}

// The search for a failure's cause narrows down only intervals in which the failure rate rises by
// at least minRise. A second cause must produce a rise of at least minRise, and at least the
// fraction similar of the largest rise.
const (
	minRise = 0.2
	similar = 0.5
)

// narrow performs one bisection step, by measuring the failure rate midway through the interval in
// which it rises most. It returns false if the rise is too small, the interval cannot be split, or
// the budget of runs is exhausted.
func (s *causeSearch) narrow() bool {
	i := s.steepest()
	middle, ok := s.between(s.points[i].kept, s.points[i+1].kept)
	if !ok || s.rise(i) < s.riseThreshold || s.left < s.each+2*s.proofRuns() || s.ctx.Err() != nil {
		return false
	}
	s.points = slices.Insert(s.points, i+1, s.measure(middle, 0, s.each))
	return true
}

func (s *causeSearch) rise(i int) float64 { return s.points[i+1].rate() - s.points[i].rate() }

// steepest returns the index of the measurement after which the failure rate rises most, ignoring a
// rise that is already confirmed. The final rise to 100%, caused by the failure itself, is chosen
// only if there is no other significant rise.
func (s *causeSearch) steepest() int {
	best := len(s.points) - 2
	for i := range s.points[:best] {
		if s.points[i].kept == s.known {
			continue
		}
		precedesFailure := s.isFailure(best) && s.rise(i) >= minRise
		bestIsConfirmed := s.points[best].kept == s.known
		if s.rise(i) > s.rise(best) || precedesFailure || bestIsConfirmed {
			best = i
		}
	}
	return best
}

// isFailure reports whether measurement i was taken immediately before the failure itself, with no
// other events in between.
func (s *causeSearch) isFailure(i int) bool { return s.points[i].kept == len(s.instants)-1 }

// proofRuns returns the number of runs used to confirm the failure rate before and after a
// suspected cause. These must be new runs, because the earlier runs were used to select the suspect
// and would bias the estimate.
func (s *causeSearch) proofRuns() int { return 2 * s.each }

// prove confirms the rise in failure rate between measurements i and i+1 by repeating both with new
// runs, and describes the events that occur between them.
func (s *causeSearch) prove(r *Result, i int) CauseJump {
	for _, p := range []*causePoint{&s.points[i], &s.points[i+1]} {
		if p.kept < len(s.instants) && s.ctx.Err() == nil {
			*p = s.measure(p.kept, s.each, s.proofRuns())
		}
	}
	j := CauseJump{Before: s.rateOf(s.points[i]), After: s.rateOf(s.points[i+1])}
	j.At, j.Until, j.What = s.describe(r, s.points[i].kept, s.points[i+1].kept)
	return j
}

// mayBeChance reports whether the rise in failure rate could be noise, because the confidence
// intervals of the rates before and after it overlap.
func (j CauseJump) mayBeChance() bool { return j.Before.High >= j.After.Low }

// cause confirms the rise in failure rate that follows measurement i, and decides whether it
// identifies the cause of the failure.
func (s *causeSearch) cause(r *Result, i int) *Cause {
	c := &Cause{Finding: NoJump, CauseJump: s.prove(r, i)}
	switch {
	case c.mayBeChance():
	case !s.isFailure(i):
		c.Finding = CauseFound
	case s.points[i].rate() <= unlikelyRate:
		c.Finding = HardlyAgain
	}
	return c
}

// secondJump uses the remaining runs to look for a second cause of the failure: another point at
// which the failure rate rises by a comparable amount. It returns nil if there is none.
func (s *causeSearch) secondJump(r *Result, largest int) *CauseJump {
	s.known, s.riseThreshold = s.points[largest].kept, max(similar*s.rise(largest), minRise)
	for s.narrow() {
	}
	i := s.steepest()
	if s.points[i].kept == s.known || s.isFailure(i) || s.rise(i) < s.riseThreshold || s.left < 2*s.proofRuns() {
		return nil
	}
	if j := s.prove(r, i); !j.mayBeChance() && s.rise(i) >= s.riseThreshold {
		return &j
	}
	return nil
}

func (s *causeSearch) curve() (all []CausePoint) {
	for _, p := range s.points {
		all = append(all, CausePoint{s.after(p.kept), s.rateOf(p)})
	}
	return all
}

// rateOf returns the failure rate at a point. After the failure has occurred, the rate is 100% by
// definition.
func (s *causeSearch) rateOf(p causePoint) Rate {
	if p.kept == len(s.instants) {
		return Rate{Low: 1, High: 1}
	}
	return RateOf(p.times, p.runs)
}

// reportMessages limits the number of messages that a report may simulate to find a cause, which
// takes about five seconds on one core. Unlike a time limit, it makes the report the same on every
// machine.
const (
	reportMessages  = 2_500_000
	programMessages = 250_000 // real programs take longer per message
	reportRuns      = 250
)

// ShortCause exists for Quorumlab's reports. It is like [FindCause], but uses a small, fixed budget
// that is suitable for reports. It returns nil if the run is too long for that budget, or if the
// search does not apply to the run.
func (r *Result) ShortCause() *Cause {
	if r.followsMessages() { // the message timeline already identifies the cause
		return nil
	}
	if premiseOf(r, false).scope != anyRun { // the search omits faults, but the violated expectation assumes all of them
		return nil
	}
	messages := reportMessages
	if r.Protocol.Programs != nil {
		messages = programMessages
	}
	runs := min(messages/max(r.Stats.MessagesSent, 1), reportRuns)
	if runs < LeastCauseRuns || r.Failure == (Class{}) || !r.Seeded() {
		return nil
	}
	c, err := FindCause(context.Background(), r.Freeze(), r.Scenario, r.Protocol, runs)
	if err != nil {
		return nil
	}
	return c
}

// alternatives generates runs that match a failing run up to a given time and then diverge from it.
type alternatives struct {
	replay   Replay
	base     Scenario
	protocol Protocol
	plan     *plan
	// preconditions lists conditions on the fault schedule without which even a correct protocol
	// could fail; see shrink_preconditions.go. The original run meets them, so each rerun must too.
	// Omitting a fault cannot violate any other assumption of the protocol.
	preconditions []precondition
	raised        string  // source location of the panic, if the failure is a plain panic
	fraction      float64 // fraction of the later faults to keep
}

func alternativesOf(r *Result, base Scenario) alternatives {
	return alternatives{
		replay: r.Freeze(), base: base, protocol: r.Protocol, plan: &r.plan,
		preconditions: append(metBy(r.Failure, &r.plan, r.Faults), precondition{met: premiseOf(r, false).isKept}),
		raised:        r.raisedAt(),
	}
}

// run executes count reruns in parallel, each diverging from the failing run at the given time. It
// returns the number that fail in the same way as the original, and the number that reach a
// verdict.
func (a *alternatives) run(ctx context.Context, at time.Duration, first, count int) (failed, runs int) {
	var times, known atomic.Int64
	_ = parallel.For(ctx, 0, count, func(i int) error { // if ctx is cancelled, use the runs that finished
		r := a.alternative(at, uint64(first+i)).Run(a.base, a.protocol)
		if r.Verdict != linearizability.VerdictUnknown {
			known.Add(1)
		}
		if r.Failure == a.replay.Failure && r.raisedAt() == a.raised {
			times.Add(1)
		}
		return nil
	}, nil)
	return int(times.Load()), int(known.Load())
}

// alternative returns a replay that matches the failing run until the given time, and then uses new
// randomness and a random subset of the later faults. If that subset could make even a correct
// protocol fail, it tries again with a larger subset.
func (a *alternatives) alternative(at time.Duration, number uint64) Replay {
	const attempts = 10
	f := a.replay
	for attempt := range attempts + 1 {
		fraction := a.fraction + (1-a.fraction)*float64(attempt)/attempts
		random := draws.Stream(number, fmt.Sprintf("later faults %d", attempt))
		f.branch = &branch{At: sim.Duration(at), Seed: random.Uint64()}
		for i, fault := range f.Schedule {
			if random.Float64() >= fraction && !repairs(fault) {
				f.branch.Without = append(f.branch.Without, i)
			}
		}
		if before, later := f.branch.faults(f.Schedule); meetsAll(a.plan, append(before, later...), a.preconditions) {
			break
		}
	}
	return f
}

// repairs reports whether f ends other faults or is only a marker. Such faults are never omitted.
func repairs(f sim.Fault) bool {
	t := sim.TraitsOf(f)
	return t.Heals != "" || t.Repairs != "" || t.Marker
}

// When returns a phrase that describes when the run went wrong and what happened at that time.
func (c *Cause) When() string {
	switch c.Finding {
	case FailsAnyway:
		return "at no specific time: most runs fail regardless of what happens"
	case NoJump:
		return "at no specific time: the failure rate rises gradually, most steeply " + c.moment()
	case HardlyAgain:
		return "only at the very end, " + c.moment()
	}
	if c.Also != nil {
		return fmt.Sprintf("%s. The failure rate also jumps from %.0f %% to %.0f %% %s",
			c.moment(), c.Also.Before.percent(), c.Also.After.percent(), c.Also.moment())
	}
	return c.moment()
}

func (j CauseJump) moment() string {
	at := fmt.Sprintf("at %v", j.Position())
	if j.Until > j.At {
		at = fmt.Sprintf("between %v and %v", j.Position(), roundedUp(j.Until))
	}
	return at + ": " + strings.Join(j.What, "; ")
}

// Position returns the time at which the failure rate rises, for seeking to it in the player. It is
// rounded up to a microsecond, so that the events at that time are included.
func (j CauseJump) Position() time.Duration { return roundedUp(j.At) }

func roundedUp(at time.Duration) time.Duration {
	return (at + time.Microsecond - 1).Truncate(time.Microsecond)
}

// Rates returns a phrase that compares the failure rates before and after the suspected cause.
func (c *Cause) Rates() string {
	if c.Finding == FailsAnyway {
		return fmt.Sprintf("%s, even with different random numbers from the start and as few faults as possible", c.Before.share())
	}
	text := fmt.Sprintf("%s just before this point, ", c.Before.share())
	if c.After.Runs == 0 {
		return text + "100 % after it"
	}
	return text + c.After.share() + " just after it"
}

// share formats the rate as a percentage, followed by its confidence interval.
func (r Rate) share() string {
	return fmt.Sprintf("%.0f %% (%v)", r.percent(), r)
}

// percent returns the rate as a percentage. A rate with no runs is known by definition, as it is
// after the failure has occurred.
func (r Rate) percent() float64 {
	if r.Runs == 0 {
		return 100 * r.Low
	}
	return 100 * float64(r.Times) / float64(r.Runs)
}

// timeline lists the distinct times at which events occurred in a run, up to the failure.
type timeline struct {
	instants []time.Duration
	notable  []int // indexes of instants with a fault, crash, new leader or coverage point
}

func timelineOf(r *Result) timeline {
	var t timeline
	end := r.FailedAt()
	r.again(sim.ObserverFunc(func(e *sim.Event) {
		if e.At > end {
			return
		}
		if n := len(t.instants); n == 0 || t.instants[n-1] < e.At {
			t.instants = append(t.instants, e.At)
		}
		if weight(e) >= notableWeight {
			t.notable = append(t.notable, len(t.instants)-1)
		}
	}))
	for _, l := range r.Leaders {
		if i, ok := slices.BinarySearch(t.instants, l.At); ok {
			t.notable = append(t.notable, i)
		}
	}
	slices.Sort(t.notable)
	t.notable = slices.Compact(t.notable)
	return t
}

// after returns the virtual time just after the first kept of the run's distinct event times.
func (t timeline) after(kept int) time.Duration {
	if kept == 0 {
		return 0
	}
	return t.instants[kept-1] + 1
}

// between chooses a bisection point strictly between low and high, which are indexes into the run's
// event times. It prefers a point next to a likely cause, such as a fault or a new leader, and
// reports whether any point exists.
func (t timeline) between(low, high int) (middle int, ok bool) {
	var inside []int
	for _, i := range t.notable {
		for _, kept := range []int{i, i + 1} {
			if low < kept && kept < high {
				inside = append(inside, kept)
			}
		}
	}
	if len(inside) > 0 {
		return inside[len(inside)/2], true
	}
	return low + (high-low)/2, high-low > 1
}

// describe returns the time range covered by the event times with indexes from low up to but
// excluding high, and descriptions of the most important events in that range.
func (t timeline) describe(r *Result, low, high int) (from, until time.Duration, what []string) {
	from, until = t.instants[low], t.instants[high-1]
	type happened struct {
		weight int
		text   string
	}
	var all []happened
	r.again(sim.ObserverFunc(func(e *sim.Event) {
		if text := describeCause(e); from <= e.At && e.At <= until && text != "" {
			all = append(all, happened{weight(e), text})
		}
	}))
	for _, l := range r.Leaders {
		if from <= l.At && l.At <= until {
			all = append(all, happened{notableWeight, sim.Name(l.Leader) + " becomes leader"})
		}
	}
	slices.SortStableFunc(all, func(a, b happened) int { return cmp.Compare(b.weight, a.weight) })
	for _, h := range all {
		text := r.Protocol.hosts().Replace(h.text)
		if h.weight >= all[0].weight-1 && len(what) < maxNotableEvents && !slices.Contains(what, text) {
			what = append(what, text)
		}
	}
	return from, until, what
}

// maxNotableEvents is the maximum number of events that a report lists as the likely cause of a
// failure.
const maxNotableEvents = 4

// notableWeight is the minimum score, as assigned by weight, for an event to be examined first as a
// possible cause of the failure.
const notableWeight = 3

// weight ranks an event by how plausible it is as the cause of a failure.
func weight(e *sim.Event) int {
	switch e.Kind {
	case sim.FaultBegan:
		return 6
	case sim.Crashed, sim.Exited:
		return 5
	case sim.Started, sim.FaultEnded:
		return 4
	case sim.Noted:
		if _, mark := e.Note.(node.Mark); mark {
			return notableWeight
		}
	case sim.Delivered, sim.Synced, sim.Expired:
		return 2
	case sim.Sent, sim.Dropped:
		return 1
	}
	return 0
}

// describeCause returns a short description of an event, or "" if the event's weight is zero.
func describeCause(e *sim.Event) string {
	if weight(e) == 0 {
		return ""
	}
	switch e.Kind {
	case sim.FaultBegan:
		return fmt.Sprint(e.Note)
	case sim.FaultEnded:
		return "end of fault: " + fmt.Sprint(e.Note)
	case sim.Delivered:
		return fmt.Sprintf("%s receives %s from %s", sim.Name(e.Machine), describe.Name(e.Message), sim.Name(e.Peer))
	case sim.Sent:
		return fmt.Sprintf("%s sends %s to %s", sim.Name(e.Machine), describe.Name(e.Message), sim.Name(e.Peer))
	case sim.Dropped:
		return fmt.Sprintf("%s from %s to %s is lost", describe.Name(e.Message), sim.Name(e.Machine), sim.Name(e.Peer))
	case sim.Expired:
		return fmt.Sprintf("%s expires on %s", cmp.Or(e.TimerName, "a timer"), sim.Name(e.Machine))
	case sim.Synced:
		return fmt.Sprintf("a sync completes on %s", sim.Name(e.Machine))
	}
	return sim.Name(e.Machine) + " " + strings.TrimPrefix(brief(*e, nil), "! ")
}
