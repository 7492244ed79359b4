// Package faultfield reads and changes the fields of faults. Unlike a type assertion, its functions
// also accept a user-defined fault that embeds a built-in fault, and preserve the user's type.
package faultfield

import (
	"reflect"

	"quorumlab/sim"
)

// As returns the value of type T that f is or embeds, and reports whether there is such a value.
func As[T any](f sim.Fault) (value T, ok bool) {
	if found := find(reflect.ValueOf(f), reflect.TypeFor[T]()); found.IsValid() {
		return reflect.TypeAssert[T](found)
	}
	return value, false
}

// Edit returns a copy of f in which change has modified the value that [As] would return. If there
// is no such value, the copy is unchanged.
func Edit[T any](f sim.Fault, change func(*T)) sim.Fault {
	f = valueOf(f)
	if _, ok := As[T](f); !ok {
		return f
	}
	original := reflect.ValueOf(f)
	edited := reflect.New(reflect.Indirect(original).Type())
	edited.Elem().Set(reflect.Indirect(original))
	if !IsBuiltIn(f) {
		unshare(edited.Elem())
	}
	change(find(edited, reflect.TypeFor[T]()).Addr().Interface().(*T))
	if original.Kind() == reflect.Pointer {
		return edited.Interface().(sim.Fault)
	}
	return edited.Elem().Interface().(sim.Fault)
}

// valueOf returns the built-in fault that f points to, or f itself if it is not such a pointer.
func valueOf(f sim.Fault) sim.Fault {
	v := reflect.ValueOf(f)
	if v.Kind() == reflect.Pointer && v.Type().Elem().PkgPath() == simPackage {
		return v.Elem().Interface().(sim.Fault)
	}
	return f
}

// unshare copies the values from package sim that the struct v embeds by pointer, so that an edit
// does not reach the user's scenario. The user's own types may have state, so they remain shared.
func unshare(v reflect.Value) {
	for field, value := range v.Fields() {
		isSettablePointer := value.Kind() == reflect.Pointer && !value.IsNil() && value.CanSet()
		switch {
		case !field.Anonymous:
		case value.Kind() == reflect.Struct:
			unshare(value)
		case isSettablePointer && field.Type.Elem().PkgPath() == simPackage:
			copied := reflect.New(field.Type.Elem())
			copied.Elem().Set(value.Elem())
			value.Set(copied)
		}
	}
}

var simPackage = reflect.TypeFor[sim.Span]().PkgPath()

// IsBuiltIn reports whether f is, or points to, a fault that is defined in package sim.
func IsBuiltIn(f sim.Fault) bool { return reflect.TypeOf(valueOf(f)).PkgPath() == simPackage }

// find returns v or its embedded field of the wanted type, or else the zero Value.
func find(v reflect.Value, want reflect.Type) reflect.Value {
	v = reflect.Indirect(v)
	if v.Kind() != reflect.Struct {
		return reflect.Value{}
	}
	if v.Type() == want && v.CanInterface() {
		return v
	}
	for i := range v.NumField() {
		if !v.Type().Field(i).Anonymous {
			continue
		}
		if found := find(v.Field(i), want); found.IsValid() {
			return found
		}
	}
	return reflect.Value{}
}

// WithSpan returns a copy of f with the given span. An instantaneous fault is unchanged.
func WithSpan(f sim.Fault, span sim.Span) sim.Fault {
	return Edit(f, func(s *sim.Span) { *s = span })
}

// WithVictims is like [sim.WithTarget], but also sets the Side of a partition.
func WithVictims(f sim.Fault, victims sim.Target) sim.Fault {
	return Edit(sim.WithTarget(f, victims), func(p *sim.Partition) { p.Side = victims })
}

// Types returns the message types that f selects, or "" if it does not select messages by type.
func Types(f sim.Fault) (types string) {
	ReplaceTypes(f, func(old string) string {
		types = old
		return old
	})
	return types
}

// ReplaceTypes returns a copy of f in which replace has been applied to the list of message types.
// A fault that does not select messages by type is unchanged.
func ReplaceTypes(f sim.Fault, replace func(types string) string) sim.Fault {
	if !sim.TraitsOf(f).ByType {
		return f
	}
	f = Edit(f, func(f *sim.Filter) { f.Types = replace(f.Types) })
	f = Edit(f, func(f *sim.OneMessage) { f.Types = replace(f.Types) })
	f = Edit(f, func(f *sim.Restart) { f.Types = replace(f.Types) })
	return Edit(f, func(f *sim.BareQuorums) { f.Types = replace(f.Types) })
}
