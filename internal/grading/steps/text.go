package steps

import (
	"cmp"
	"fmt"
	"reflect"
	"slices"
	"strings"
	"time"

	"quorumlab/internal/text/names"
	"quorumlab/node"
	"quorumlab/rsm"
	"quorumlab/sim"
)

// maxItems is the maximum number of log entries or messages that a description lists.
const maxItems = 8

// LastAt returns the simulated time of the handler call that w.Last describes, which is normally
// the most recent call. It returns zero for a user-defined Watcher.
func LastAt(w Watcher) time.Duration {
	if timed, ok := w.(interface{ lastAt() time.Duration }); ok {
		return timed.lastAt()
	}
	return 0
}

func (w *watcher[S]) lastAt() time.Duration {
	if w.last == nil {
		return 0
	}
	return cmp.Or(w.last.blamed, w.last).At
}

func (w *watcher[S]) Last() string {
	if w.last == nil {
		return ""
	}
	s := cmp.Or(w.last.blamed, w.last)
	var b strings.Builder
	line := func(label, text string) { fmt.Fprintf(&b, "  %-9s %s\n", label, text) }
	before, after := w.rules.Describe(s.Before), w.rules.Describe(s.After)
	if !s.Boots {
		line("before:", Name(s.Server)+" is a "+before)
	}
	switch {
	case s.Boots:
		line("event:", Name(s.Server)+" starts")
	case s.Expired:
		line("event:", "its "+TimerName(w.server, s.Timer)+" expires")
	case s.Message != nil:
		line("receives:", Message(s.Message)+" from "+Name(s.From))
	default:
		line("event:", "a disk sync completes")
	}
	for _, sent := range s.Sent[:min(len(s.Sent), maxItems)] {
		line("sends:", Message(sent.Message)+" to "+Name(sent.To))
	}
	for _, t := range slices.Compact(s.Set) {
		line("sets:", "its "+TimerName(w.server, t))
	}
	if after != before || s.Boots {
		line("after:", Name(s.Server)+" is a "+after)
	}
	return b.String()
}

// TimerName returns the server's name for timer t. It falls back to "timer N" if the server cannot
// name the timer, for example because the student defined it.
func TimerName(server node.Handler, t node.Timer) string {
	name := fmt.Sprint("timer ", t)
	recovered(func() { name = server.(node.TimerNamer).TimerName(t) })
	return name
}

// Name returns the display name of a server, or "none" if id is zero.
func Name(id node.ID) string {
	if id == 0 {
		return "none"
	}
	return sim.Name(id)
}

// Role returns the display name of a role, such as "follower".
func Role(r node.Role) string {
	return map[node.Role]string{node.FollowerRole: "follower", node.CandidateRole: "candidate", node.LeaderRole: "leader"}[r]
}

// Command returns the request's command truncated to 40 characters, or "no command" if it is empty.
func Command(r rsm.Request) string {
	if len(r.Command) == 0 {
		return "no command"
	}
	return names.Truncate(string(r.Command), 40)
}

// Message formats a message as its type name followed by its fields.
func Message(m node.Message) string {
	v := reflect.Indirect(reflect.ValueOf(m))
	if !v.IsValid() {
		return "nil"
	}
	if r, ok := m.(rsm.Request); ok {
		return "Request{" + Command(r) + "}"
	}
	return v.Type().Name() + value(v)
}

func value(v reflect.Value) string {
	switch {
	case v.Type() == reflect.TypeFor[rsm.Request]() && v.CanInterface():
		return Command(v.Interface().(rsm.Request))
	case v.Type() == reflect.TypeFor[[]byte]():
		return fmt.Sprintf("%d bytes", v.Len())
	case v.Kind() == reflect.Struct:
		return "{" + strings.Join(fields(v), ", ") + "}"
	case v.Kind() == reflect.Slice:
		items := make([]string, v.Len())
		for i := range items {
			items[i] = value(v.Index(i))
		}
		return List(items)
	}
	return names.Truncate(fmt.Sprint(v), 200)
}

func fields(v reflect.Value) (all []string) {
	for i := range v.NumField() {
		switch f := v.Type().Field(i); {
		case f.Anonymous && f.Type.Kind() == reflect.Struct:
			all = append(all, fields(v.Field(i))...)
		case f.Name != "Round" || !v.Field(i).IsZero(): // omit a zero Round, which is not a field in the paper
			all = append(all, f.Name+": "+value(v.Field(i)))
		}
	}
	return all
}

// List formats items as a bracketed list. If there are more than maxItems, it shows only the last
// ones, preceded by a count of the rest.
func List(items []string) string {
	if left := len(items) - maxItems; left > 0 {
		items = append([]string{fmt.Sprintf("%d more", left)}, items[left:]...)
	}
	return "[" + strings.Join(items, ", ") + "]"
}

// Log is a server's role and log, as shown in a failure report.
type Log struct {
	Server           node.ID
	Role             string // role and term, such as "leader in term 2"
	First, Committed uint64
	Entries          []node.LogEntry // entries starting at index First
}

// String formats the last few entries with their indexes and terms, and marks committed entries
// with an asterisk.
func (l Log) String() string {
	const maxEntries = 5
	var items []string
	skipped := max(len(l.Entries)-maxEntries, 0)
	switch {
	case skipped > 0:
		items = append(items, "…")
	case l.First > 1:
		items = append(items, fmt.Sprintf("snapshot through %d", l.First-1))
	}
	for i := skipped; i < len(l.Entries); i++ {
		e := l.Entries[i]
		index := l.First + uint64(i)
		item := fmt.Sprintf("%d: %s (%d)", index, names.Truncate(cmp.Or(e.Text, "no command"), 20), e.Term)
		if index <= l.Committed {
			item += "*"
		}
		if e.Term > 0 || e.Text != "" {
			items = append(items, item)
		}
	}
	return strings.Join(items, ", ")
}
