package lab

import (
	"fmt"
	"reflect"
	"strings"
	"time"
	"unicode/utf8"
	"unsafe"

	"quorumlab/node"
	"quorumlab/rsm"
)

// View describes a server at a moment, in the terms of its protocol.
type View struct {
	Up        bool      `json:"up"`
	Kind      node.Role `json:"kind"`
	Role      string    `json:"role"`
	Reign     uint64    `json:"-"`     // term or ballot; zero is none
	Term      string    `json:"term"`  // the same as text
	First     uint64    `json:"first"` // index in the log; zero if there is no log
	Last      uint64    `json:"last"`
	Committed uint64    `json:"committed"`
	Applied   uint64    `json:"applied"`
}

// Label returns role and term.
func (v View) Label() string {
	if v.Term == "" {
		return v.Role
	}
	return v.Role + ", " + v.Term
}

// viewOf describes a handler. It is nil if the machine is down.
func viewOf(h node.Handler) View {
	if h == nil {
		return View{Role: "down"}
	}
	s := statusOf(h)
	v := View{
		Up: true, Kind: s.Role, Role: s.RoleName, Reign: s.Term, Term: s.TermName,
		First: s.First, Last: s.Last, Committed: s.Committed, Applied: s.Applied,
	}
	if v.Role == "" {
		v.Role = roleNames[min(int(s.Role), len(roleNames)-1)]
	}
	if v.Term == "" && s.Term > 0 {
		v.Term = fmt.Sprintf("term %d", s.Term)
	}
	return v
}

// roleNames are for protocols that don't name their roles.
var roleNames = [...]string{node.NoRole: "up", node.FollowerRole: "follower", node.CandidateRole: "candidate", node.LeaderRole: "leader"}

// statusOf returns what a handler reports about itself. For handlers that only implement
// node.Leader, that is role and term.
func statusOf(h node.Handler) node.Status {
	switch s := h.(type) {
	case node.StatusReporter:
		return s.Status()
	case node.Leader:
		if term, leads := s.Leads(); leads {
			return node.Status{Role: node.LeaderRole, Term: term}
		}
		return node.Status{Role: node.FollowerRole}
	}
	return node.Status{}
}

// logEntryOf returns the entry at a place between First and Last of a server's view.
func logEntryOf(h node.Handler, place uint64) node.LogEntry {
	if s, ok := h.(node.LogReporter); ok {
		return s.LogEntry(place)
	}
	return node.LogEntry{}
}

// Entry is an entry of a server's log. Two entries at the same place differ if their marks
// differ.
type Entry struct {
	Mark uint64 `json:"-"`    // the term, or the ballot
	Term string `json:"term"` // the same as text
	Text string `json:"text"`
}

// stateRunes limits the description of a server's state.
const stateRunes = 400

// stateOf describes the state of a server in one line: the result of its String method, or its
// fields. For fields with many values it only gives their number. It leaves out pointers, because
// addresses differ from run to run.
func stateOf(h node.Handler) string {
	text := ""
	if s, ok := h.(fmt.Stringer); ok {
		text = fmt.Sprint(s) // it survives a panic in String
	} else {
		text = fields(reflect.Indirect(reflect.ValueOf(h)))
	}
	if text == "" {
		return fmt.Sprintf("unknown; write a method String for %T", h)
	}
	if utf8.RuneCountInString(text) > stateRunes {
		text = string([]rune(text)[:stateRunes]) + "..."
	}
	return text
}

// fields lists the fields of a struct with their names.
func fields(v reflect.Value) string {
	if v.Kind() != reflect.Struct {
		return v.Type().String()
	}
	var all []string
	for i := range v.NumField() {
		name, f := v.Type().Field(i).Name, v.Field(i)
		switch f.Kind() {
		case reflect.Slice, reflect.Map, reflect.Array, reflect.Chan:
			all = append(all, fmt.Sprintf("len(%s)=%d", name, f.Len()))
		case reflect.String:
			all = append(all, fmt.Sprintf("%s=%q", name, f.String()))
		case reflect.Pointer, reflect.Interface, reflect.Func, reflect.Struct, reflect.UnsafePointer, reflect.Uintptr:
		case reflect.Int64:
			if f.Type() == reflect.TypeFor[time.Duration]() {
				all = append(all, fmt.Sprintf("%s=%v", name, time.Duration(f.Int())))
				continue
			}
			fallthrough
		default:
			all = append(all, fmt.Sprintf("%s=%v", name, f))
		}
	}
	return strings.Join(all, " ")
}

// machineDepth is how many fields deep machineOf looks. Four are usual: handler, executor,
// sessions, state machine.
const machineDepth = 6

// machineOf finds the state machine that a handler replicates among its fields, or nil. Every
// replicated service has one. Many don't report how much of a log they have applied, and some
// have no log.
func machineOf(h node.Handler) rsm.StateMachine {
	level := []reflect.Value{reflect.ValueOf(h)}
	for range machineDepth {
		var next []reflect.Value
		for _, v := range level {
			for v.Kind() == reflect.Pointer || v.Kind() == reflect.Interface {
				if m, ok := v.Interface().(rsm.StateMachine); ok && !v.IsNil() {
					return m
				}
				v = v.Elem()
			}
			if v.Kind() == reflect.Struct {
				next = append(next, machineFields(v)...)
			}
		}
		level = next
	}
	return nil
}

// machineFields returns the fields of a struct that may lead to a state machine. It skips the
// environment, which leads to other servers.
func machineFields(v reflect.Value) (fields []reflect.Value) {
	for i := range v.NumField() {
		f := v.Field(i)
		switch f.Kind() {
		case reflect.Pointer, reflect.Interface, reflect.Struct:
		default:
			continue
		}
		if !f.CanAddr() || f.Type().Implements(reflect.TypeFor[node.Env]()) {
			continue
		}
		fields = append(fields, reflect.NewAt(f.Type(), unsafe.Pointer(f.UnsafeAddr())).Elem())
	}
	return fields
}
