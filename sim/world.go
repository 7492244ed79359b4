package sim

import (
	"fmt"
	"math"
	"reflect"
	"time"

	"quorumlab/node"
)

// Config is everything on which a run depends, besides the machines and the script. The
// same configuration gives exactly the same run.
type Config struct {
	// Seed determines all random numbers of the run.
	Seed uint64
	// Network describes how messages travel between machines.
	Network Network
	// Disk describes the speed of the disks.
	Disk DiskTiming
	// CPU is the cost of handling a message.
	CPU CPU
	// ShuffleTies chooses the order of events at the same instant from the seed.
	// Otherwise they happen in the order in which they were caused.
	ShuffleTies bool
	// RestartAfter is the time after which a process that exited starts again, as under
	// a supervisor. Zero means never.
	RestartAfter time.Duration
	// PanicsExit makes a panic in a server's handler end its process, as in production,
	// instead of the run.
	PanicsExit bool
	// Strict checks that messages don't change after they were sent. If one does, the
	// run ends with a *node.Violation of "Message Unchanged After Send". Otherwise a
	// strict run is the same, only slower. A message that contains more than its
	// content in memory may have a method Contents() []byte, which is then checked
	// instead.
	Strict bool
}

// Validate returns an error for the first invalid field.
func (c Config) Validate() error {
	if err := c.Network.validate(); err != nil {
		return fmt.Errorf("network: %w", err)
	}
	if err := c.Disk.validate(); err != nil {
		return fmt.Errorf("disk: %w", err)
	}
	if err := c.CPU.validate(); err != nil {
		return fmt.Errorf("cpu: %w", err)
	}
	if c.RestartAfter < 0 {
		return fmt.Errorf("restart after: %v is negative", c.RestartAfter)
	}
	return nil
}

// World is one run of a simulated system: machines, their network, and the faults that
// affect them, in virtual time. A World is not safe for concurrent use. Different
// Worlds share nothing and may run in parallel.
type World struct {
	config          Config
	costless        bool  // whether handling a message takes no time
	constantLatency bool  // whether all messages take equally long
	latency         int64 // if so, how long
	now             int64 // nanoseconds of virtual time
	queue           queue

	machines []*machine // by index
	servers  []*machine // by ID - 1
	clients  []*machine // by ID - firstClient
	calling  *machine   // the machine whose handler is being called or checked
	watching bool       // whether it is being checked

	addedOrder   orderState     // of the events of faults that are added later
	planned      []*activeFault // those of schedules, even if they have begun
	active       []*activeFault
	linksChanged func() // see WatchLinks; may be nil

	roleChosen func(Target, []node.ID) // see WatchRoles; may be nil
	roles      roleLog
	announced  *activeFault // whose beginning the observers are being told, or nil
	unresolved []*claim     // of the fault whose targets are being resolved

	linkVersion  uint32      // changes with the effects of the active faults on links
	randomLosses int         // messages to running machines that were lost by chance
	metered      bool        // the bandwidth of links has changed, so that each link must see every change of it
	downfalls    []*downfall // the active faults that wait for new leaders
	traps        []*Trap     // of all crash points that have begun
	allowsTraps  bool
	restarts     []*restart // the active faults that react to messages

	// Faults compute the condition of a machine here. They get its address, so a local variable
	// would be allocated each time.
	scratch     machineCondition
	scratchLink linkCondition

	begun       []*activeFault // even if they have ended
	beginning   *tally         // of the fault whose method begin is being called, or nil
	periods     []Period
	periodBegan time.Duration

	wiring func(from, to node.ID) Wiring // or nil

	slowWorkOutlasts bool // see LetSlowWorkOutlastFaults
	sparesTermZero   bool // see SpareLeadersOfTermZero

	types       []string       // names of the message types seen so far, in order of appearance
	typesAt     []uintptr      // addresses of their type descriptors
	namedKinds  map[string]int // of messages that name their own type
	held        []heldMessage  // on clogged links
	fingerprint fingerprint
	events      uint64
	stats       Stats
	marks       map[string]int
	observers   []observation
	causes      causeObserver // one of the observers, or nil
	listening   uint32        // bit set of the observed kinds of events
	current     Event         // the event that observers see; reused to avoid allocations
	watch       func(id node.ID, h node.Handler) error
	failure     *Failure
	survived    bool // whether a handler's panic ended only its process
	panicked    *Failure
	driver      Driver
	branch      uint64 // seed of the latest Branch, or zero
	turn        uint64 // number of events handled, including those that are not in the trace
}

// New returns an empty world at time zero. It panics if the configuration is invalid,
// so check user input with Validate first.
func New(config Config) *World {
	if err := config.Validate(); err != nil {
		panic("sim: " + err.Error())
	}
	w := new(World)
	w.configure(config)
	w.queue.shuffle = config.ShuffleTies
	w.queue.ties = streamOf(config.Seed, purposeTies)
	return w
}

func (w *World) configure(config Config) {
	w.config = config
	w.costless = config.CPU.PerMessage.isZero() && config.CPU.PerByte == 0
	w.constantLatency = config.Network.Latency.body.shape == constant && config.Network.Latency.share == 0
	w.latency = int64(config.Network.Latency.sample(new(stream)))
}

// Now returns the virtual time.
func (w *World) Now() time.Duration { return time.Duration(w.now) }

// Fingerprint returns a rolling hash of everything that has happened so far.
func (w *World) Fingerprint() uint64 { return uint64(w.fingerprint) }

// Events returns the number of events in the trace so far.
func (w *World) Events() uint64 { return w.events }

// Pending returns the number of scheduled events.
func (w *World) Pending() int { return w.queue.pending() }

// Observe adds an observer for events of the given kinds, or for all events if no kind
// is given. Events that are not observed cost almost nothing.
func (w *World) Observe(o Observer, kinds ...Kind) {
	all := observation{observer: o}
	for _, k := range kinds {
		all.kinds |= 1 << k
	}
	if len(kinds) == 0 {
		all.kinds = 1<<32 - 1
	}
	w.observers = append(w.observers, all)
	w.listening |= all.kinds
	if causes, ok := o.(causeObserver); ok {
		w.causes = causes
	}
}

// StopObserving removes all observers.
func (w *World) StopObserving() {
	w.observers = nil
	w.causes = nil
	w.linksChanged = nil
	w.roleChosen = nil
	w.listening = 0
}

// observation is an observer with a bit set of the kinds of events that it receives.
type observation struct {
	observer Observer
	kinds    uint32
}

// Watch sets a function that is called after each call of a handler, with the machine
// and its handler. It is the place to check invariants: an error ends the run.
func (w *World) Watch(check func(id node.ID, h node.Handler) error) { w.watch = check }

// At schedules a function of the script at a moment of virtual time, which must not be
// in the past. Unlike a handler, it can control the world.
func (w *World) At(at time.Duration, do func()) {
	if int64(at) < w.now {
		panic(fmt.Sprintf("sim: At(%v) is past: it is %v", at, w.Now()))
	}
	w.queue.schedule(w.now, int64(at), event{kind: script, message: do})
}

// Run advances virtual time to the given moment, even if no events are left. It returns
// a *Failure if an invariant was broken or a handler panicked. The world can't continue
// after a failure.
func (w *World) Run(until time.Duration) error {
	for again := true; again; again = w.survived {
		w.survived = false
		w.steps(int64(until), math.MaxInt)
	}
	if w.failure != nil {
		return w.failure
	}
	w.now = max(w.now, int64(until))
	return nil
}

// Step handles the next event. It returns false if there is none.
func (w *World) Step() bool { return w.steps(math.MaxInt64, 1) == 1 }

// steps handles up to count events that are not after limit, and returns their number.
func (w *World) steps(limit int64, count int) (done int) {
	defer w.catch()
	for done < count && w.failure == nil {
		if w.driver != nil {
			w.advance(limit)
			if w.failure != nil {
				break
			}
		}
		slot, e := w.queue.take(limit)
		if e == nil {
			break
		}
		w.turn++
		done++ // before the event is handled, so that one whose handler panics also counts
		w.now = e.at
		if e.kind == arrival {
			w.arrive(e, slot)
		} else {
			w.dispatch(e, slot)
		}
	}
	return done
}

// dispatch handles an event that is not the arrival of a message.
func (w *World) dispatch(e *event, slot uint32) {
	switch e.kind {
	case expiry:
		w.expire(slot)
		return
	case script:
		do := e.message.(func())
		w.queue.release(slot)
		do()
		return
	}
	m := e.machine
	if m.incarnation != e.incarnation || e.isRescheduled() { // it belonged to a process that has ended, or was replaced
		w.queue.release(slot)
		return
	}
	switch e.kind {
	case syncDone:
		number, err := m.disk.finish()
		e.number, e.message = uint64(number), err
		w.offer(m, slot)
	case workDone:
		w.queue.release(slot)
		w.finishWork(m)
	case bootDone:
		w.queue.release(slot)
		w.finishBoot(m)
	}
}

// record adds an event to the fingerprint and reports whether it is observed. If so, the
// caller publishes it.
func (w *World) record(kind Kind, machine, peer node.ID, number uint64) (observed bool) {
	return w.recordSubject(kind, subject(kind, machine, peer), number)
}

// recordSubject is record for an event whose subject is known.
func (w *World) recordSubject(kind Kind, subject, number uint64) (observed bool) {
	w.events++
	w.fingerprint.mix(w.now, subject, number)
	return w.listening&(1<<kind) != 0
}

// publish passes the event that was recorded last to its observers.
func (w *World) publish(e Event) {
	w.current = e
	w.current.Number, w.current.At = w.events, w.Now()
	for _, o := range w.observers {
		if o.kinds&(1<<w.current.Kind) != 0 {
			o.observer.Observe(&w.current)
		}
	}
}

// kindOf returns the number of a message type. Types are numbered in order of appearance.
// There are few types, so a linear search is faster than a map, and comparing addresses
// is faster than comparing types.
func (w *World) kindOf(t reflect.Type) int {
	var address uintptr
	if t != nil {
		address = reflect.ValueOf(t).Pointer()
	}
	for i, known := range w.typesAt {
		if known == address {
			return i
		}
	}
	w.types = append(w.types, typeName(t))
	w.typesAt = append(w.typesAt, address)
	return len(w.types) - 1
}

// kindNamed is kindOf for a [node.TypeNamer].
func (w *World) kindNamed(name string) int {
	kind, known := w.namedKinds[name]
	if !known {
		if w.namedKinds == nil {
			w.namedKinds = make(map[string]int)
		}
		kind, w.namedKinds[name] = len(w.types), len(w.types)
		w.types, w.typesAt = append(w.types, name), append(w.typesAt, ^uintptr(0))
	}
	return kind
}
