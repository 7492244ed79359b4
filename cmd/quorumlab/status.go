package main

import (
	"fmt"
	"io"
	"time"
)

// The time between two progress messages on a terminal, and elsewhere. Tests change logEvery.
const showEvery = 200 * time.Millisecond

var logEvery = 30 * time.Second

// status says what a command is doing. On a terminal it is a single line, which each text replaces.
// Elsewhere, long jobs print a plain line now and then.
type status struct {
	w       io.Writer
	columns int // of the terminal, or 0 without one
	every   time.Duration
	started time.Time
	shown   time.Time
	visible bool
}

func newStatus(w io.Writer) *status {
	s := &status{w: w, columns: terminalColumns(w), every: logEvery, started: time.Now()}
	s.shown = s.started
	if s.columns > 0 {
		s.every = showEvery
	}
	return s
}

// due reports whether it is time for the next text.
func (s *status) due() bool { return time.Since(s.shown) >= s.every }

// show shows a text. A terminal that is too narrow gets only its beginning.
func (s *status) show(format string, arguments ...any) {
	s.shown = time.Now()
	text := fmt.Sprintf(format, arguments...)
	if s.columns == 0 {
		fmt.Fprintln(s.w, text)
		return
	}
	if runes := []rune(text); len(runes) >= s.columns { // in the last column, some terminals begin a new line
		text = string(runes[:s.columns-1])
	}
	fmt.Fprint(s.w, clearLine, text)
	s.visible = true
}

// clear removes the line from the terminal.
func (s *status) clear() {
	if s.visible {
		fmt.Fprint(s.w, clearLine)
		s.visible = false
	}
}

// elapsed is the time since the command began the work.
func (s *status) elapsed() time.Duration { return time.Since(s.started) }

// showProgress returns a function that says how much work is done and how long the rest will take.
func showProgress(w io.Writer, name string) func(done, all int) {
	s := newStatus(w)
	return func(done, all int) {
		switch {
		case done >= all:
			s.clear()
		case s.due():
			s.show("%s: %d of %d%s", name, done, all, describeSpeed(done, all-done, s.elapsed()))
		}
	}
}

// describeSpeed describes the speed and the remaining time: ", 35 a second, 12s left". It returns
// nothing before the first piece of work is done.
func describeSpeed(done, left int, took time.Duration) string {
	if done <= 0 || took <= 0 {
		return ""
	}
	each := took / time.Duration(done)
	rate := fmt.Sprintf("%.0f a second", float64(time.Second)/float64(max(each, 1)))
	if each > time.Second/2 {
		rate = fmt.Sprintf("%.1f s each", each.Seconds())
	}
	return fmt.Sprintf(", %s, %v left", rate, (each * time.Duration(left)).Round(time.Second))
}

// showActivity says for how long some work has taken. Use it where the total is unknown. Details may
// change meanwhile. Call done to clear the line.
func showActivity(w io.Writer, what string, details ...fmt.Stringer) (done func()) {
	s, stop, stopped := newStatus(w), make(chan struct{}), make(chan struct{})
	go func() {
		defer close(stopped)
		tick := time.NewTicker(s.every)
		defer tick.Stop()
		for {
			select {
			case <-tick.C:
				text := what
				for _, d := range details {
					text += ", " + d.String()
				}
				s.show("%s, %v", text, s.elapsed().Round(time.Second))
			case <-stop:
				s.clear()
				return
			}
		}
	}()
	return func() {
		close(stop)
		<-stopped
	}
}
