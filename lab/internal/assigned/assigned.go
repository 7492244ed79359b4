// Package assigned finds the fields of a struct that were assigned since it was copied.
package assigned

import (
	"reflect"
	"strings"
	"unsafe"
)

// Same reports whether one value may be a copy of the other. Unlike reflect.DeepEqual, it accepts
// functions: a function is the same as its copies, and differs from other closures of its code.
func Same[T any](a, b T) bool {
	return same(reflect.ValueOf(&a).Elem(), reflect.ValueOf(&b).Elem())
}

// same needs addressable values.
func same(a, b reflect.Value) bool {
	switch a.Kind() {
	case reflect.Func, reflect.Map:
		return *(*unsafe.Pointer)(a.Addr().UnsafePointer()) == *(*unsafe.Pointer)(b.Addr().UnsafePointer())
	case reflect.Interface: // its type and the address of its value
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

// Field returns the field of a struct with a path such as "World.Network.Loss".
func Field[T any](of *T, path string) reflect.Value {
	v := reflect.ValueOf(of).Elem()
	for name := range strings.SplitSeq(path, ".") {
		v = v.FieldByName(name)
	}
	return v
}

// Differs reports whether a field is not the same in two structs.
func Differs[T any](a, b *T, path string) bool { return !same(Field(a, path), Field(b, path)) }

// Parts returns the paths of the smallest exported parts of a field that differ in two structs.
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
