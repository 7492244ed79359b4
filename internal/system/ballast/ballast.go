// Package ballast reduces the frequency of garbage collection while simulations are running.
//
// The garbage collector runs whenever the heap has doubled. A simulation allocates a lot but
// retains little, so a collection would start after every few runs. The ballast is a large array
// that inflates the live heap. Unlike debug.SetGCPercent, it changes no process-wide setting, so
// there is nothing that parallel tests could restore in the wrong order.
package ballast

import (
	"math"
	"os"
	"runtime"
	"runtime/metrics"
	"sync"
	"weak"
)

// Size is the size, in bytes, of the unused array that inflates the live heap. The heap can grow by
// this much more between garbage collections.
const Size = 64 << 20

// array contains no pointers, so the garbage collector does not scan it.
type array [Size]byte

// current is the ballast that all callers of Hold share. It is a weak pointer, so the ballast is
// freed by the first collection after every caller has released it. Until then, another test can
// reuse the array instead of allocating and zeroing a new one.
var (
	current weak.Pointer[array]
	lock    sync.Mutex
)

// Hold keeps the ballast alive until release is called. It does nothing if the user has tuned the
// garbage collector. Concurrent and nested calls share a single ballast.
func Hold() (release func()) {
	if isTuned() || runtime.GOARCH == "wasm" { // WebAssembly never returns memory to the browser
		return func() {}
	}
	lock.Lock()
	defer lock.Unlock()
	held := current.Value()
	if held == nil {
		held = new(array)
		current = weak.Make(held)
	}
	return func() { held = nil }
}

// isTuned reports whether GOGC or GOMEMLIMIT is set, in the environment or with package runtime/debug.
func isTuned() bool {
	if os.Getenv("GOGC") != "" { // respect an explicit GOGC=100 too
		return true
	}
	settings := []metrics.Sample{{Name: "/gc/gogc:percent"}, {Name: "/gc/gomemlimit:bytes"}}
	metrics.Read(settings)
	return settings[0].Value.Uint64() != 100 || settings[1].Value.Uint64() != math.MaxInt64
}
