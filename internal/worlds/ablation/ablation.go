// Package ablation lets package lab repeat a run without some of its faults, and compare the two
// runs. Package sim sets these hooks instead of exporting methods, which would have to be supported
// forever. In each hook, world is a *sim.World.
package ablation

import "time"

// Suppress makes the faults in a sim.Schedule do nothing when they begin.
var Suppress func(world, faults any)

// HashBehaviour starts hashing everything that the machines observe or cause from the given time
// on, and returns a function that reports the current hash.
var HashBehaviour func(world any, from time.Duration) (sum func() uint64)
