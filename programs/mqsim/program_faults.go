package mqsim

import (
	"time"

	"quorumlab/programs"
	"quorumlab/sim"
)

// Most bugs of producers and consumers lie between two calls, such as a write and its acknowledgement. A fault
// at a random time rarely hits that moment. So most faults here are crash points, which wait for a call. A
// fault of an idle program shows little, so each brings its own requests.

// Each program gets one fault in each round. With many programs there are fewer rounds, to keep the run short.
const (
	minRounds    = 3
	maxRounds    = 6
	faultsPerRun = 18 // the aim, for all programs together
)

// programFault adds a fault of a program to the run. The fault begins at the generator's time, and advances it.
type programFault func(g *generator, program sim.Target)

// addProgramFaults adds the faults of all programs. They usually take turns, so that each has recovered and gets
// messages again when its next fault strikes.
func (g *generator) addProgramFaults() {
	maxGap := pick(g, 100*ms, 300*ms, time.Second)
	simultaneous := g.oneIn(8)
	rounds := max(minRounds, min(maxRounds, faultsPerRun/len(g.programs)))
	g.now = g.start + g.upTo(maxGap)

	// A program goes through a shuffled list before it gets a new one. So a few rounds have more different
	// faults than independent draws would give.
	remaining := make([][]programFault, len(g.programs))
	for range rounds {
		for i, program := range g.programs {
			if len(remaining[i]) == 0 {
				remaining[i] = g.shuffledFaults()
			}
			if len(remaining[i]) == 0 {
				continue // the run has only faults of the broker
			}
			addFault := remaining[i][0]
			remaining[i] = remaining[i][1:]

			began := g.now
			addFault(g, program)
			g.end = max(g.end, began+time.Second)
			g.now = min(g.now, began+2*time.Second) // the next fault may overlap a long one
			g.now += g.upTo(maxGap)
			if simultaneous && i < len(g.programs)-1 {
				g.now = began
			}
		}
	}
}

// shuffledFaults returns the faults of the run's kinds, in a random order. Some are listed several times, so
// that they happen more often.
func (g *generator) shuffledFaults() []programFault {
	powerLoss := pick(g, sim.ByPower, sim.ByTotalLoss)
	var faults []programFault
	if g.kinds.has(Disconnects) {
		faults = append(faults,
			atCrashPoint(sim.ByDisconnect),
			atCrashPoint(sim.ByDisconnect),
			atCrashPoint(sim.ByDisconnect),
			disconnectRepeatedly,
			whileDelayed(isolateFromBroker, sim.ByDisconnect),
			whileDelayed(stallSyncs, sim.ByDisconnect),
		)
	}
	if g.kinds.has(Kills) {
		faults = append(faults,
			atCrashPoint(sim.ByKill),
			atCrashPoint(sim.ByKill),
			atCrashPoint(sim.ByKill),
			whileDelayed(isolateFromBroker, sim.ByKill),
			restartGracefully,
		)
	}
	if g.kinds.has(PowerFailures) {
		faults = append(faults,
			atCrashPoint(powerLoss),
			whileDelayed(stallSyncs, sim.ByTotalLoss),
			whileDelayed(stallSyncs, sim.ByTotalLoss),
			crashAtFixedTime,
		)
	}
	if g.kinds.has(Kills) && g.kinds.has(PowerFailures) {
		faults = append(faults, restartThenLosePower)
	}
	if g.kinds.has(Partitions) {
		faults = append(faults, partitionFromBroker, pause)
	}
	g.Shuffle(len(faults), func(i, j int) { faults[i], faults[j] = faults[j], faults[i] })
	return faults
}

// atCrashPoint returns a fault that interrupts a program after one of its next calls.
func atCrashPoint(by sim.Interruption) programFault {
	return func(g *generator, program sim.Target) {
		g.addRequests(ms, g.upTo(200*ms))
		point := sim.CrashPoint{Span: g.nextSpan(500 * ms), Target: program, By: by}

		// Most crash points aim at a call site, so that a rare call is as likely as a frequent one.
		sites := pick(g, 2, 4, 8)
		point.Site = 1 + g.IntN(sites)
		point.Call = pick(g, 1, 1, 1, 2)
		if g.oneIn(4) {
			calls := pick(g, 8, 32)
			point.Site = 0
			point.Call = 1 + g.IntN(calls)
		}
		if by != sim.ByDisconnect {
			point.Length = sim.Duration(g.upTo(300 * ms))
		}
		g.add(point)
	}
}

// delay keeps what a program does in a span from taking effect.
type delay func(g *generator, program sim.Target, span sim.Span)

// isolateFromBroker is a delay of the program's messages.
func isolateFromBroker(g *generator, program sim.Target, span sim.Span) {
	g.add(sim.Partition{Span: span, Side: program, Other: sim.Machines(g.brokers...)})
}

// stallSyncs is a delay of the program's syncs, perhaps for longer than it needs to reconnect.
func stallSyncs(g *generator, program sim.Target, span sim.Span) {
	perSync := pick(g, 500*ms, 2*time.Second, 6*time.Second)
	g.add(sim.SlowDisk{Span: span, Target: program, PerSync: sim.Constant(perSync)})
}

// whileDelayed returns a fault that interrupts a program while its messages or syncs are delayed. That finds a
// program which reports success without waiting for a confirmation or a sync.
func whileDelayed(addDelay delay, by sim.Interruption) programFault {
	return func(g *generator, program sim.Target) {
		g.addRequests(ms, 200*ms) // the first is at stake, and the second reaches the crash point
		point := sim.CrashPoint{Span: sim.Between(g.now+200*ms, g.now+600*ms), Target: program, By: by}
		span := g.nextSpan(600 * ms)
		addDelay(g, program, span)
		g.add(point)
	}
}

// disconnectRepeatedly breaks a program's connections, and again while it reconnects. Call sites are numbered in
// the order in which they appear, so the higher ones are those of reconnecting.
func disconnectRepeatedly(g *generator, program sim.Target) {
	g.addRequests(ms, time.Second, 2*time.Second)
	point := sim.CrashPoint{Span: g.nextSpan(4 * time.Second), Target: program, By: sim.ByDisconnect}
	g.add(point)
	for point.Site < 12 {
		point.Site = max(point.Site, 3) + 1 + g.IntN(4)
		g.add(point)
	}
}

// restartGracefully sends SIGTERM, as a deployment does.
func restartGracefully(g *generator, program sim.Target) {
	g.add(programs.Restart(g.now, program))
	g.now += time.Second
}

func crashAtFixedTime(g *generator, program sim.Target) {
	downtime := g.upTo(time.Second)
	g.add(sim.Crash{Span: g.nextSpan(downtime), Target: program})
}

// restartThenLosePower ends a process during a sync. The next process can read the data, although that isn't
// durable. If it acknowledges the message as a duplicate without a sync, the power failure loses it.
func restartThenLosePower(g *generator, program sim.Target) {
	g.addRequests(ms)
	g.add(sim.SlowDisk{Span: g.nextSpan(200 * ms), Target: program, PerSync: sim.Constant(6 * time.Second)})
	g.add(programs.Restart(g.now, program))
	g.now += time.Second + g.upTo(time.Second)

	g.addRequests(ms)
	g.add(sim.CrashPoint{Span: g.nextSpan(500 * ms), Target: program, By: sim.ByTotalLoss})
}

func partitionFromBroker(g *generator, program sim.Target) {
	span := g.nextOutage()
	isolateFromBroker(g, program, span)
}

// pause stops a program, as a long garbage collection does. It may wake up after its messages have gone to
// another consumer.
func pause(g *generator, program sim.Target) {
	g.add(sim.Pause{Span: g.nextOutage(), Target: program})
}
