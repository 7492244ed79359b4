package experiment

import (
	"errors"
	"fmt"
	"strconv"
	"strings"
	"time"

	"quorumlab/node"
	"quorumlab/paxos/synod"
	"quorumlab/plots"
	"quorumlab/sim"
)

const duelStory = `There are two Paxos proposers and three acceptors. Messages have a delay of d, except for the phase 2 Accept messages,
which take ten times as long. While one proposer's Accept is in flight, the other proposer prepares a higher proposal
number. The acceptors then reject the Accept, and its sender immediately prepares an even higher number, which causes
the other proposer's Accept to be rejected in turn. Phase 1 always succeeds, but no value is ever chosen. Paxos Made
Simple describes this livelock in §2.4. It does not violate safety, and no deterministic asynchronous protocol can rule
it out (Fischer, Lynch & Paterson, 1985).

- scripted/K: the proposers make K attempts without backoff.
- back-off: a rejected proposer waits for a random time of up to 40d, which gives the other proposer time to finish.
- distinguished: there is only one proposer, as with a stable leader.

Exercise: how long would a fixed backoff have to be to help, and what happens if the network slows down?`

var duelingProposers = Experiment{
	Name:   "dueling-proposers",
	Title:  "livelock between two Paxos proposers, and how to resolve it (attempts)",
	Source: "Lamport, Paxos Made Simple, 2001, §2.4",
	Story:  duelStory,
	Trials: 2000,
	Cases:  []string{"scripted/1000", "back-off", "distinguished"},
	Family: "scripted/K, where K is a number of attempts from 2 to 100000",
	parse:  parseDuel,
	draw:   drawDuel,
}

func parseDuel(name string) (c Case, err error) {
	d := duel{proposers: 2, attempts: 1000}
	switch kind, count, _ := strings.Cut(name, "/"); {
	case name == "back-off":
		d.backoff = 40 * duelDelay
	case name == "distinguished":
		d.proposers = 1
	case kind == "scripted":
		if d.attempts, err = strconv.Atoi(count); err != nil || d.attempts < 2 || d.attempts > 100_000 {
			return c, fmt.Errorf("the number of attempts must be between 2 and 100000, not %q", count)
		}
		c.limit = 1
	default:
		return c, errors.New("unknown name")
	}
	c.width = 2
	c.measure = func(seed uint64, values []float64) error {
		chosen, attempts := d.run(seed, func(duelEvent) {}, nil)
		values[0], values[1] = number(chosen), float64(attempts)
		return nil
	}
	c.trace = func(seed uint64) (events []sim.Event, err error) {
		first := d
		first.attempts = min(d.attempts, 6)
		first.run(seed, func(duelEvent) {}, &events)
		return events, nil
	}
	c.rows = func(s Sample) []Row {
		sorted := s.Sorted(1)
		switch {
		case d.proposers == 1:
			return []Row{exactRow("something is chosen", s.Mean(0), 1), exactRow("attempts", s.Mean(1), 1)}
		case d.backoff == 0:
			return []Row{exactRow("something is chosen", s.Mean(0), 0), exactRow("attempts", s.Mean(1), float64(d.attempts))}
		}
		return []Row{exactRow("something is chosen", s.Mean(0), 1), measured("attempts p50", quantile(sorted, 0.5)), measured("attempts p99", quantile(sorted, 0.99))}
	}
	return c, nil
}

// duel configures a run of competing Paxos proposers, which ends after a maximum number of
// attempts.
type duel struct {
	proposers int
	backoff   time.Duration
	attempts  int
}

// duelDelay is the message delay, called d in the experiment's description.
const duelDelay = time.Millisecond

// duelEvent is an event to plot in the dueling proposers figure.
type duelEvent struct {
	at       time.Duration
	proposer int
	attempt  int
	what     duelEventKind
}

// duelEventKind identifies the stage that a proposer's attempt has reached.
type duelEventKind uint8

const (
	duelPrepares duelEventKind = iota // the proposer sends a Prepare
	duelRefused                       // the proposer learns that its Accept was rejected
	duelChosen                        // the proposer learns that its value was chosen
)

// run simulates the competing proposers and calls emit for each event to plot. It returns whether a
// value was chosen and the total number of attempts. If events is non-nil, run also appends the
// message trace to it.
func (d duel) run(seed uint64, emit func(duelEvent), events *[]sim.Event) (chosen bool, attempts int) {
	w := sim.New(sim.Config{Seed: seed, Network: sim.Network{Latency: sim.Constant(duelDelay)}})
	if events != nil {
		record(w, events, sim.Sent, sim.Delivered)
	}
	proposers := firstServers(d.proposers)
	acceptors := []node.ID{3, 4, 5}
	config := synod.Config{Proposers: proposers, Acceptors: acceptors, Patience: never, Backoff: d.backoff}
	for i := range 2 {
		if i < d.proposers {
			w.AddServer(func(env node.Env) node.Handler { return synod.NewProposer(env, config, synod.Value('A'+rune(i))) })
		} else {
			w.AddServer(func(node.Env) node.Handler { return silentMachine{} })
		}
	}
	for range acceptors {
		w.AddServer(func(env node.Env) node.Handler { return synod.NewAcceptor(env, config) })
	}
	w.Inject(sim.Schedule{
		sim.Filter{Types: "Accept", Delay: sim.Constant(10 * duelDelay)},
		// start the second proposer while the first is in phase 2
		sim.Pause{Span: sim.Between(0, 5*duelDelay), Target: "S2"},
	})
	last, lastAttempt := [3]synod.Number{}, [3]int{}
	w.Observe(observer(func(e *sim.Event) {
		switch m := e.Message.(type) {
		case synod.Prepare:
			if e.Kind == sim.Sent && m.Number != last[e.Machine] {
				last[e.Machine] = m.Number
				attempts++
				lastAttempt[e.Machine] = attempts
				emit(duelEvent{e.At, int(e.Machine), attempts, duelPrepares})
			}
		case synod.Nack:
			if e.Kind == sim.Delivered && m.Number == last[e.Machine] {
				emit(duelEvent{e.At, int(e.Machine), lastAttempt[e.Machine], duelRefused})
			}
		}
	}), sim.Sent, sim.Delivered)
	for !chosen && attempts < d.attempts && w.Step() {
		for _, id := range proposers {
			if p, ok := w.Handler(id).(*synod.Proposer); ok {
				if _, done := p.Done(); done && !chosen {
					chosen = true
					emit(duelEvent{w.Now(), int(id), lastAttempt[id], duelChosen})
				}
			}
		}
	}
	return chosen, attempts
}

// drawDuel plots the proposers' first attempts, with and without random backoff.
func drawDuel(r *Result) []Picture {
	without, with := duel{2, 0, 12}, duel{2, 40 * duelDelay, 12}
	seed := with.exampleSeed(r.Seed)
	return []Picture{{"dueling-proposers", plots.Charts("Dueling proposers",
		without.chart("no backoff: no value is chosen", r.Seed),
		with.chart(fmt.Sprintf("random backoff (seed %d): a value is chosen", seed), seed))}}
}

// duelShown is the length of the time axis in the figure of competing Paxos proposers, in message
// delays.
const duelShown = 90

// exampleSeed searches for a seed that makes a good illustration: several attempts fail, and a
// value is then chosen within the figure's time range. It returns the starting seed if it finds
// none.
func (d duel) exampleSeed(seed uint64) uint64 {
	for from := seed; from < seed+1000; from++ {
		end := time.Duration(0)
		chosen, attempts := d.run(from, func(e duelEvent) { end = e.at }, nil)
		if chosen && attempts >= 4 && end <= duelShown*duelDelay {
			return from
		}
	}
	return seed
}

// chart runs the duel and plots each attempt against time.
func (d duel) chart(heading string, seed uint64) plots.Chart {
	chart := plots.Chart{
		Heading: heading,
		X:       plots.Axis{Label: "time (message delays)", Min: 0, Max: duelShown},
		Y:       plots.Axis{Label: "attempt", Min: 0, Max: 13},
	}
	began := make(map[int]float64)
	var points [3][3][]plots.Point // indexed by proposer and event kind
	d.run(seed, func(e duelEvent) {
		point := plots.Point{X: float64(e.at) / float64(duelDelay), Y: float64(e.attempt)}
		points[e.proposer][e.what] = append(points[e.proposer][e.what], point)
		if e.what == duelPrepares {
			began[e.attempt] = point.X
			return
		}
		chart.Curves = append(chart.Curves, plots.Curve{Points: []plots.Point{{X: began[e.attempt], Y: point.Y}, point}, Series: e.proposer - 1})
	}, nil)
	for i := 1; i <= 2; i++ {
		chart.Curves = append(chart.Curves,
			plots.Curve{Name: fmt.Sprintf("proposer %d prepares", i), Points: points[i][duelPrepares], Style: plots.Dots, Series: i - 1},
			plots.Curve{Name: fmt.Sprintf("proposer %d is rejected", i), Points: points[i][duelRefused], Style: plots.Rings, Series: i - 1})
		if chosen := points[i][duelChosen]; len(chosen) > 0 {
			const chosenSeries = 2 // use a different colour from both proposers
			chart.Curves = append(chart.Curves, plots.Curve{Name: fmt.Sprintf("proposer %d's value is chosen", i), Points: chosen, Style: plots.Dots, Series: chosenSeries})
		}
	}
	return chart
}
