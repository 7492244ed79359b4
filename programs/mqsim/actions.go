package mqsim

import (
	"fmt"
	"strings"
	"time"

	"quorumlab/sim"
)

// The simulator has no faults for what a broker does while it runs, such as refusing a publish. So those are
// actions (sim.Action) in a run's schedule, which the broker looks up. They can be shrunk and replayed like
// other faults, and a replay file without them has none.

// verb says what the broker does in an action.
type verb string

const (
	rejectPublishes verb = "refuse+publishes"
	blockPublishers verb = "block+publishers"
	delayConfirms   verb = "delay+confirms"
	closeChannels   verb = "close+channels" // it has no length
)

// pastTenses are for reports.
var pastTenses = map[verb]string{
	rejectPublishes: "refused publishes",
	blockPublishers: "blocked publishers",
	delayConfirms:   "delayed confirms",
}

// lengthMark stands between the verb and the length, as in block+publishers+for+2s.
const lengthMark = "+for+"

// maxActionLength is within the time that a run has for its checks.
const maxActionLength = time.Minute

// action is a fault of all servers of the broker.
type action struct {
	verb       verb
	start      time.Duration
	length     time.Duration
	tookEffect bool // it has affected a program; run.mu protects it
}

func (a *action) end() time.Duration { return a.start + a.length }

// parseAction reads the field Do of a sim.Action. It returns nil if that is not for the broker.
func parseAction(do string) *action {
	if verb(do) == closeChannels {
		return &action{verb: closeChannels}
	}
	name, text, _ := strings.Cut(do, lengthMark)
	length, err := time.ParseDuration(text)
	if pastTenses[verb(name)] == "" || err != nil || length <= 0 || length > maxActionLength {
		return nil
	}
	return &action{verb: verb(name), length: length}
}

func isAction(do string) bool { return parseAction(do) != nil }

// actionsOf returns the broker's actions in a schedule.
func actionsOf(faults sim.Schedule) (actions []*action) {
	for _, f := range faults {
		if a := parseAction(sim.TraitsOf(f).Does); a != nil {
			a.start, _ = f.Window()
			actions = append(actions, a)
		}
	}
	return actions
}

// actionsEnd returns when the last action ends, or zero.
func (r *run) actionsEnd() (end time.Duration) {
	for _, a := range r.actions {
		end = max(end, a.end())
	}
	return end
}

// ongoing returns an action with a verb that has begun and not ended, or nil.
func (r *run) ongoing(v verb) *action {
	for _, a := range r.actions {
		if a.verb == v && a.start <= now() && now() < a.end() {
			return a
		}
	}
	return nil
}

// trigger is ongoing for a caller that will act on the result. The action then appears in the report.
func (r *run) trigger(v verb) *action {
	a := r.ongoing(v)
	if a == nil {
		return nil
	}
	r.mu.Lock()
	defer r.mu.Unlock()
	if !a.tookEffect {
		a.tookEffect = true
		r.wire.noteBrokerFault(fmt.Sprintf("the broker %s for %v", pastTenses[v], a.length))
	}
	return a
}

// addBrokerActions adds the actions of the run's kinds. Some happen among the other faults. All happen once
// more at the end, where no restart or new connection can hide what they have done to a program.
func (g *generator) addBrokerActions() {
	// The order matters. A publisher that takes a late confirm for that of its next message loses nothing until
	// the broker refuses one.
	var adders []func()
	if g.kinds.has(BlockedPublishers) {
		adders = append(adders, func() { g.addAction(blockPublishers, g.randomWait()) })
	}
	if g.kinds.has(LateConfirms) {
		adders = append(adders, func() { g.addAction(delayConfirms, g.randomWait()) })
	}
	if g.kinds.has(RefusedPublishes) {
		adders = append(adders, func() { g.addAction(rejectPublishes, 300*ms+g.upTo(time.Second)) })
	}
	if g.kinds.has(ClosedChannels) {
		adders = append(adders, g.addChannelCloses)
	}
	if len(adders) == 0 {
		return
	}

	for _, add := range adders {
		if g.oneIn(2) {
			g.now = g.start + g.upTo(g.end-g.start)
			add()
		}
	}
	g.now = g.end + 2*time.Second
	for _, add := range adders {
		add()
		g.now += 500 * ms
	}
	g.end = g.now
}

// randomWait draws a time that is longer than one of the usual timeouts of publishers.
func (g *generator) randomWait() time.Duration {
	timeout := pick(g, time.Second, time.Second, 2*time.Second, 5*time.Second, 5*time.Second, 10*time.Second)
	return timeout + 500*ms + g.upTo(time.Second)
}

// addAction adds an action with requests, and moves now to its end.
func (g *generator) addAction(v verb, length time.Duration) {
	g.addRequests(ms, 100*ms)
	g.add(sim.Action{Instant: sim.At(g.now), Target: sim.Machines(g.brokers...), Do: string(v) + lengthMark + length.String()})
	g.now += length
}

// addChannelCloses closes the channels of the consumers, which may be working on a message.
func (g *generator) addChannelCloses() {
	g.addRequests(-g.upTo(30*ms), 100*ms)
	g.add(sim.Action{Instant: sim.At(g.now), Target: sim.Machines(g.brokers...), Do: string(closeChannels)})
}
