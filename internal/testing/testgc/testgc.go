// Package testgc holds the garbage collector ballast for the lifetime of any test binary that
// imports it. It speeds up tests that call the simulator or a checker directly.
package testgc

import "quorumlab/internal/system/ballast"

// Release frees the ballast. It is intended only for tests of the ballast itself.
var Release = ballast.Hold()
