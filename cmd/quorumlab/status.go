package main

import (
	"fmt"
	"io"
	"time"
)

// showEvery is the interval between progress updates on a terminal. logEvery is the interval for
// other outputs, and is a variable so that tests can override it.
const showEvery = 200 * time.Millisecond

var logEvery = 30 * time.Second

// status displays a command's progress. On a terminal, it updates a single line in place.
// Otherwise, it prints a new line periodically.
type status struct {
	w       io.Writer
	columns int // terminal width, or 0 if w is not a terminal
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

// due reports whether it is time for the next progress update.
func (s *status) due() bool { return time.Since(s.shown) >= s.every }

// show displays a progress message, truncated to the width of the terminal.
func (s *status) show(format string, arguments ...any) {
	s.shown = time.Now()
	text := fmt.Sprintf(format, arguments...)
	if s.columns == 0 {
		fmt.Fprintln(s.w, text)
		return
	}
	if runes := []rune(text); len(runes) >= s.columns { // some terminals wrap as soon as the last column is filled
		text = string(runes[:s.columns-1])
	}
	fmt.Fprint(s.w, clearLine, text)
	s.visible = true
}

// clear erases the progress line from the terminal.
func (s *status) clear() {
	if s.visible {
		fmt.Fprint(s.w, clearLine)
		s.visible = false
	}
}

// elapsed returns the time since the work started.
func (s *status) elapsed() time.Duration { return time.Since(s.started) }

// showProgress returns a callback that displays the amount of work completed and an estimate of the
// remaining time.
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

// describeSpeed formats the speed and the estimated remaining time, such as ", 35 per second, 12s
// left". It returns "" if no work has been completed yet.
func describeSpeed(done, left int, took time.Duration) string {
	if done <= 0 || took <= 0 {
		return ""
	}
	each := took / time.Duration(done)
	rate := fmt.Sprintf("%.0f per second", float64(time.Second)/float64(max(each, 1)))
	if each > time.Second/2 {
		rate = fmt.Sprintf("%.1f s each", each.Seconds())
	}
	return fmt.Sprintf(", %s, %v left", rate, (each * time.Duration(left)).Round(time.Second))
}

// showActivity displays the elapsed time for a task whose total amount of work is unknown. The
// details are formatted again on every update. Call done to stop the updates and clear the line.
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
