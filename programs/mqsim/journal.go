package mqsim

import (
	"fmt"
	"net/netip"
	"slices"
	"strings"
	"time"

	"quorumlab/internal/server/mqstory"
	"quorumlab/internal/worlds/hosts"
	"quorumlab/node"
	"quorumlab/programs/internal/hook"
	"quorumlab/sim"
)

// entry is an item in the journal of a run. A message is known by its body, because that is all that stays the
// same when a program publishes it again.
type entry struct {
	kind    entryKind
	at      time.Duration
	machine node.ID  // the program, or noProgram
	bodies  []string // of the messages that it is about
	text    string   // unless it is a step

	// Only for a step:
	mqstory.Event
	segment uint64 // in which the program has sent it
	written bool   // for a delivery: the program has synced a file for it
}

// entryKind says what an entry is about.
type entryKind int

const (
	stepEntry  entryKind = iota // a message is published, delivered, acknowledged and so on
	writeEntry                  // a consumer has synced a file for a message
	faultEntry
	noteEntry // something else has happened to a message
)

// noProgram is the machine of an entry that concerns all programs.
const noProgram node.ID = 0

// recentWindow is how long after its last step a message counts as affected by a fault or a sync.
const recentWindow = time.Second

func (w *wire) add(e *entry) {
	e.at = w.now
	w.journal = append(w.journal, e)
	w.onEntry(e)
}

// addStep adds a step of a message, and keeps track of the deliveries that its program holds.
func (w *wire) addStep(e *entry) {
	w.summarize(e)
	switch e.Step {
	case mqstory.Published, mqstory.Confirmed, mqstory.Refused, mqstory.Returned:
		e.bodies = []string{e.Body}
	case mqstory.Delivered:
		e.bodies = []string{e.Body}
		if !e.Lost && !e.Unanswered {
			w.held[e.machine] = append(w.held[e.machine], e)
		}
	case mqstory.Acknowledged, mqstory.Requeued, mqstory.Rejected, mqstory.Abandoned, mqstory.Committed:
		w.releaseDeliveries(e)
	}
	w.add(e)
}

// settles reports whether a step ends a delivery.
func (e *entry) settles(delivery *entry) bool {
	if delivery.Place != e.Place {
		return false
	}
	if e.Step == mqstory.Committed { // a Kafka offset covers all earlier records of its partition
		return delivery.Partition == e.Partition && delivery.Offset < e.Offset
	}
	return delivery.Body == e.Body
}

// releaseDeliveries removes the deliveries that a step settles, and makes the step be about their messages.
func (w *wire) releaseDeliveries(e *entry) {
	held := w.held[e.machine]
	oldest := slices.IndexFunc(held, e.settles)
	if oldest >= 0 && e.Step != mqstory.Abandoned && w.lacksWrite(held[oldest]) {
		w.syncsUnclear[e.machine] = true
	}
	for _, delivery := range held {
		if e.settles(delivery) {
			e.bodies = append(e.bodies, delivery.Body)
		}
	}
	w.held[e.machine] = slices.DeleteFunc(held, e.settles)
}

// lacksWrite reports whether a delivery should have had a sync by now. A repeated one needs none, because the
// program may know it as a duplicate.
func (w *wire) lacksWrite(delivery *entry) bool {
	return !delivery.written && w.messages[delivery.Body].deliveries == 1
}

// observeSync counts a sync as the work on the program's current delivery. That is a guess, which is right for a
// consumer that writes and settles one message after the other. Other consumers show themselves by settling a
// delivery without a sync, and the journal then stops guessing.
func (w *wire) observeSync(program node.ID) {
	delivery := w.currentDelivery(program)
	if delivery == nil || delivery.written || w.syncsUnclear[program] {
		return
	}
	delivery.written = true
	w.add(&entry{kind: writeEntry, machine: program, text: "written", bodies: delivery.bodies})
}

// currentDelivery returns the oldest delivery that a program holds, or one that it has just lost, or nil.
func (w *wire) currentDelivery(program node.ID) *entry {
	if held := w.held[program]; len(held) > 0 {
		return held[0]
	}
	last := w.abandoned[program]
	if last != nil && w.now < last.at+recentWindow {
		return last
	}
	return nil
}

// addFault adds a fault of a program, or of the broker. It is about the messages that it may have affected: those
// that the program holds, and those with a recent step.
func (w *wire) addFault(program node.ID, text string) {
	var bodies []string
	for _, e := range slices.Backward(w.journal) {
		if e.at < w.now-recentWindow {
			break
		}
		if e.kind == stepEntry && (program == noProgram || e.machine == program) {
			bodies = append(bodies, e.bodies...)
		}
	}
	for _, delivery := range w.held[program] {
		bodies = append(bodies, delivery.Body)
	}
	slices.Sort(bodies)
	w.add(&entry{kind: faultEntry, machine: program, text: text, bodies: slices.Compact(bodies)})
}

// observeFault adds partitions, pauses and a crash of the whole broker when they begin. Other crashes and crash
// points are added when they strike.
func (w *wire) observeFault(f sim.Fault) {
	traits := sim.TraitsOf(f)
	switch {
	case traits.Stops == wholeBroker(w.hosts):
		w.addFault(noProgram, "the broker crashed")
		w.brokerCrashedAt = w.now
	case traits.Cuts != "" || traits.Pauses:
		w.addFault(noProgram, withHostNames(f.Label(), w.hosts))
	}
}

// withHostNames returns a text of the simulator with the names that the user has chosen. The user hasn't named
// the servers of the broker, and can't tell them apart.
func withHostNames(text string, names hosts.Names) string {
	text = strings.ReplaceAll(text, string(wholeBroker(names)), "the broker")
	shown := slices.Clone(names)
	for i, name := range shown {
		if isBroker(name) {
			shown[i] = "one server of the broker"
		}
	}
	return shown.Replace(text)
}

// crashPointFormats says what has happened at a crash point. Each takes the name of the host.
var crashPointFormats = map[sim.Interruption]string{
	"":               "%s crashed",
	sim.ByDisconnect: "the connection of %s broke",
	sim.ByKill:       "%s was killed",
	sim.ByPower:      "%s lost power",
	sim.ByTotalLoss:  "%s lost power",
}

// observeNote adds a crash point that has struck, and ignores all other notes.
func (w *wire) observeNote(program node.ID, note any) {
	strike, isStrike := note.(hook.Strike)
	// A lookup would find the same format. But in the process of the programs, ranging over a map takes random
	// numbers from the run's stream. Without this loop, every seed would have another run.
	for by, format := range crashPointFormats {
		if isStrike && by == strike.Fault.By {
			what := fmt.Sprintf(format, w.hostName(program))
			w.addFault(program, what+" "+strike.Where)
			w.crashNoted[program] = by != sim.ByDisconnect
		}
	}
}

// observeCrash adds the end of a process, and forgets what that held.
func (w *wire) observeCrash(e *sim.Event) {
	id := e.Machine
	host := w.hostName(id)
	switch {
	case isBroker(host) && w.now == w.brokerCrashedAt:
	case isBroker(host):
		w.addFault(noProgram, "one server of the broker crashed")
	case e.Kind == sim.Exited:
		w.addFault(id, host+" exited")
	case !w.crashNoted[id]:
		w.addFault(id, host+" crashed")
	}
	w.endConnectionsOf(id)
	w.crashes[id]++
	w.held[id] = nil
	w.abandoned[id] = nil
	w.syncsUnclear[id] = false
	w.crashNoted[id] = false
}

// The broker and the checks call the methods below from their own goroutines, so these take the lock.

// noteBrokerFault adds a fault that the simulator doesn't know of.
func (w *wire) noteBrokerFault(text string) {
	w.mu.Lock()
	defer w.mu.Unlock()
	w.addFault(noProgram, text)
}

// noteAbout adds what has happened to a message inside the broker. It ignores the broker's own messages.
func (w *wire) noteAbout(body, text string) {
	w.mu.Lock()
	defer w.mu.Unlock()
	if w.messages[body] != nil {
		w.add(&entry{kind: noteEntry, text: text, bodies: []string{body}})
	}
}

// crashesAt counts the crashes of the machine with an IP address.
func (w *wire) crashesAt(address string) int {
	ip, err := netip.ParseAddr(address)
	if err != nil {
		return 0
	}
	id, ok := hook.MachineAt(ip)
	if !ok {
		return 0
	}
	w.mu.Lock()
	defer w.mu.Unlock()
	return w.crashes[id]
}

// brokerCrashes counts the crashes of the broker's servers.
func (w *wire) brokerCrashes() int {
	w.mu.Lock()
	defer w.mu.Unlock()
	total := 0
	for id, crashes := range w.crashes {
		if w.isBroker(id) {
			total += crashes
		}
	}
	return total
}

// lastStep returns the last entry with a step, or nil. If arrived is true, it ignores lost steps.
func (w *wire) lastStep(step mqstory.Step, arrived bool) *entry {
	w.mu.Lock()
	defer w.mu.Unlock()
	for _, e := range slices.Backward(w.journal) {
		if e.Step == step && !(arrived && e.Lost) {
			return e
		}
	}
	return nil
}

// checkDeliveryTags finds a consumer that has settled a delivery which its channel doesn't have. In AMQP 0-9-1,
// a delivery tag is valid only on the channel of the delivery. The same tag on a new channel may name another
// message, which would then be lost.
func (w *wire) checkDeliveryTags() *finding {
	w.mu.Lock()
	defer w.mu.Unlock()
	for i, e := range w.journal {
		if e.Step == mqstory.UnknownTag {
			return violation(knownDeliveries, "%s has settled an unknown delivery\n"+
				"At %v, its channel had no open delivery with the tag %d. "+
				"It was settled before, came on another channel, or needs no acknowledgement.",
				w.hostName(e.machine), e.at.Round(ms), e.Offset).
				about("The message that it last settled or lost:", lastReleased(w.journal[:i], e.machine)...)
		}
	}
	return nil
}

// lastReleased returns the body of the last delivery that a program no longer holds, if there is one.
func lastReleased(journal []*entry, program node.ID) []string {
	for _, e := range slices.Backward(journal) {
		released := isSettlement(e.Event) || e.Step == mqstory.Abandoned || e.Step == mqstory.Requeued
		if released && e.machine == program {
			return []string{e.Body}
		}
	}
	return nil
}
