package grading_test

import (
	"fmt"
	"math/rand/v2"
	"sync"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	orders "quorumlab/docs/exercises/grading/orders/solution"
	"quorumlab/docs/exercises/orders/shop"
	"quorumlab/internal/grading"
	ordersgrader "quorumlab/internal/grading/orders"
	"quorumlab/internal/testing/testflags"
)

// forEachOrder returns a producer that calls a function for each order.
func forEachOrder(send func(shop.Outbox, shop.Queue, shop.Order)) producer {
	return func(outbox shop.Outbox, queue shop.Queue) {
		for {
			send(outbox, queue, outbox.Next())
		}
	}
}

// forEachDelivery returns a consumer that calls a function for each delivery.
func forEachDelivery(handle func(shop.Queue, shop.Bank, shop.Delivery)) consumer {
	return func(queue shop.Queue, bank shop.Bank) {
		for {
			handle(queue, bank, queue.Receive())
		}
	}
}

// settleAfter returns a consumer that acknowledges or rejects each delivery according to the result of charge.
func settleAfter(charge func(shop.Queue, shop.Bank, shop.Delivery) error) consumer {
	return forEachDelivery(func(queue shop.Queue, bank shop.Bank, d shop.Delivery) {
		_ = queue.Extend(d, time.Minute)
		switch charge(queue, bank, d) {
		case nil:
			_ = queue.Ack(d)
		case shop.ErrDeclined:
			_ = queue.Reject(d)
		}
	})
}

// chargeWith returns a consumer that charges each order with the idempotency key that key returns.
func chargeWith(key func(shop.Delivery) string) consumer {
	return forEachDelivery(func(queue shop.Queue, bank shop.Bank, d shop.Delivery) {
		if bank.Charge(d.Order, key(d)) == nil {
			_ = queue.Ack(d)
		}
	})
}

// afterCharge returns a consumer that charges each order correctly and passes the result to settle.
func afterCharge(settle func(shop.Queue, shop.Delivery, error)) consumer {
	return forEachDelivery(func(queue shop.Queue, bank shop.Bank, d shop.Delivery) {
		_ = queue.Extend(d, time.Minute)
		settle(queue, d, bank.Charge(d.Order, keyOf(d)))
	})
}

func untilNil(call func() error) {
	for call() != nil {
	}
}

// These patterns match the report for each kind of mistake.
const (
	twice        = `Charged at Most Once: order \d+ is charged twice`
	notPublished = `order \d+ is lost: it was removed from the outbox, but the queue never stored it`
	notCharged   = `order \d+ is lost: it was acknowledged, but never charged`
	sameKey      = `order \d+ is never charged, because it used the same idempotency key as order`
	notDeclined  = `order \d+ was dead-lettered, although the bank did not decline it`
	redelivered  = `(?s)order \d+ is redelivered forever.*`
)

// wrongProducers are graded together with the reference solution's consumer.
var wrongProducers = []struct {
	stage, name, report string
	produce             producer
}{
	{"delivery", "never removes", `remains in the outbox forever`, forEachOrder(func(_ shop.Outbox, q shop.Queue, o shop.Order) {
		untilNil(func() error { return q.Publish(o) })
	})},
	{"delivery", "changes the order", `which is not an order from the outbox`, forEachOrder(func(b shop.Outbox, q shop.Queue, o shop.Order) {
		_ = q.Publish(shop.Order{ID: o.ID})
		b.Remove(o)
	})},
	{"delivery", "waits for a full batch", `remains in the outbox and never reaches the queue`, func(b shop.Outbox, q shop.Queue) {
		for {
			for _, o := range []shop.Order{b.Next(), b.Next()} {
				_ = q.Publish(o)
				b.Remove(o)
			}
		}
	}},
	{"delivery", "blocks", `C1 is deadlocked`, func(shop.Outbox, shop.Queue) { select {} }},
	{"lost-publishes", "ignores the error", notPublished, forEachOrder(func(b shop.Outbox, q shop.Queue, o shop.Order) {
		_ = q.Publish(o)
		b.Remove(o)
	})},
	{"lost-publishes", "goes on with the next order", `remains in the outbox and never reaches the queue`, forEachOrder(func(b shop.Outbox, q shop.Queue, o shop.Order) {
		if q.Publish(o) == nil {
			b.Remove(o)
		}
	})},
	{"lost-publishes", "tries a thousand times", notPublished, forEachOrder(func(b shop.Outbox, q shop.Queue, o shop.Order) {
		for i := 0; i < 1000 && q.Publish(o) != nil; i++ {
		}
		b.Remove(o)
	})},
	{"lost-publishes", "tries for twelve hours", notPublished, forEachOrder(func(b shop.Outbox, q shop.Queue, o shop.Order) {
		for began := time.Now(); q.Publish(o) != nil && time.Since(began) < 12*time.Hour; {
		}
		b.Remove(o)
	})},
	{"crashes", "removes first", notPublished, forEachOrder(func(b shop.Outbox, q shop.Queue, o shop.Order) {
		b.Remove(o)
		untilNil(func() error { return q.Publish(o) })
	})},
	{"crashes", "removes after the first try", notPublished, forEachOrder(func(b shop.Outbox, q shop.Queue, o shop.Order) {
		err := q.Publish(o)
		b.Remove(o)
		for err != nil {
			err = q.Publish(o)
		}
	})},
}

// wrongConsumers are graded together with the reference solution's producer.
var wrongConsumers = []struct {
	stage, name, report string
	consume             consumer
}{
	{"delivery", "extends the lease by nanoseconds", redelivered + `Each Ack arrives after the lease has expired`, forEachDelivery(func(q shop.Queue, b shop.Bank, d shop.Delivery) {
		_ = q.Extend(d, 15)
		_ = b.Charge(d.Order, keyOf(d))
		_ = q.Ack(d)
	})},
	{"delivery", "acknowledges only the first delivery, too late", redelivered + `until a consumer acknowledges it`, forEachDelivery(func(q shop.Queue, b shop.Bank, d shop.Delivery) {
		if done, _ := b.Charged(d.Order); !done {
			_ = b.Charge(d.Order, keyOf(d))
			time.Sleep(time.Minute)
			_ = q.Ack(d)
		}
	})},
	{"delivery", "acknowledges another message", redelivered + `passes the delivery unchanged`, afterCharge(func(q shop.Queue, d shop.Delivery, _ error) {
		_ = q.Ack(shop.Delivery{Order: d.Order, Message: d.Message})
	})},
	{"delivery", "never acknowledges", redelivered + `until a consumer acknowledges it`, afterCharge(func(shop.Queue, shop.Delivery, error) {})},
	{"delivery", "never charges", notCharged, settleAfter(func(shop.Queue, shop.Bank, shop.Delivery) error { return nil })},
	{"delivery", "one key for all", sameKey, chargeWith(func(shop.Delivery) string { return "key" })},
	{"delivery", "key of customer and amount", sameKey, chargeWith(func(d shop.Delivery) string { return fmt.Sprint(d.Order.Customer, d.Order.Cents) })},
	{"delivery", "key of the last digit", sameKey, chargeWith(func(d shop.Delivery) string { return fmt.Sprint(d.Order.ID % 10) })},
	{"delivery", "key of ID and amount", sameKey, chargeWith(func(d shop.Delivery) string { return fmt.Sprintf("%d%d", d.Order.ID, d.Order.Cents) })},
	{"delivery", "key of amount and ID", sameKey, chargeWith(func(d shop.Delivery) string { return fmt.Sprintf("%d%d", d.Order.Cents, d.Order.ID) })},
	{"delivery", "key of ID and customer", sameKey, chargeWith(func(d shop.Delivery) string { return fmt.Sprintf("%d%s", d.Order.ID, d.Order.Customer) })},
	{"delivery", "key of customer and ID", sameKey, chargeWith(func(d shop.Delivery) string { return fmt.Sprintf("%s%d", d.Order.Customer, d.Order.ID) })},
	{"delivery", "key of a sum", sameKey, chargeWith(func(d shop.Delivery) string { return fmt.Sprint(d.Order.ID + d.Order.Cents) })},
	{"delivery", "key of six digits", sameKey, chargeWith(func(d shop.Delivery) string { return fmt.Sprint(d.Order.ID % 1_000_000) })},
	{"delivery", "key of a rune", sameKey, chargeWith(func(d shop.Delivery) string { return string(rune(d.Order.ID)) })},
	{"delivery", "panics", `every time C2 starts, it panics: assignment to entry in nil map`, func(shop.Queue, shop.Bank) { panic("assignment to entry in nil map") }},
	{"delivery", "starts a goroutine", `C2 calls Charge from a separate goroutine`, forEachDelivery(func(_ shop.Queue, b shop.Bank, d shop.Delivery) {
		var workers sync.WaitGroup
		workers.Go(func() { _ = b.Charge(d.Order, keyOf(d)) })
		workers.Wait()
	})},

	{"lost-confirmations", "no key", twice, chargeWith(func(shop.Delivery) string { return "" })},
	{"lost-confirmations", "key of the message", twice, chargeWith(func(d shop.Delivery) string { return fmt.Sprint(d.Message) })},
	{"lost-confirmations", "key with the attempt", twice, chargeWith(func(d shop.Delivery) string { return fmt.Sprint(d.Order.ID, d.Attempt) })},
	{"lost-confirmations", "key with the time", twice, chargeWith(func(d shop.Delivery) string { return fmt.Sprint(d.Order.ID, time.Now().Unix()) })},
	{"lost-confirmations", "key with the year", twice, chargeWith(func(d shop.Delivery) string { return fmt.Sprint(d.Order.ID, time.Now().Year()) })},
	{"lost-confirmations", "random key", twice, chargeWith(func(shop.Delivery) string { return fmt.Sprint(rand.Int64()) })},
	{"lost-confirmations", "remembers in a package-level variable", twice, settleAfter(func(_ shop.Queue, b shop.Bank, d shop.Delivery) (err error) {
		if !chargedOrders[d.Order.ID] {
			err = b.Charge(d.Order, "")
			chargedOrders[d.Order.ID] = err == nil
		}
		return err
	})},
	{"lost-confirmations", "takes a failed question for a no", twice, settleAfter(func(_ shop.Queue, b shop.Bank, d shop.Delivery) error {
		if paid, _ := b.Charged(d.Order); paid {
			return nil
		}
		return b.Charge(d.Order, "")
	})},
	{"lost-confirmations", "skips redeliveries", notCharged, settleAfter(func(_ shop.Queue, b shop.Bank, d shop.Delivery) error {
		if d.Attempt > 1 {
			return nil
		}
		return backOff(func() error { return b.Charge(d.Order, keyOf(d)) })
	})},
	{"lost-confirmations", "skips lower IDs", notCharged, func(q shop.Queue, b shop.Bank) {
		highest := 0
		settleAfter(func(_ shop.Queue, _ shop.Bank, d shop.Delivery) error {
			if d.Order.ID <= highest {
				return nil
			}
			highest = d.Order.ID
			return backOff(func() error { return b.Charge(d.Order, keyOf(d)) })
		})(q, b)
	}},
	{"lost-confirmations", "acknowledges after a timeout", notCharged, afterCharge(func(q shop.Queue, d shop.Delivery, _ error) { _ = q.Ack(d) })},
	{"lost-confirmations", "rejects after a timeout", notDeclined, afterCharge(func(q shop.Queue, d shop.Delivery, err error) {
		if err != nil {
			_ = q.Reject(d)
		}
		_ = q.Ack(d)
	})},
	{"lost-confirmations", "rejects after a hundred attempts", notDeclined, settleAfter(func(_ shop.Queue, b shop.Bank, d shop.Delivery) error {
		if d.Attempt > 100 {
			return shop.ErrDeclined
		}
		return b.Charge(d.Order, keyOf(d))
	})},
	{"lost-confirmations", "rejects copies", notDeclined, settleAfter(func(_ shop.Queue, b shop.Bank, d shop.Delivery) error {
		if paid, _ := b.Charged(d.Order); paid {
			return shop.ErrDeclined
		}
		return b.Charge(d.Order, keyOf(d))
	})},
	{"lost-confirmations", "leaves copies in the queue", redelivered + `already been charged`, forEachDelivery(func(q shop.Queue, b shop.Bank, d shop.Delivery) {
		if paid, _ := b.Charged(d.Order); !paid && b.Charge(d.Order, keyOf(d)) == nil {
			_ = q.Ack(d)
		}
	})},
	{"lost-confirmations", "repeats Ack after any error", `C2 keeps calling Ack for order \d+`, afterCharge(func(q shop.Queue, d shop.Delivery, err error) {
		if err == nil {
			untilNil(func() error { return q.Ack(d) })
		}
	})},

	{"crashes", "acknowledges first", notCharged, forEachDelivery(func(q shop.Queue, b shop.Bank, d shop.Delivery) {
		_ = q.Ack(d)
		untilNil(func() error { return b.Charge(d.Order, keyOf(d)) })
	})},
	{"crashes", "acknowledges before it publishes again", notCharged, afterCharge(func(q shop.Queue, d shop.Delivery, err error) {
		_ = q.Ack(d)
		if err != nil {
			untilNil(func() error { return q.Publish(d.Order) })
		}
	})},
	{"crashes", "key of this process", twice, func(q shop.Queue, b shop.Bank) {
		process := rand.Int64()
		chargeWith(func(d shop.Delivery) string { return fmt.Sprint(process, d.Order.ID) })(q, b)
	}},

	{"slow-consumer", "asks first, without a key", twice, settleAfter(func(_ shop.Queue, b shop.Bank, d shop.Delivery) error {
		if paid, err := b.Charged(d.Order); paid || err != nil {
			return err
		}
		return b.Charge(d.Order, "")
	})},
	{"slow-consumer", "takes the longest lease for a lock", twice, forEachDelivery(func(q shop.Queue, b shop.Bank, d shop.Delivery) {
		paid, err := b.Charged(d.Order)
		if err != nil || q.Extend(d, 11*time.Hour) != nil {
			return
		}
		if paid || b.Charge(d.Order, fmt.Sprint(d.Message)) == nil {
			_ = q.Ack(d)
		}
	})},
	{"slow-consumer", "never extends", redelivered + `extend its lease`, chargeWith(keyOf)},
	{"slow-consumer", "extends too little", redelivered + `extend its lease`, settleAfter(func(q shop.Queue, b shop.Bank, d shop.Delivery) error {
		_ = q.Extend(d, 8*time.Second)
		return b.Charge(d.Order, keyOf(d))
	})},

	{"slow-consumer", "extends the lease after the charge", redelivered + `every Extend arrives too late`, forEachDelivery(func(q shop.Queue, b shop.Bank, d shop.Delivery) {
		if b.Charge(d.Order, keyOf(d)) == nil && q.Extend(d, time.Minute) == nil {
			_ = q.Ack(d)
		}
	})},
	{"poison", "waits for the bank to change its mind", redelivered + `Use Reject to remove it`, afterCharge(func(q shop.Queue, d shop.Delivery, err error) {
		if err == nil {
			_ = q.Ack(d)
		}
	})},
	{"poison", "repeats Charge after any error", `keeps calling Charge for order \d+`, settleAfter(func(_ shop.Queue, b shop.Bank, d shop.Delivery) error {
		untilNil(func() error { return b.Charge(d.Order, keyOf(d)) })
		return nil
	})},
	{"poison", "asks first instead of extending", redelivered + `every Reject arrives too late`, forEachDelivery(func(q shop.Queue, b shop.Bank, d shop.Delivery) {
		if paid, _ := b.Charged(d.Order); paid {
			_ = q.Ack(d)
		} else if b.Charge(d.Order, keyOf(d)) == shop.ErrDeclined {
			_ = q.Reject(d)
		}
	})},
	{"poison", "drops what is declined", `the bank declines it, but it was acknowledged`, afterCharge(func(q shop.Queue, d shop.Delivery, err error) {
		if err != shop.ErrTimeout {
			_ = q.Ack(d)
		}
	})},
	{"poison", "acknowledges after Reject", `the bank declines it, but it was acknowledged`, afterCharge(func(q shop.Queue, d shop.Delivery, err error) {
		if err == shop.ErrDeclined {
			_ = q.Reject(d)
		}
		if err != shop.ErrTimeout {
			_ = q.Ack(d)
		}
	})},
	{"poison", "rejects all orders of a declined customer", notDeclined, func(q shop.Queue, b shop.Bank) {
		declined := make(map[string]bool)
		settleAfter(func(_ shop.Queue, _ shop.Bank, d shop.Delivery) error {
			if declined[d.Order.Customer] {
				return shop.ErrDeclined
			}
			err := b.Charge(d.Order, keyOf(d))
			declined[d.Order.Customer] = err == shop.ErrDeclined
			return err
		})(q, b)
	}},
}

var chargedOrders = make(map[int]bool)

// TestOrdersMistakes checks that each mistake fails its stage with the correct explanation. The first
// mistake of each stage must also pass the previous stage.
func TestOrdersMistakes(t *testing.T) {
	grading.NotNow(t)
	testflags.OnlySlow(t)
	t.Chdir(t.TempDir())
	passedBefore := map[string]bool{"delivery": true}
	check := func(t *testing.T, stage, report string, parts []grading.Part) {
		i := 0
		for parts[i].Name != stage {
			i++
		}
		if !passedBefore[stage] {
			passedBefore[stage] = true
			t.Run("previous stage", func(t *testing.T) {
				testflags.OnlyExhaustive(t)
				require.NoError(t, parts[i-1].Try())
			})
		}
		var shown *grading.Counterexample
		require.ErrorAs(t, parts[i].Try(), &shown)
		t.Log(shown)
		assert.Regexp(t, report, shown.Text)
		assert.FileExists(t, shown.Page)
	}
	for _, m := range wrongProducers {
		t.Run(m.name, func(t *testing.T) {
			check(t, m.stage, m.report, ordersgrader.Parts(t, noSource, m.produce, orders.Consume))
		})
	}
	for _, m := range wrongConsumers {
		t.Run(m.name, func(t *testing.T) {
			check(t, m.stage, m.report, ordersgrader.Parts(t, noSource, orders.Produce, m.consume))
		})
	}
}
