package grading_test

import (
	"bytes"
	"compress/gzip"
	"encoding/base64"
	"errors"
	"fmt"
	"io"
	"math/rand/v2"
	"os"
	"regexp"
	"strings"
	"testing"
	"testing/fstest"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	orders "quorumlab/docs/exercises/grading/orders/solution"
	skeleton "quorumlab/docs/exercises/orders"
	"quorumlab/docs/exercises/orders/shop"
	"quorumlab/internal/grading"
	ordersgrader "quorumlab/internal/grading/orders"
	"quorumlab/internal/testing/testflags"
)

type (
	producer func(shop.Outbox, shop.Queue)
	consumer func(shop.Queue, shop.Bank)
)

// noSource is an empty source tree, so the grader finds no package-level variables in it.
var noSource fstest.MapFS

// correctOrders lists correct solutions to the orders exercise, written in different styles.
var correctOrders = []struct {
	name    string
	produce producer
	consume consumer
}{
	{"the solution", orders.Produce, orders.Consume},
	{"crashes at each error", produceOrCrash, consumeOrCrash},
	{"backs off, and checks for an earlier charge", produceWithBackoff, consumeCarefully},
	{"publishes again instead of waiting for the lease", produceTwice, consumeAndRepublish},
}

func produceOrCrash(outbox shop.Outbox, queue shop.Queue) {
	order := outbox.Next()
	if err := queue.Publish(order); err != nil {
		panic(err)
	}
	outbox.Remove(order)
}

func consumeOrCrash(queue shop.Queue, bank shop.Bank) {
	for {
		d := queue.Receive()
		if queue.Extend(d, time.Hour) != nil {
			return
		}
		settle := queue.Ack
		err := bank.Charge(d.Order, fmt.Sprint(d.Order))
		if err == shop.ErrDeclined {
			settle = queue.Reject
		} else if err != nil {
			return
		}
		if settle(d) != nil {
			return
		}
	}
}

// backOff retries a call until it receives a response, with random delays that grow without limit.
func backOff(call func() error) error {
	for pause := 50 * time.Millisecond; ; pause *= 2 {
		err := call()
		if !errors.Is(err, shop.ErrTimeout) {
			return err
		}
		time.Sleep(pause + rand.N(pause))
	}
}

func produceWithBackoff(outbox shop.Outbox, queue shop.Queue) {
	for {
		order := outbox.Next()
		_ = backOff(func() error { return queue.Publish(order) })
		outbox.Remove(order)
	}
}

// consumeCarefully extends the lease only on a redelivery, and skips Charge if the order is already charged.
func consumeCarefully(queue shop.Queue, bank shop.Bank) {
	done := make(map[int]bool)
	for {
		d := queue.Receive()
		if d.Attempt > 1 {
			_ = queue.Extend(d, time.Minute)
		}
		if !done[d.Order.ID] {
			done[d.Order.ID], _ = bank.Charged(d.Order)
		}
		if !done[d.Order.ID] && backOff(func() error { return bank.Charge(d.Order, keyOf(d)) }) != nil {
			_ = backOff(func() error { return queue.Reject(d) })
			continue
		}
		done[d.Order.ID] = true
		_ = backOff(func() error { return queue.Ack(d) })
	}
}

func produceTwice(outbox shop.Outbox, queue shop.Queue) {
	for {
		order := outbox.Next()
		_ = queue.Publish(order)
		for queue.Publish(order) != nil {
		}
		outbox.Remove(order)
	}
}

// consumeAndRepublish uses defer and recover, which a simulated crash must bypass.
func consumeAndRepublish(queue shop.Queue, bank shop.Bank) {
	handle := func(d shop.Delivery) {
		settle := func(d shop.Delivery) error { return queue.Extend(d, 0) }
		defer func() {
			_ = recover()
			_ = settle(d)
		}()
		_ = queue.Extend(d, 11*time.Second)
		switch err := bank.Charge(d.Order, keyOf(d)); {
		case errors.Is(err, shop.ErrDeclined):
			settle = queue.Reject
		case err == nil, queue.Publish(d.Order) == nil:
			settle = queue.Ack
		}
	}
	for {
		handle(queue.Receive())
	}
}

func keyOf(d shop.Delivery) string { return fmt.Sprint("order-", d.Order.ID) }

func TestOrdersCorrectSolutionsPass(t *testing.T) {
	grading.NotNow(t)
	t.Chdir(t.TempDir())
	for i, s := range correctOrders {
		t.Run(s.name, func(t *testing.T) {
			if i > 0 {
				testflags.OnlyExhaustive(t)
			}
			parts := ordersgrader.Parts(t, noSource, s.produce, s.consume)
			// The last stage includes the faults and order types of all the other stages.
			assert.NoError(t, parts[testflags.Amount(1, len(parts)-1)].Try())
		})
	}
}

// A stage that follows a half-passed stage runs only its simple cases, and their failure needs an example too.
func TestOrdersSimpleCaseIsShown(t *testing.T) {
	grading.NotNow(t)
	testflags.OnlySlow(t)
	t.Chdir(t.TempDir())
	parts := ordersgrader.Parts(t, noSource, orders.Produce, chargeWith(func(shop.Delivery) string { return "" }))
	var shown *grading.Counterexample
	require.ErrorAs(t, parts[2].Simple(), &shown)
	assert.Contains(t, shown.Text, "C1 publishes order")
	assert.FileExists(t, shown.Page)
}

func TestOrdersSkeletonEarnsNoPoints(t *testing.T) {
	grading.NotNow(t)
	testflags.OnlySlow(t)
	t.Chdir(t.TempDir())
	report := grading.Grade(ordersgrader.Parts(t, noSource, skeleton.Produce, skeleton.Consume))
	earned, most := report.Points()
	assert.Zero(t, earned)
	assert.Equal(t, 100, most)
	assert.Contains(t, report[0].Wrong, "every time C1 starts, it returns from its main function")
}

func TestOrdersGraderRejectsMutablePackageLevelVariables(t *testing.T) {
	grading.NotNow(t)
	for declarations, refused := range map[string]bool{
		`var keys = map[int]string{}; func f() { keys[1] = "" }`:             true,
		"var keys = map[int]int{1: 1}; func f() { delete(keys, 1) }":         true,
		"var keys = []int{0}; func f() { mine := keys; mine[0]++ }":          true,
		"var keys = [1]int{}; func f() { clear(keys[:]) }":                   true,
		"var keys = [][]int{{0}}; func f() { row := keys[0]; row[0]++ }":     true,
		"var keys = struct{ n int }{}; func f() { keys.n++ }":                true,
		"var keys = struct{ m sync.Map }{}; func f() { keys.m.Store(1, 1) }": true,
		"var keys = time.Now()": true,
		"var pauses = []time.Duration{1, 2}; func f() { for range pauses { time.Sleep(pauses[len(pauses)-1]) } }": false,
		"var config = struct{ lease int }{lease: 9}; func f() int { return config.lease }":                        false,
		"var logger = log.New(os.Stderr, ``, 0); func f() { logger.Print() }":                                     false,
		"var keys sync.Map":                                                         true,
		"var keys = newKeys()":                                                      true,
		"var keys = &struct{}{}":                                                    true,
		"var keys = func() func() {}()":                                             true,
		"var keys = 0; func f() { keys++ }":                                         true,
		"var keys = 0; func f(o shop.Order) { (keys) = o.ID }":                      true,
		"var keys = 0; func f() { atomic.AddInt(&keys, 1) }":                        true,
		"var keys n = 0; type n int; func (x *n) add() { *x++ }":                    true,
		"var pause = 100 * time.Millisecond; func f() { pause := 1; pause *= 2 }":   false,
		`var errLate, _ = errors.New("late"), 1`:                                    false,
		"var _ = os.Exit; const tries = 3; func f() { var keys []int; keys = nil }": false,
	} {
		source := fstest.MapFS{
			"orders.go":      {Data: []byte("package orders\nimport (`time`; `errors`)\n" + declarations)},
			"orders_test.go": {Data: []byte("package orders; var calls []int")},
		}
		crashes := ordersgrader.Parts(t, source, orders.Produce, orders.Consume)[3]
		if !refused {
			assert.NoError(t, crashes.Simple(), declarations)
			continue
		}
		assert.ErrorContains(t, crashes.Try(), "variable keys (orders.go:3)", declarations)
		assert.Error(t, crashes.Simple(), declarations)
	}
}

// A producer that gives up after three attempts earns only partial credit.
func TestOrdersGraderAwardsPartialCredit(t *testing.T) {
	grading.NotNow(t)
	testflags.OnlySlow(t)
	t.Chdir(t.TempDir())
	impatient := forEachOrder(func(b shop.Outbox, q shop.Queue, o shop.Order) {
		for i := 0; i < 3 && q.Publish(o) != nil; i++ {
		}
		b.Remove(o)
	})
	var points []int
	for _, mark := range grading.Grade(ordersgrader.Parts(t, noSource, impatient, chargeWith(keyOf))) {
		points = append(points, mark.Points())
	}
	assert.Equal(t, []int{10, 7, 10, 10, 0, 0}, points)
}

// TestOrdersReport checks that the README shows a real report, and that the HTML page lists the same steps.
func TestOrdersReport(t *testing.T) {
	grading.NotNow(t)
	testflags.OnlySlow(t)
	readme, err := os.ReadFile(exercisesDir + "/orders/README.md")
	require.NoError(t, err)
	t.Chdir(t.TempDir())
	report := grading.Grade(ordersgrader.Parts(t, noSource, orders.Produce, chargeWith(func(shop.Delivery) string { return "" })))
	require.Equal(t, "lost-confirmations", report[2].Part.Name)
	page := recordingIn(t, report[2].Page)
	for line := range strings.Lines(report[2].Wrong) {
		assert.Contains(t, string(readme), strings.TrimSpace(line))
		if _, step, ok := strings.Cut(line, " s  "); ok {
			assert.True(t, strings.Contains(page, strings.TrimSpace(step)), "the page is missing: %s", step)
		}
	}
}

// recordingIn returns the recording that a page embeds for its player.
func recordingIn(t *testing.T, path string) string {
	page, err := os.ReadFile(path)
	require.NoError(t, err)
	var all strings.Builder
	for _, script := range regexp.MustCompile(`class="recording"[^>]*>([^<]*)<`).FindAllSubmatch(page, -1) {
		data, err := gzip.NewReader(base64.NewDecoder(base64.StdEncoding, bytes.NewReader(script[1])))
		require.NoError(t, err)
		_, err = io.Copy(&all, data)
		require.NoError(t, err)
	}
	return all.String()
}
