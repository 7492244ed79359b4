package sim

import (
	"fmt"
	"math"
	"reflect"
	"slices"

	"quorumlab/internal/text/names"
	"quorumlab/node"
)

// In strict mode, the simulator checks that messages are not modified after they are sent (see
// node.Message), by hashing each message when it is sent and again on each delivery. The check is
// needed because simulated machines, unlike real ones, share memory. If a sender reused a slice, or
// a receiver modified one before a duplicate arrived, the receiver would see a message that was
// never sent.

// Unchanged is the name of the invariant that strict mode checks.
const Unchanged = "Message Unchanged After Send"

// contents is implemented by messages whose in-memory representation includes more than their
// payload, such as the internal state of a Protocol Buffers message. Strict mode hashes only the
// bytes that Contents returns.
type contents interface{ Contents() []byte }

// seal returns the hash of a message's contents that strict mode compares on delivery.
func (w *World) seal(message node.Message) uint32 {
	var h contentHash
	if m, ok := message.(contents); ok {
		h.add(reflect.ValueOf(m.Contents()))
	} else {
		h.add(reflect.ValueOf(message))
	}
	return uint32(h.sum ^ h.sum>>32)
}

// changed reports whether a message has been modified since it was sent, and if so ends the run
// with a violation.
func (w *World) changed(m *machine, e *event) bool {
	if w.seal(e.message) == e.incarnation {
		return false
	}
	w.fail(m, &node.Violation{
		Invariant: Unchanged,
		Detail: fmt.Sprintf("%T from %s to %s was modified after it was sent: %s",
			e.message, Name(e.link.from.id), Name(m.id), names.Truncate(describe(e.message), 300)),
	}, nil)
	return true
}

// contentHash hashes all data that is reachable from a value. Functions, channels and unsafe
// pointers are hashed by address.
type contentHash struct {
	sum  uint64
	path []pathReference // the references that lead to the current value
}

// pathReference identifies a pointer, map or slice on the path to the value being hashed.
// Encountering the same reference again indicates a cycle.
type pathReference struct {
	kind reflect.Type
	at   uintptr
	size int
}

func (h *contentHash) mix(word uint64) { h.sum = scramble(h.sum + golden + word) }

func (h *contentHash) add(v reflect.Value) {
	switch v.Kind() {
	case reflect.Invalid: // a nil interface
		h.mix(0)
	case reflect.Bool:
		h.addBool(v.Bool())
	case reflect.Int, reflect.Int8, reflect.Int16, reflect.Int32, reflect.Int64:
		h.mix(uint64(v.Int()))
	case reflect.Uint, reflect.Uint8, reflect.Uint16, reflect.Uint32, reflect.Uint64, reflect.Uintptr:
		h.mix(v.Uint())
	case reflect.Float32, reflect.Float64:
		h.mix(math.Float64bits(v.Float()))
	case reflect.Complex64, reflect.Complex128:
		h.mix(math.Float64bits(real(v.Complex())))
		h.mix(math.Float64bits(imag(v.Complex())))
	case reflect.String:
		h.addBytes([]byte(v.String()))
	case reflect.Struct:
		for i := range v.NumField() {
			h.add(v.Field(i))
		}
	case reflect.Array:
		h.addElements(v)
	default:
		h.addReference(v)
	}
}

func (h *contentHash) addBool(b bool) {
	if b {
		h.mix(1)
		return
	}
	h.mix(0)
}

func (h *contentHash) addBytes(b []byte) {
	h.mix(uint64(len(b)))
	for _, c := range b {
		h.sum = (h.sum ^ uint64(c)) * 0x100000001b3 // FNV-1a
	}
	h.mix(0)
}

func (h *contentHash) addElements(v reflect.Value) {
	for i := range v.Len() {
		h.add(v.Index(i))
	}
}

// addReference hashes a value that may be nil or part of a cycle.
func (h *contentHash) addReference(v reflect.Value) {
	if v.Kind() == reflect.UnsafePointer {
		h.mix(uint64(v.Pointer()))
		return
	}
	h.addBool(v.IsNil())
	if v.IsNil() {
		return
	}
	switch v.Kind() {
	case reflect.Interface:
		h.addBytes([]byte(v.Elem().Type().String()))
		h.add(v.Elem())
	case reflect.Pointer:
		h.follow(pathReference{v.Type(), v.Pointer(), 1}, func() { h.add(v.Elem()) })
	case reflect.Map:
		h.follow(pathReference{v.Type(), v.Pointer(), v.Len()}, func() { h.addMap(v) })
	case reflect.Slice:
		h.mix(uint64(v.Len()))
		if v.Type().Elem().Kind() == reflect.Uint8 {
			h.addBytes(v.Bytes())
			return
		}
		h.follow(pathReference{v.Type(), v.Pointer(), v.Len()}, func() { h.addElements(v) })
	default:
		h.mix(uint64(v.Pointer()))
	}
}

// follow calls deeper to hash the target of a reference, unless doing so would enter a cycle.
func (h *contentHash) follow(to pathReference, deeper func()) {
	if slices.Contains(h.path, to) {
		h.mix(1)
		return
	}
	h.path = append(h.path, to)
	deeper()
	h.path = h.path[:len(h.path)-1]
}

// addMap hashes a map. It sums the hashes of the entries, so that the result doesn't depend on
// iteration order.
func (h *contentHash) addMap(v reflect.Value) {
	pairs := uint64(0)
	for entries := v.MapRange(); entries.Next(); {
		pair := contentHash{path: h.path}
		pair.add(entries.Key())
		pair.add(entries.Value())
		pairs += pair.sum
	}
	h.mix(uint64(v.Len()))
	h.mix(pairs)
}
