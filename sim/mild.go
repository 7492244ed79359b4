package sim

import (
	"slices"
	"time"
)

// isMild reports whether a fault merely degrades its machines or links, for example through
// moderate message loss, short delays, duplicates or clock skew. A fault that exceeds the
// thresholds below is effectively a network partition or a crash.
func isMild(a *activeFault) bool {
	const (
		maxLoss      = 0.5
		minBandwidth = 1000
		maxFactor    = 1000
	)
	switch f := a.fault.(type) {
	case Disturbance:
		return either(f.Loss, f.Corruption) <= maxLoss
	case Filter:
		return f.Drop <= maxLoss && isShort(f.Delay)
	case SlowNetwork:
		return isShort(f.Latency)
	case SlowCPU:
		return isShort(f.PerMessage)
	case SlowDisk:
		return isShort(f.PerSync) && f.Factor <= maxFactor
	case Bandwidth:
		return f.BytesPerSecond >= minBandwidth
	case ClockDrift:
		return f.Rate >= -0.5 && f.Rate <= 1
	case Echo, Stragglers, OneMessage, ClockSkew:
		return true
	}
	return false
}

func isShort(delay Distribution) bool {
	median, _ := delay.Typical()
	return median <= time.Second
}

// EndDelays sets the network latency and sync time to one millisecond, and removes CPU costs and
// bandwidth limits. It also ends the active [SlowNetwork], [SlowCPU], [SlowDisk] and [Bandwidth]
// faults, and each [Filter] that only delays messages. Other faults, including [Pause] and [Clog],
// remain active. It is used to determine whether a service has stalled only because its timeouts
// are too short.
func (w *World) EndDelays() {
	fast := w.config
	fast.Network.Latency = Constant(time.Millisecond)
	fast.Network.Regions = Regions{}
	fast.Network.Bandwidth = 0
	fast.Disk.Sync = Constant(time.Millisecond)
	fast.CPU = CPU{}
	w.configure(fast)
	for _, m := range w.machines {
		for _, l := range m.links {
			l.distance = 0
		}
	}
	for _, a := range slices.Clone(w.active) {
		if onlyDelays(a.fault) {
			w.endFault(a)
		}
	}
	w.refreshLinks(true)
}

func onlyDelays(f Fault) bool {
	switch f := f.(type) {
	case SlowNetwork, SlowCPU, SlowDisk, Bandwidth:
		return true
	case Filter:
		return f.Drop == 0 && !f.Delay.isZero()
	}
	return false
}
