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
