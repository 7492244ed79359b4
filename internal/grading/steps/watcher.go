package steps

import (
	"fmt"
	"maps"
	"reflect"
	"runtime/debug"
	"time"

	"quorumlab/internal/grading/stack"
	"quorumlab/node"
)

// These constants name the two kinds of violation that multiple grading packages report.
const (
	Panic         = "panic"
	ValueIsChosen = "A Value Is Chosen"
)

// Watcher checks every step that the servers take during one run.
type Watcher interface {
	// Watch uses build to create a server at boot. It returns a wrapper that records each step,
	// which the simulator must call instead of the server.
	Watch(env node.Env, build node.Factory) node.Handler
	// Wrong returns the violation found in the most recent step, or nil.
	Wrong() error
	// Last returns a multi-line description of the most recent step, or of the earlier step that
	// caused its violation.
	Last() string
}

// NewWatcher returns a Watcher that checks the given rules. Liveness rules are ignored unless
// progress is true.
func NewWatcher[S any](rules Rules[S], progress bool) Watcher {
	return &watcher[S]{rules: rules, progress: progress, saves: make(map[node.ID][]S)}
}

type watcher[S any] struct {
	rules    Rules[S]
	progress bool
	// saves contains, for each server, the latest durable state followed by the states that have
	// been written but not yet synced.
	saves  map[node.ID][]S
	last   *Step[S]
	server node.Handler // any server, used to look up timer names
}

func (w *watcher[S]) Wrong() error {
	if w.last == nil || w.last.wrong == nil {
		return nil
	}
	return w.last.wrong
}

// paperServer is the set of methods available on a server that embeds its exercise's paper.State.
type paperServer interface {
	node.Handler
	node.Leader
	node.StatusReporter
	node.LogReporter
	node.TimerNamer
	fmt.Stringer
}

func (w *watcher[S]) Watch(env node.Env, build node.Factory) node.Handler {
	e := &watchedEnv[S]{Env: env, watcher: w, timers: make(map[node.Timer]time.Duration)}
	h := build(e)
	inner, ok := h.(paperServer)
	e.state = StateOf[S](h)
	if !ok || e.state == nil {
		return h
	}
	w.server = inner
	e.current = w.rules.Copy(e.state)
	e.saved = e.current
	return &watchedServer[S]{inner, e}
}

// StateOf returns a pointer to the State field of the server h, or nil if h has no such field of
// type S.
func StateOf[S any](h node.Handler) *S {
	server := reflect.Indirect(reflect.ValueOf(h))
	if server.Kind() != reflect.Struct {
		return nil
	}
	field := reflect.Indirect(server.FieldByName("State"))
	if !field.CanAddr() || !field.CanInterface() {
		return nil
	}
	state, _ := field.Addr().Interface().(*S)
	return state
}

// watchedEnv wraps a node.Env to record the messages, timers and disk writes of each step.
type watchedEnv[S any] struct {
	node.Env
	*watcher[S]
	state   *S
	current S        // copy of state taken at the end of the previous call
	step    *Step[S] // step in progress, or nil between calls
	saved   S
	written int   // number of saves since boot
	syncs   []int // for each pending sync, the number of saves that it covers
	timers  map[node.Timer]time.Duration
}

func (e *watchedEnv[S]) SetTimer(t node.Timer, after time.Duration) {
	if e.step != nil {
		e.timers[t], e.step.Set = e.Now(), append(e.step.Set, t)
	}
	e.Env.SetTimer(t, after)
}

func (e *watchedEnv[S]) StopTimer(t node.Timer) {
	delete(e.timers, t)
	e.Env.StopTimer(t)
}

// Sending records an outgoing message. Package disk calls it when the server calls Send, even if
// the message is then held until a later sync completes.
func (e *watchedEnv[S]) Sending(to node.ID, m node.Message) {
	if e.step != nil {
		e.step.Sent = append(e.step.Sent, Sent[S]{to, m, e.saved})
	}
}

// Saving records the state that the server is persisting. It is called by package disk.
func (e *watchedEnv[S]) Saving() {
	if e.step == nil {
		return
	}
	if len(e.saves[e.ID()]) == 0 {
		e.saves[e.ID()] = []S{e.saved}
	}
	e.saved = e.rules.Copy(e.state)
	e.saves[e.ID()] = append(e.saves[e.ID()], e.saved)
	e.written++
}

// Disk returns a wrapper that records how many of the server's saved states each sync makes
// durable. That number may be zero.
func (e *watchedEnv[S]) Disk() node.Disk { return watchedDisk[S]{e.Env.Disk(), e} }

type watchedDisk[S any] struct {
	node.Disk
	env *watchedEnv[S]
}

func (d watchedDisk[S]) Sync() node.Sync {
	d.env.syncs = append(d.env.syncs, d.env.written)
	return d.Disk.Sync()
}

type watchedServer[S any] struct {
	paperServer
	env *watchedEnv[S]
}

func (s *watchedServer[S]) Start() {
	e := s.env
	s.call(&Step[S]{Boots: true, Saves: e.saves[e.ID()]}, s.paperServer.Start)
	if len(e.saves[e.ID()]) > 0 && e.written == 0 {
		e.saved = e.rules.Copy(e.state)
	}
}

func (s *watchedServer[S]) Receive(from node.ID, m node.Message) {
	s.call(&Step[S]{From: from, Message: m}, func() { s.paperServer.Receive(from, m) })
}

func (s *watchedServer[S]) Timeout(t node.Timer) {
	s.call(&Step[S]{Expired: true, Timer: t}, func() {
		delete(s.env.timers, t)
		s.paperServer.Timeout(t)
	})
}

func (s *watchedServer[S]) Synced(sync node.Sync, err error) {
	if e := s.env; len(e.syncs) > 0 && err == nil {
		covered := e.syncs[0]
		e.syncs = e.syncs[1:]
		if saves := e.saves[e.ID()]; covered > 0 {
			e.saves[e.ID()] = saves[len(saves)-1-(e.written-covered):]
		}
	}
	s.call(&Step[S]{}, func() { s.paperServer.Synced(sync, err) })
}

// call runs handle, records its effects in step, and checks the step against the rules.
func (s *watchedServer[S]) call(step *Step[S], handle func()) {
	e := s.env
	step.Server = e.ID()
	step.At = e.Now()
	step.progress = e.progress
	step.Before = e.current
	if e.progress { // only the liveness rules examine timers
		step.TimersBefore = maps.Clone(e.timers)
	}
	e.step, e.last = step, step
	panicked := recovered(handle)
	e.step = nil
	e.current = e.rules.Copy(e.state)
	step.After = e.current
	step.Saved = e.saved
	step.Timers = e.timers
	step.Panicked = panicked != ""
	e.rules.Check(step)
	switch {
	case panicked == "":
	case step.wrong == nil:
		step.Unsafe(Panic, "%s", panicked)
	default:
		step.wrong.Detail += ", and " + panicked
	}
}

// recovered calls f and returns a description of its panic, or "" if f returns normally.
func recovered(f func()) (panicked string) {
	defer func() {
		if reason := recover(); reason != nil {
			panicked = fmt.Sprintf("panics%s: %v", stack.InCode(debug.Stack()), reason)
		}
	}()
	f()
	return ""
}
