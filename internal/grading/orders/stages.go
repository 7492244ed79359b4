package orders

import (
	"fmt"
	"io/fs"
	"slices"
	"testing"

	"quorumlab/docs/exercises/orders/shop"
	"quorumlab/internal/grading"
)

// stage specifies one scored stage of the exercise and the runs that it performs.
type stage struct {
	name        string
	points      int
	description string

	consumers  int
	specials   []orderKind // kinds of orders to test in addition to ordinary orders
	faultSpecs []faultSpec
}

// Each stage's faults include all the faults of the preceding stages.
var (
	lostPublishes = []faultSpec{{lostRequest, []operation{publish}}}

	lostConfirmations = slices.Concat(lostPublishes, []faultSpec{
		{lostAnswer, []operation{publish, receive, charge, charged, ack, reject, extend}},
		{lostRequest, []operation{charge, charged, ack, reject, extend}},
	})

	crashes = slices.Concat(lostConfirmations, []faultSpec{
		{crash, []operation{next, publish, remove, receive, charge, charged, ack, reject, extend}},
	})

	delays = slices.Concat(crashes, []faultSpec{
		{pause, []operation{charge, charged, ack, reject, extend}},
		{lateRequest, []operation{charge}},
	})
)

var stages = []stage{
	{
		name: "delivery", points: 10, consumers: 1,
		description: "Pass every order through the queue and charge it exactly once, without faults.",
	},
	{
		name: "lost-publishes", points: 15, consumers: 1, faultSpecs: lostPublishes,
		description: "Remain correct when Publish requests are lost.",
	},
	{
		name: "lost-confirmations", points: 20, consumers: 1, faultSpecs: lostConfirmations,
		description: "Remain correct when any request or response is lost.",
	},
	{
		name: "crashes", points: 20, consumers: 2, faultSpecs: crashes,
		description: "Remain correct with two consumers, when the producer or a consumer crashes.",
	},
	{
		name: "slow-consumer", points: 20, consumers: 2, faultSpecs: delays, specials: []orderKind{slow},
		description: "Remain correct when a consumer or the bank takes longer than the lease.",
	},
	{
		name: "poison", points: 15, consumers: 2, faultSpecs: delays, specials: []orderKind{poisoned, slow, slow | poisoned},
		description: "Dead-letter the orders that the bank declines, and no others.",
	},
}

// student holds the code that is being graded.
type student struct {
	t       *testing.T
	source  fs.FS
	produce func(shop.Outbox, shop.Queue)
	consume func(shop.Queue, shop.Bank)

	// lastID is the most recently allocated order ID. IDs are never reused, so that state left in a
	// package-level variable cannot affect the next run.
	lastID int
}

// Parts returns one gradable part for each stage. Each part requires the previous part to pass. The
// produce and consume arguments are the student's functions, and source contains their Go files.
func Parts(t *testing.T, source fs.FS, produce func(shop.Outbox, shop.Queue), consume func(shop.Queue, shop.Bank)) []grading.Part {
	code := &student{t: t, source: source, produce: produce, consume: consume, lastID: 100}
	var parts []grading.Part
	for i, s := range stages {
		var before stage
		part := grading.Part{Name: s.name, Points: s.points, Asks: s.description}
		if i > 0 {
			before = stages[i-1]
			part.Needs = []string{before.name}
		}
		tried := false
		part.Try = func() error {
			tried = true
			return s.try(code)
		}
		part.Simple = func() error { return s.trySimple(code, before, tried) }
		parts = append(parts, part)
	}
	return parts
}

func (s stage) try(code *student) error {
	err := s.checkSource(code)
	if err != nil {
		return err
	}
	failed := s.search(code)
	if failed == nil {
		return nil
	}
	return s.report(shrink(code, failed))
}

// trySimple runs only the stage's simple cases. If try has run, its failure is the one that the report
// shows, so trySimple does not replace the stage's page.
func (s stage) trySimple(code *student, before stage, tried bool) error {
	err := s.checkSource(code)
	if err != nil {
		return err
	}
	failed := s.searchSimple(code, before)
	if failed == nil {
		return nil
	}
	if tried {
		return fmt.Errorf("%s: %s", failed.failure.rule, failed.failure.summary)
	}
	return s.report(failed)
}

// checkSource rejects mutable package-level variables in the stages that have crashes and multiple
// consumers.
func (s stage) checkSource(code *student) error {
	if s.consumers == 1 {
		return nil
	}
	return checkVariables(code.source)
}
