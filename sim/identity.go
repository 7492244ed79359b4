package sim

import (
	"fmt"
	"hash/fnv"
	"reflect"
	"strings"
)

// identity returns a hash of a fault's type and fields. It seeds the fault's random stream, so
// changing it would change every run that contains the fault.
func identity(f Fault) uint64 {
	h := fnv.New64a()
	fmt.Fprintf(h, "%T%s", f, hashedText(f))
	return h.Sum64()
}

// hashedText returns the text that identity hashes. For the faults of this package, the text is
// independent of String, so that descriptions can be reworded without changing any run.
func hashedText(f Fault) string {
	// The text for these faults is not their frozenText, which only identifies user-defined faults
	// that embed them.
	switch f := f.(type) {
	// omit the source location, so that World.Aimed can fill it in without changing the fault's
	// random stream
	case CrashPoint:
		return fmt.Sprintf("%s of %s for %v, %s", f.By, f.Target, f.Length, frozenSpan(f.Span))
	case Downfall:
		how := string(f.By)
		if f.Spared > 0 {
			how += fmt.Sprintf(" from all but %d", f.Spared)
		}
		if f.Direction != BothWays {
			how += " " + string(f.Direction)
		}
		return fmt.Sprintf("%v after a server comes to lead, %s of it for %v, %s", f.After, how, f.Length, frozenSpan(f.Span))
	case Echo:
		return fmt.Sprintf("messages on %s come again with probability %g, %v later, %s",
			frozenLinks(f.Target), f.Probability, f.Delay, frozenSpan(f.Span))
	case FailedSync:
		return fmt.Sprintf("syncs of %s fail and forget, %s", f.Target, frozenSpan(f.Span))
	case SlowDisk:
		return fmt.Sprintf("each sync takes %s %g times as long and %v more, %s", f.Target, f.factor(), f.PerSync, frozenSpan(f.Span))
	}
	if isBuiltIn(f) {
		return frozenText(f)
	}
	// A user-defined fault is identified by its String method, which is usually inherited from an
	// embedded fault or built on that fault's description. Substitute the frozen text for the latter.
	var pairs []string
	for _, embedded := range embeddedFaults(reflect.ValueOf(f)) {
		pairs = append(pairs, embedded.String(), frozenText(embedded))
	}
	return strings.NewReplacer(pairs...).Replace(f.String())
}

// isBuiltIn reports whether f has one of this package's fault types, as opposed to a type that
// embeds or points to one.
func isBuiltIn(f Fault) bool { return reflect.TypeOf(f) == kinds[f.Kind()] }

// embeddedFaults returns the built-in faults that v contains, following pointers, interfaces and
// embedded fields.
func embeddedFaults(v reflect.Value) (faults []Fault) {
	switch v.Kind() {
	case reflect.Pointer, reflect.Interface:
		return embeddedFaults(v.Elem())
	case reflect.Struct:
		if v.Type().PkgPath() == thisPackage && v.CanInterface() {
			if f, ok := v.Interface().(Fault); ok && isBuiltIn(f) {
				return []Fault{f}
			}
		}
		for i := range v.NumField() {
			if v.Type().Field(i).Anonymous {
				faults = append(faults, embeddedFaults(v.Field(i))...)
			}
		}
	}
	return faults
}
