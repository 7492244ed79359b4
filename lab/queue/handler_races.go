package queue

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"time"

	"quorumlab/internal/checkers/effects"
	"quorumlab/internal/simulation/draws"
	"quorumlab/lab/internal/trials"
	"quorumlab/sim"
)

// A delay reveals a race only if a conflicting job runs in the meantime. We therefore take the
// conflicts from the run that passed, as dynamic partial-order reduction does (Flanagan and
// Godefroid, 2005): two jobs conflict if they use the same key and at least one of them writes it.

// race is a visit to a crash point, together with a later job that conflicts with the visiting job.
type race struct {
	target
	opponent *task
}

// delay returns a duration that lets the opponent finish. The margin allows for different processing
// times if the delay moves the opponent to another consumer.
func (r race) delay() time.Duration {
	const margin = 20 * time.Millisecond
	work := r.opponent.lastActive - r.opponent.began + r.opponent.load.Think
	return (r.opponent.lastActive - r.visit().at + work + margin).Round(time.Millisecond)
}

// isBrief reports whether the opponent can finish before the delayed job's lease is in danger.
func (r race) isBrief() bool { return r.opponent.lastActive-r.visit().at < r.visit().maxDelay() }

// maxDelay returns the longest delay after which the job still finishes safely within its lease.
func (v visit) maxDelay() time.Duration {
	spare := v.leaseLeft - (v.task.lastActive - v.at)
	return max(spare*4/5, v.leaseLeft/10, time.Millisecond).Round(time.Millisecond)
}

// addDelays adds the trials that delay a job just before one particular call. Distinguishing the
// visits by their next call ensures that a rare branch gets a trial between its check and its action.
func (p *planner) addDelays(targets []target) {
	slices.SortStableFunc(targets, func(a, b target) int { return cmp.Compare(a.visit().at, b.visit().at) })
	var races []race
	for _, t := range targets {
		if opponent := p.opponentOf(t.visit()); opponent != nil {
			races = append(races, race{t, opponent})
		}
	}
	chosen := draws.Pick(p.random, targets...)
	if !chosen.worker.isConcurrent() && len(p.HandlerClients()) == 1 {
		// No other job can run during a delay. Only a crash lets a later message overtake this one.
		if len(races) > 0 && chosen.visit().site.isStart {
			p.add(trials.Crash, races[len(races)-1].fault("", p.downtime))
		}
		return
	}
	p.addRacesWithDuplicates(chosen)
	if chosen.visit().released && !chosen.worker.isConcurrent() {
		// The job has freed its prefetch slot, so the queue may deliver the duplicate to the same
		// consumer, where it waits for the delayed job. Other messages are likely to be routed differently.
		const extraMessages = 3
		others := slices.DeleteFunc(slices.Clone(targets), func(t target) bool { return t == chosen })
		for _, i := range p.random.Perm(len(others))[:min(len(others), extraMessages)] {
			p.addRacesWithDuplicates(others[i])
		}
	}
	brief := slices.DeleteFunc(slices.Clone(races), func(r race) bool { return !r.isBrief() })
	if len(brief) == 0 {
		const defaultDelay = 300 * time.Millisecond
		p.add(trials.Delay, chosen.fault(sim.ByDelay, min(chosen.visit().maxDelay(), defaultDelay)))
	}
	tried := p.sampleRaces(brief)
	// Later jobs may repair the damage of a race, so also try the last one, which determines the final state.
	if len(races) > 0 && !slices.Contains(tried, races[len(races)-1]) {
		tried = append(tried, races[len(races)-1])
	}
	for _, r := range tried {
		p.addRace(r)
	}
}

// sampleRaces chooses a few races at random, with one for each way in which the two jobs can conflict.
func (p *planner) sampleRaces(races []race) (sample []race) {
	const maxSample = 4
	p.random.Shuffle(len(races), func(i, j int) { races[i], races[j] = races[j], races[i] })
	seen := make(map[string]bool)
	for _, r := range races {
		if name := p.conflictOf(r); !seen[name] && len(sample) < maxSample {
			seen[name] = true
			sample = append(sample, r)
		}
	}
	return sample
}

// conflictOf returns a name for the opponent's path through its handler, and for the order in which
// it uses the keys of the delayed job. Two jobs that take locks in opposite orders, for example,
// conflict differently from two jobs that use the same order.
func (p *planner) conflictOf(r race) string {
	var order []int
	for _, own := range r.visit().task.keyUses {
		order = append(order, slices.IndexFunc(r.opponent.keyUses, func(other *keyUse) bool { return other.key == own.key }))
	}
	return fmt.Sprint(p.names[r.opponent.place], order)
}

func (p *planner) addRace(r race) {
	switch v := r.visit(); {
	case !v.task.canBeOvertakenBy(r.opponent):
		if v.site.isStart {
			p.add(trials.Crash, r.fault("", p.downtime))
		}
	case r.isBrief():
		p.add(trials.Delay, r.fault(sim.ByDelay, min(r.delay(), v.maxDelay())))
	default:
		p.trials = append(p.trials, trials.Trial{Kind: trials.Stall, Faults: []sim.CrashPoint{r.fault(sim.ByDelay, r.delay())}})
	}
}

// addRacesWithDuplicates adds the trials in which two jobs handle the same message concurrently.
// They matter only once the job has used the database.
func (p *planner) addRacesWithDuplicates(t target) {
	v := t.visit()
	if !v.usedDatabase {
		return
	}
	if t.worker.isConcurrent() { // pausing the whole consumer would stop the redelivery too
		p.addStall(t, sim.ByDelay)
	}
	if !t.worker.isConcurrent() && !t.worker.hasOtherConsumer() {
		return
	}
	life := v.task.message.life
	if retry, ok := p.lostConfirm(v.task.message.origin, max(v.at-life.Start(), time.Millisecond).Round(time.Millisecond)); ok {
		p.add(trials.Race, retry, t.fault(sim.ByDelay, v.maxDelay()))
	}
}

// addSecondDelays applies to a run whose only crash point fault delayed a job just before a write. It
// delays the job that overtook it too, so that the write falls between two of that job's accesses.
func (p *planner) addSecondDelays(beforeCall map[string][]target) {
	if len(p.handlers.strikes) != 1 || p.handlers.strikes[0].fault.By != sim.ByDelay {
		return
	}
	first := p.handlers.strikes[0]
	resumed := slices.IndexFunc(first.task.visits, func(v visit) bool { return v.task == first.task && v.at >= first.end })
	if resumed < 0 || !first.task.visits[resumed].access.Writes() {
		return
	}
	write := p.names[first.task.visits[resumed].place]
	for _, name := range slices.Sorted(maps.Keys(beforeCall)) {
		for _, t := range beforeCall[name] {
			v, r := t.visit(), race{t, first.task}
			isOvertaking := first.start <= v.at && v.at < first.end && v.task.conflictsWith(first.task) && r.isBrief()
			if isOvertaking && v.usedDatabase && t.next().access != effects.NoAccess && p.isNew("second delay "+write+" "+name) {
				p.add(trials.Race, t.fault(sim.ByDelay, min(r.delay(), v.maxDelay())))
			}
		}
	}
}

// conflictsWith reports whether the jobs handle different messages and use a common key that at least
// one of them writes.
func (t *task) conflictsWith(other *task) bool {
	return t.message != other.message && slices.ContainsFunc(t.keyUses, func(own *keyUse) bool {
		return slices.ContainsFunc(other.keyUses, func(use *keyUse) bool { return use.key == own.key && (own.wrote || use.wrote) })
	})
}

// opponentOf returns the conflicting job that finishes first after the visit, preferring jobs that can
// run while the visiting job is delayed. It returns nil if there is no conflicting job.
func (p *planner) opponentOf(v visit) (opponent *task) {
	const maxCandidates = 50 // per key, which bounds the cost of a key that every job reads
	t := v.task
	for _, own := range t.keyUses {
		later := p.handlers.keyUses[own.key][own.index+1:]
		for _, other := range later[:min(len(later), maxCandidates)] {
			u := other.task
			switch {
			case !own.wrote && !other.wrote, u.stored == t.stored, u.lastActive < v.at:
			case opponent == nil:
				opponent = u
			case t.canBeOvertakenBy(u) != t.canBeOvertakenBy(opponent):
				if t.canBeOvertakenBy(u) {
					opponent = u
				}
			case u.lastActive < opponent.lastActive:
				opponent = u
			}
		}
	}
	return opponent
}

// canBeOvertakenBy reports whether the message of the later job can be handled while t is delayed.
func (t *task) canBeOvertakenBy(later *task) bool {
	return later.number != t.number || t.isConcurrent() || t.load.Sessions <= 1 && t.hasOtherConsumer()
}
