package grading_test

import (
	"errors"
	"fmt"
	"testing"

	"github.com/stretchr/testify/assert"

	"quorumlab/internal/grading"
)

func Example() {
	report := grading.Grade([]grading.Part{
		{Name: "answers", Points: 10, Asks: "It answers.", Try: func() error { return nil }},
		{Name: "counts", Points: 20, Asks: "It counts.", Try: func() error { return errors.New("1, 2, 4:\n3 is missing") }},
		{Name: "stands", Points: 5, Asks: "It never panics.", Try: func() error { panic("what now?") }},
		{Name: "crowned", Points: 5, Asks: "It counts far.", Needs: []string{"counts"}},
	})
	fmt.Print(report)
	// Output:
	// 10 of 40 points
	//
	// PART     POINTS    TASK
	// answers  10 of 10  It answers.
	// counts   0 of 20   It counts.
	// stands   0 of 5    It never panics.
	// crowned  0 of 5    It counts far.
	//
	// counts: 1, 2, 4:
	//   3 is missing
	//
	// stands: panic: what now?
	//
	// crowned: not tried until part "counts" passes
}

// A part of an exercise earns half its points if only its simple cases pass, or if a prerequisite earned
// only half its points.
func TestHalfPointsAndWarnings(t *testing.T) {
	works := func() error { return nil }
	fails := func() error { return errors.New("wrong") }
	r := grading.Grade([]grading.Part{
		{Name: "a", Points: 10, Try: works, Warn: func() string { return "odd" }},
		{Name: "b", Points: 10, Try: fails, Simple: works, Needs: []string{"a"}},
		{Name: "c", Points: 10, Try: works, Simple: works, Needs: []string{"b"}},
		{Name: "d", Points: 10, Try: works, Simple: fails, Needs: []string{"c"}},
		{Name: "e", Points: 10, Try: works, Simple: works, Needs: []string{"d"}},
	})
	var points []int
	for _, m := range r {
		points = append(points, m.Points())
	}
	assert.Equal(t, []int{10, 5, 5, 0, 0}, points)
	assert.Contains(t, r.String(), "a: warning: odd")
	assert.Contains(t, r.String(), "d: a simple case also fails (fix the earlier stage first): wrong")
}
