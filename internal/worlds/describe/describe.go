// Package describe names the messages and timers of any protocol, in the same way in traces, searches,
// reports and the player.
package describe

import (
	"fmt"
	"reflect"
	"strings"

	"quorumlab/node"
)

// Type returns the type of a value, without its package.
func Type(v any) string {
	if named, is := v.(node.TypeNamer); is {
		return named.TypeName()
	}
	if v == nil {
		return "<nil>"
	}
	name := reflect.TypeOf(v).String()
	return name[strings.LastIndexByte(name, '.')+1:]
}

// Value returns the result of a value's String method, or else its type and fields.
func Value(v any) string {
	text := fmt.Sprintf("%+v", v)
	if _, ok := v.(fmt.Stringer); ok {
		return text
	}
	return Type(v) + text
}

// Timer returns the name that a handler gives a timer, or else its number.
func Timer(handler any, t node.Timer) string {
	if namer, ok := handler.(node.TimerNamer); ok {
		return namer.TimerName(t)
	}
	return fmt.Sprintf("timer %d", t)
}

// IsRefusal reports whether a message says that it is a refusal.
func IsRefusal(m any) bool {
	refuser, ok := m.(node.Refuser)
	return ok && refuser.Refuses()
}
