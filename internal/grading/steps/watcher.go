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

// Names of rules that several packages know.
const (
	Panic         = "panic"
	ValueIsChosen = "A Value Is Chosen"
)

// Watcher watches the servers of one run.
type Watcher interface {
	// Watch makes a server that boots, and returns what the simulator has to call instead.
	Watch(env node.Env, build node.Factory) node.Handler
	// Wrong returns what is wrong with the newest step, or nil.
	Wrong() error
	// Last describes the newest step in several lines, or the earlier one that is to blame for it.
	Last() string
}

// NewWatcher returns a watcher. Unless progress is true, it ignores rules on which only progress
// depends.
func NewWatcher[S any](rules Rules[S], progress bool) Watcher {
	return &watcher[S]{rules: rules, progress: progress, saves: make(map[node.ID][]S)}
}

type watcher[S any] struct {
	rules    Rules[S]
	progress bool
	saves    map[node.ID][]S // by server: the newest state that is on its disk, and those on the way
	last     *Step[S]
	server   node.Handler // any of them
}

func (w *watcher[S]) Wrong() error {
	if w.last == nil || w.last.wrong == nil {
		return nil
	}
	return w.last.wrong
}

// paperServer is a server that embeds the state of its exercise.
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

// StateOf returns the state that a server embeds, or nil.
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

// watchedEnv notes what a server does during a step.
type watchedEnv[S any] struct {
	node.Env
	*watcher[S]
	state   *S
	current S        // a copy of it, from the end of the last call
	step    *Step[S] // nil between calls
	saved   S
	written int   // the number of its saves
	syncs   []int // for each sync that has begun and not ended: the number of saves before it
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

// Sending is called by package disk, which may hold the message back until a later step.
func (e *watchedEnv[S]) Sending(to node.ID, m node.Message) {
	if e.step != nil {
		e.step.Sent = append(e.step.Sent, Sent[S]{to, m, e.saved})
	}
}

// Saving is called by package disk.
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

// Disk returns a disk that tells which saves each sync covers. That may be several, or none.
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

// call makes a step, and checks it.
func (s *watchedServer[S]) call(step *Step[S], handle func()) {
	e := s.env
	step.Server = e.ID()
	step.At = e.Now()
	step.progress = e.progress
	step.Before = e.current
	if e.progress { // only these rules look at timers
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

// recovered calls a function, and describes its panic, if there is one.
func recovered(f func()) (panicked string) {
	defer func() {
		if reason := recover(); reason != nil {
			panicked = fmt.Sprintf("panics%s: %v", stack.InCode(debug.Stack()), reason)
		}
	}()
	f()
	return ""
}
