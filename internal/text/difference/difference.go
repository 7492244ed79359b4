// Package difference finds the first field in which an actual value differs from the expected
// value.
package difference

import (
	"fmt"
	"reflect"
	"strings"
)

// Describe describes the first difference between got and want, such as "Partitions[2].Offset = 7
// instead of 8". It uses the text function to format the differing values. It returns "" if got and
// want are deeply equal.
func Describe(got, want any, text func(any) string) string {
	if reflect.DeepEqual(got, want) {
		return ""
	}
	if got == nil || want == nil {
		return text(got) + " instead of " + text(want)
	}
	d := first(difference{got: reflect.ValueOf(got), want: reflect.ValueOf(want)})
	write := func(v reflect.Value) string {
		if !v.IsValid() {
			return "nothing"
		}
		return text(v.Interface())
	}
	if d.path == "" {
		return write(d.got) + " instead of " + write(d.want)
	}
	return fmt.Sprintf("%s = %s instead of %s", strings.TrimPrefix(d.path, "."), write(d.got), write(d.want))
}

// difference holds the corresponding elements of the two values being compared. An element that is
// missing on one side is the zero Value.
type difference struct {
	path      string
	got, want reflect.Value
}

// first returns the innermost field or element that contains the first difference.
func first(d difference) difference {
	if !d.got.IsValid() || !d.want.IsValid() || d.got.Type() != d.want.Type() {
		return d
	}
	for _, part := range d.parts() {
		if part.differs() {
			return first(part)
		}
	}
	return d
}

func (d difference) differs() bool {
	if !d.got.IsValid() || !d.want.IsValid() {
		return d.got.IsValid() != d.want.IsValid()
	}
	return !reflect.DeepEqual(d.got.Interface(), d.want.Interface())
}

// parts returns the exported fields or the elements of the two values. Byte slices are compared as
// a whole.
func (d difference) parts() (parts []difference) {
	switch t := d.got.Type(); {
	case t.Kind() == reflect.Pointer || t.Kind() == reflect.Interface:
		parts = append(parts, difference{d.path, d.got.Elem(), d.want.Elem()})
	case t.Kind() == reflect.Slice && t.Elem().Kind() != reflect.Uint8:
		for i := range max(d.got.Len(), d.want.Len()) {
			parts = append(parts, difference{fmt.Sprintf("%s[%d]", d.path, i), element(d.got, i), element(d.want, i)})
		}
	case t.Kind() == reflect.Struct:
		for _, field := range reflect.VisibleFields(t) {
			embedded := field.Anonymous && field.Type.Kind() == reflect.Struct // VisibleFields lists its fields separately
			if field.IsExported() && !embedded {
				parts = append(parts, difference{d.path + "." + field.Name, d.got.FieldByIndex(field.Index), d.want.FieldByIndex(field.Index)})
			}
		}
	}
	return parts
}

func element(list reflect.Value, i int) reflect.Value {
	if i >= list.Len() {
		return reflect.Value{}
	}
	return list.Index(i)
}
