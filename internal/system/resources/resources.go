// Package resources monitors memory usage and free disk space, and reports when a server is running
// low on either.
package resources

import (
	"context"
	"runtime"
	"runtime/metrics"
	"time"
)

// DefaultMemory returns the default memory limit: 2 GiB or half of the memory available to the
// process, whichever is less.
func DefaultMemory() int64 {
	limit := int64(2 << 30)
	for _, allowed := range allowedMemory() {
		limit = min(limit, allowed/2)
	}
	return limit
}

// Shortage describes a server's memory and disk pressure. The zero value means that there is none.
type Shortage struct {
	High  bool   // the server should free as much as it can
	Block string // reason to stop accepting data; empty if not blocked
}

// usage is a sample of memory and disk usage, in bytes. The disk capacity is zero if it is unknown.
type usage struct{ memory, free, capacity int64 }

// Possible values of Shortage.Block.
const (
	LowMemory = "low on memory"
	lowDisk   = "low on disk space"
)

// reserve returns the free space below which a disk is considered nearly full. The reserve must be
// large enough for in-flight messages, and for the messages that the next snapshot copies from the
// log.
func reserve(capacity, limit int64) int64 { return min(capacity/3*2, 128<<20+limit/16) }

// next returns whether the server is short of memory or disk space, given a new usage sample and
// the previous state s. Half of the memory limit is reserved for garbage, in-flight data and the
// next restart. The threshold for accepting data again includes a 10% margin to prevent flapping.
func (s Shortage) next(u usage, limit int64) Shortage {
	memory, free := limit/2, reserve(u.capacity, limit)
	switch s.Block {
	case LowMemory:
		memory -= memory / 10
	case lowDisk:
		free += free / 10
	}
	switch {
	case u.free < free:
		return Shortage{true, lowDisk}
	case u.memory > memory:
		return Shortage{true, LowMemory}
	}
	return Shortage{High: u.memory > limit/4 || u.free < 2*free}
}

// Watch polls memory usage and the free space in dir until ctx is done, and calls changed whenever
// the shortage state changes. The memory limit is in bytes.
func Watch(ctx context.Context, limit int64, dir string, changed func(Shortage)) {
	var s Shortage
	var collected time.Time
	for {
		// The live heap size is only updated by a garbage collection, and a blocked server may not
		// allocate enough to trigger one.
		if s.Block == LowMemory && time.Since(collected) > time.Second {
			runtime.GC()
			collected = time.Now()
		}
		u := usage{memory: usedMemory()}
		u.free, u.capacity = DiskSpace(dir)
		if next := s.next(u, limit); next != s {
			s = next
			changed(s)
		}
		pause := 100 * time.Millisecond
		if s.High {
			pause /= 10
		}
		select {
		case <-ctx.Done():
			return
		case <-time.After(pause):
		}
	}
}

// usedMemory returns the live heap size at the last garbage collection, plus the size of all
// goroutine stacks.
func usedMemory() int64 {
	samples := []metrics.Sample{{Name: "/gc/heap/live:bytes"}, {Name: "/memory/classes/heap/stacks:bytes"}}
	metrics.Read(samples)
	return int64(samples[0].Value.Uint64() + samples[1].Value.Uint64())
}
