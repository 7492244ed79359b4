package reference

import (
	"fmt"
	"hash/crc32"
	"reflect"
	"strings"

	"quorumlab/mq"
)

// maxTextBytes is the maximum length of a message body that Text prints in full.
const maxTextBytes = 256

// Text formats a command or result in human-readable form. It omits empty fields and prints message
// bodies as quoted strings.
func Text(value any) string {
	v := reflect.ValueOf(value)
	if !v.IsValid() {
		return "done"
	}
	if v.Kind() == reflect.Struct {
		return v.Type().Name() + textOf(v)
	}
	return textOf(v)
}

func textOf(v reflect.Value) string {
	if v.CanInterface() {
		switch x := v.Interface().(type) {
		case mq.Batch:
			return textOf(reflect.ValueOf(x.Commands()))
		case []byte:
			if len(x) > maxTextBytes {
				return fmt.Sprintf("%q... (%d bytes, checksum %08x)", x[:16], len(x), crc32.ChecksumIEEE(x))
			}
			return fmt.Sprintf("%q", x)
		case string:
			return fmt.Sprintf("%q", x)
		case error, fmt.Stringer:
			return fmt.Sprint(x)
		}
	}
	switch v.Kind() {
	case reflect.Interface:
		return Text(v.Interface())
	case reflect.Pointer:
		return textOf(v.Elem())
	case reflect.Slice, reflect.Array:
		parts := make([]string, v.Len())
		for i := range parts {
			parts[i] = textOf(v.Index(i))
		}
		return "[" + strings.Join(parts, " ") + "]"
	case reflect.Struct:
		return "{" + strings.Join(fieldsOf(v), ", ") + "}"
	}
	return fmt.Sprint(v)
}

// fieldsOf formats the non-empty fields of a struct, including those of embedded structs. It avoids
// reflect.VisibleFields, which would cost about 5% of a run's time because runs format every
// command.
func fieldsOf(v reflect.Value) (parts []string) {
	for i := range v.NumField() {
		f := v.Field(i)
		if f.IsZero() || f.Kind() == reflect.Slice && f.Len() == 0 {
			continue
		}
		switch field := v.Type().Field(i); {
		case field.Anonymous && reflect.Indirect(f).Kind() == reflect.Struct:
			parts = append(parts, fieldsOf(reflect.Indirect(f))...)
		case field.IsExported() && !field.Anonymous:
			parts = append(parts, field.Name+" "+textOf(f))
		}
	}
	return parts
}
