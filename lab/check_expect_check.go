package lab

import (
	"cmp"
	"errors"
	"fmt"
	"runtime"
	"runtime/debug"
	"slices"
	"strings"

	"quorumlab/lab/internal/expect"
)

// Check is an expectation of your own. The claim completes the words "expected …". The function gets the result of
// each run to which no other checker has objected, and must not change it. Runs may call it at the same time.
//
//	lab.Check("two elections", func(t *lab.CheckT, r *lab.Result) {
//		assert.Equal(t, 2, r.LeaderChanges())
//	})
func Check(claim string, check func(t *CheckT, r *Result)) Expectation {
	x := Expectation{
		text:    strings.Join(strings.Fields(claim), " "),
		scope:   thisRun,
		isCheck: true,
		check:   func(r *Result, _ *expect.Run) expect.Outcome { return new(CheckT).run(check, r) },
	}
	if x.text == "" || check == nil {
		x.invalid = errors.New(`a Check needs a claim, such as "no lost message", and a function`)
	}
	return x
}

// CheckT collects the failures of a [Check]. Its methods are like those of testing.T, so testify's assert and require
// accept it. The test's own T would not do, because shrinking makes many runs that fail.
type CheckT struct {
	failures []string
	stopped  bool
}

// Helper does nothing.
func (t *CheckT) Helper() {}

// Error records a failure.
func (t *CheckT) Error(arguments ...any) { t.Errorf("%s", fmt.Sprintln(arguments...)) }

// Errorf records a failure.
func (t *CheckT) Errorf(format string, arguments ...any) {
	t.failures = append(t.failures, fmt.Sprintf(format, arguments...))
}

// Fatal records a failure, and ends the check.
func (t *CheckT) Fatal(arguments ...any) {
	t.Error(arguments...)
	t.FailNow()
}

// Fatalf records a failure, and ends the check.
func (t *CheckT) Fatalf(format string, arguments ...any) {
	t.Errorf(format, arguments...)
	t.FailNow()
}

// FailNow ends the check as failed.
func (t *CheckT) FailNow() {
	t.stopped = true
	runtime.Goexit()
}

// run calls a check in a goroutine of its own, which FailNow can end.
func (t *CheckT) run(check func(*CheckT, *Result), r *Result) expect.Outcome {
	if r.Violation != "" || r.Err != nil {
		return expect.Outcome{Status: expect.Untested, Text: "The run has failed in another way."}
	}
	own := *r
	own.Operations = slices.Clone(r.Operations) // it is tempting to sort or filter them
	mistake := "It ended its goroutine, as require does with the test's own t. Use the t that the Check gets."
	done := make(chan struct{})
	go func() {
		defer close(done)
		defer func() {
			if p := recover(); p != nil {
				mistake = fmt.Sprintf("It panicked: %v\n%s", p, strings.Join(panicFrames(debug.Stack()), "\n"))
			}
		}()
		check(t, &own)
		mistake = ""
	}()
	<-done
	switch {
	case t.stopped || t.failures != nil:
		return expect.Outcome{Status: expect.Broken, At: r.Length, Text: t.describe()}
	case mistake != "":
		return expect.Outcome{Status: expect.Undecided, Text: mistake}
	}
	return expect.Outcome{}
}

// describe returns the failures. Those of testify begin with a line break, and list our own calls too.
func (t *CheckT) describe() string {
	_, thisFile, _, _ := runtime.Caller(0)
	lines := strings.Split(strings.Join(t.failures, "\n"), "\n")
	headline := cmp.Or(lines[0], "the check failed")
	details := slices.DeleteFunc(lines[1:], func(line string) bool {
		return line == "" || strings.Contains(line, thisFile) || strings.Contains(line, "runtime/asm_")
	})
	return strings.Join(append([]string{headline}, details...), "\n")
}
