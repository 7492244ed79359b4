// Package assigned detects which fields of a struct have been modified since the struct was copied.
package assigned

import (
	"reflect"
	"strings"
	"unsafe"
)

// Same reports whether a and b could be copies of the same value. Unlike reflect.DeepEqual, it can
// compare functions: a function equals its copies, but not other closures created from the same
// code.
func Same[T any](a, b T) bool {
	return same(reflect.ValueOf(&a).Elem(), reflect.ValueOf(&b).Elem())
}

// same implements Same. Both values must be addressable.
func same(a, b reflect.Value) bool {
	switch a.Kind() {
	case reflect.Func, reflect.Map:
		return *(*unsafe.Pointer)(a.Addr().UnsafePointer()) == *(*unsafe.Pointer)(b.Addr().UnsafePointer())
	case reflect.Interface: // compare the type and data pointers
		return *(*[2]unsafe.Pointer)(a.Addr().UnsafePointer()) == *(*[2]unsafe.Pointer)(b.Addr().UnsafePointer())
	case reflect.Struct:
		return sameParts(a.NumField(), a.Field, b.Field)
	case reflect.Slice:
		return a.IsNil() == b.IsNil() && a.Len() == b.Len() && sameParts(a.Len(), a.Index, b.Index)
	}
	return a.Equal(b)
}

func sameParts(count int, a, b func(int) reflect.Value) bool {
	for i := range count {
		if !same(a(i), b(i)) {
			return false
		}
	}
	return true
}

// Field returns the struct field at a dotted path, such as "World.Network.Loss".
func Field[T any](of *T, path string) reflect.Value {
	v := reflect.ValueOf(of).Elem()
	for name := range strings.SplitSeq(path, ".") {
		v = v.FieldByName(name)
	}
	return v
}

// Differs reports whether the field at path differs between a and b, according to [Same].
func Differs[T any](a, b *T, path string) bool { return !same(Field(a, path), Field(b, path)) }

// Parts returns the paths of the innermost exported fields under path that differ between a and b.
func Parts[T any](a, b *T, path string) (paths []string) {
	if !Differs(a, b, path) {
		return nil
	}
	if t := Field(a, path).Type(); t.Kind() == reflect.Struct {
		for part := range t.Fields() {
			if part.IsExported() {
				paths = append(paths, Parts(a, b, path+"."+part.Name)...)
			}
		}
	}
	if paths == nil {
		return []string{path}
	}
	return paths
}
