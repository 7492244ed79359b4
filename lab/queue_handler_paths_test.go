package lab

import (
	"errors"
	"fmt"
	"slices"
	"strconv"
	"time"
)

// In the designs of this file, a failure must recur on another path than the one on which it started: in a
// retry that skips finished steps, in a dead-letter handler, or in another message.

// pathDesign is a design that is correct with one of two steps, and wrong with the other.
type pathDesign struct {
	name         string
	with         func(step func(*Job)) handlerDesign
	right, wrong func(*Job)
}

var (
	saveAndDrop = inOrder(saveMessage, dropMessage)
	dropAndSave = inOrder(dropMessage, saveMessage)
)

var pathDesigns = []pathDesign{
	{"dead letter of a forwarding stage", forwardsOnce, saveAndDrop, savesUnless("seen/")},
	{"dead letter of a workflow", runsWorkflow, savesUnless("charge/"), savesUnless("reserve/")},
	{"dead letter of a loop", chargesEachItem, savesUnless("item2/"), savesUnless("item0/")},
	{"dead letter of two consumers", marksThenCharges, saveAndDrop, savesUnless("applied/")},
	{"dead letter with a status", tracksStatus, savesWithStatus("", "received", "charging"), savesWithStatus("", "charging")},
	{"dead letter without a status", tracksStatus, saveAndDrop, savesWithStatus("received", "charging")},
	{"dead letter's failed charge", hasDeadLetterHandler, chargesElse(saveMessage), chargesElse(noStep)},
	{"dead letter's deferred acknowledgement", hasDeadLetterHandler, chargeOnce, defersAcknowledgement},
	{"dead letter's failed publish", hasDeadLetterHandler, parkMessage, inOrder(func(j *Job) { succeeds(j, publishMessage) }, dropMessage)},
	{"dead letter's crash while giving up", chargesDeadLetters, saveAndDrop, dropAndSave},
	{"dead letter's last item", finishesLastItem, saveMessage, noStep},
	{"retry from another line", waitsBeforeRetry, saveAndDrop, dropMessage},
	{"retry of a started order", resumesOrder, saveAndDrop, dropMessage},
	{"second charge", chargesBalance, saveAndDrop, dropMessage},
	{"fallback", usesFallback, inOrder(shipOrder, dropMessage), inOrder(dropMessage, shipOrder)},
	{"loop after a first try", retriesInFirstStage, saveAndDrop, dropAndSave},
	{"retry queue's loop after a first try", retriesInRetryQueue, saveAndDrop, dropAndSave},
	{"dead letter's loop after a first try", retriesDeadLetters, saveAndDrop, dropAndSave},
	{"breaker of three", breakerOfThree, saveAndDrop, dropMessage},
	{"crash behind an open breaker", breakerOfThree, saveAndDrop, dropAndSave},
	{"deadline for retries", retriesUntilDeadline, saveAndDrop, dropMessage},
	{"second item of a loop", chargesItemsOr, retryLater, noStep},
	{"error handling of one order", treatsThirdOrder, saveAndDrop, dropMessage},
}

// withSteps returns the correct or the wrong variant of each path design.
func withSteps(isCorrect bool) (all []handlerDesign) {
	for _, p := range pathDesigns {
		d := p.with(p.wrong)
		if isCorrect {
			d = p.with(p.right)
		}
		d.name = p.name
		all = append(all, d)
	}
	return all
}

// savesUnless returns a dead-letter handler that drops an order if it has a row with the given prefix.
func savesUnless(prefix string) func(*Job) {
	return func(j *Job) {
		if j.Get(prefix+j.Text) == "" {
			saveMessage(j)
		}
		j.Acknowledge()
	}
}

func savesWithStatus(statuses ...string) func(*Job) {
	return func(j *Job) {
		if slices.Contains(statuses, j.Get("status/"+j.Text)) {
			saveMessage(j)
		}
		j.Acknowledge()
	}
}

func withDeadLetters(handler, dead func(*Job)) handlerDesign {
	return handlerDesign{dead: true, limit: 3, handler: handler, next: dead}
}

func hasDeadLetterHandler(dead func(*Job)) handlerDesign {
	d := withDeadLetters(chargeOnce, dead)
	d.more = withParked
	return d
}

func chargesDeadLetters(giveUp func(*Job)) handlerDesign {
	return withDeadLetters(chargeOnce, chargesOrGivesUp(giveUp))
}

// chargesOrGivesUp returns a handler that leaves the settlement to giveUp if its only charge fails.
func chargesOrGivesUp(giveUp func(*Job)) func(*Job) {
	return func(j *Job) {
		if tryChargeOnce(j, j.Text) != nil {
			giveUp(j)
			return
		}
		j.Acknowledge()
	}
}

func forwardsOnce(dead func(*Job)) handlerDesign {
	d := withDeadLetters(func(j *Job) {
		if j.Get("seen/"+j.Text) == "" {
			j.Set("seen/"+j.Text, "yes")
		}
		j.Publish("bank", j.Text)
		j.Acknowledge()
	}, dead)
	d.more = map[string]func(*Job){"bank": chargeOnce}
	return d
}

func runsWorkflow(dead func(*Job)) handlerDesign {
	return withDeadLetters(func(j *Job) {
		for _, step := range []string{"reserve", "charge"} {
			if j.Get(step+"/"+j.Text) == "" {
				j.EffectOnce(step, j.Text)
				j.Set(step+"/"+j.Text, "done")
			}
		}
		j.Acknowledge()
	}, dead)
}

func chargesEachItem(dead func(*Job)) handlerDesign {
	return withDeadLetters(func(j *Job) {
		for item := range 3 {
			key := fmt.Sprint("item", item, "/", j.Text)
			if j.Get(key) == "" {
				j.EffectOnce("charge", key)
				j.Set(key, "paid")
			}
		}
		j.Acknowledge()
	}, dead)
}

// finishesLastItem has a dead-letter handler that charges only if the first two items are paid, so its call
// is reached both before and after the last item has been charged.
func finishesLastItem(failed func(*Job)) handlerDesign {
	return chargesEachItem(func(j *Job) {
		if j.Get("item1/"+j.Text) == "" {
			saveMessage(j)
		} else if tryChargeOnce(j, "item2/"+j.Text) != nil {
			failed(j)
		}
		j.Acknowledge()
	})
}

func marksThenCharges(dead func(*Job)) handlerDesign {
	d := withDeadLetters(inOrder(setsRow("applied", "yes"), chargeOnce), dead)
	d.consumers = 2
	return d
}

func tracksStatus(dead func(*Job)) handlerDesign {
	return withDeadLetters(func(j *Job) {
		j.CompareAndSet("status/"+j.Text, "", "received")
		j.CompareAndSet("status/"+j.Text, "received", "charging")
		chargeOnce(j)
	}, dead)
}

func waitsBeforeRetry(giveUp func(*Job)) handlerDesign {
	return handlerDesign{handler: func(j *Job) {
		switch {
		case j.Attempt == 1:
			chargeOnce(j)
		case j.Attempt <= 3:
			j.Work(100 * time.Millisecond)
			chargeOnce(j)
		default:
			giveUp(j)
		}
	}}
}

func resumesOrder(giveUp func(*Job)) handlerDesign {
	return handlerDesign{handler: func(j *Job) {
		key := "tries/" + j.Text
		if j.CompareAndSet(key, "", "x") {
			chargeOnce(j)
			return
		}
		tries := j.Get(key)
		if len(tries) >= 3 {
			giveUp(j)
			return
		}
		j.Set(key, tries+"x")
		chargeOnce(j)
	}}
}

func chargesBalance(giveUp func(*Job)) handlerDesign {
	return handlerDesign{handler: func(j *Job) {
		j.EffectOnce("charge", j.Text+"/deposit")
		if tryChargeOnce(j, j.Text+"/balance") == nil {
			j.Acknowledge()
		} else if j.Attempt >= 3 {
			giveUp(j)
		}
	}}
}

func usesFallback(afterFallback func(*Job)) handlerDesign {
	return handlerDesign{expect: chargedShipped, handler: func(j *Job) {
		if tryChargeOnce(j, j.Text) != nil {
			chargeCard(j)
			afterFallback(j)
			return
		}
		shipOrder(j)
		j.Acknowledge()
	}}
}

// retriesFromSecondLine returns a handler that charges, retries three times from another line, and gives up.
func retriesFromSecondLine(giveUp func(*Job)) func(*Job) {
	return func(j *Job) {
		err := tryChargeOnce(j, j.Text)
		for retry := 0; err != nil && retry < 3; retry++ {
			j.Work(50 * time.Millisecond)
			err = tryChargeOnce(j, j.Text)
		}
		if err != nil {
			giveUp(j)
			return
		}
		j.Acknowledge()
	}
}

func retriesInFirstStage(giveUp func(*Job)) handlerDesign {
	return handlerDesign{handler: retriesFromSecondLine(giveUp)}
}

func retriesInRetryQueue(giveUp func(*Job)) handlerDesign {
	return handlerDesign{handler: chargesElse(toNext), next: retriesFromSecondLine(giveUp)}
}

func retriesDeadLetters(giveUp func(*Job)) handlerDesign {
	return withDeadLetters(chargeOnce, retriesFromSecondLine(giveUp))
}

// breakerOfThree saves each failed order, and opens a circuit breaker after three failures in a row.
// Its rate ensures that every seed has a fourth order.
func breakerOfThree(whileOpen func(*Job)) handlerDesign {
	return handlerDesign{rate: 10, handler: func(j *Job) {
		switch failures := j.Get("failures"); {
		case len(failures) >= 3:
			j.Set("failures", "xx") // the next order probes the bank
			whileOpen(j)
		case tryChargeOnce(j, j.Text) != nil:
			j.Set("failures", failures+"x")
			saveAndDrop(j)
		default:
			j.Delete("failures")
			j.Acknowledge()
		}
	}}
}

// retriesUntilDeadline leaves a failed order to be redelivered, and gives up on it after three leases.
func retriesUntilDeadline(giveUp func(*Job)) handlerDesign {
	return handlerDesign{handler: func(j *Job) {
		j.CompareAndSet("since/"+j.Text, "", j.Now().String())
		since, _ := time.ParseDuration(j.Get("since/" + j.Text))
		if tryChargeOnce(j, j.Text) == nil {
			j.Acknowledge()
		} else if j.Now()-since > 3*time.Second {
			giveUp(j)
		}
	}}
}

// retryLater ends a job after a failed call, without settling its message.
func retryLater(j *Job) { panic(errRetryLater) }

var errRetryLater = errors.New("retry later")

// untilRetry returns a handler that runs the steps until one of them calls retryLater.
func untilRetry(steps ...func(*Job)) func(*Job) {
	return func(j *Job) {
		defer func() {
			if p := recover(); p != nil && p != errRetryLater {
				panic(p)
			}
		}()
		inOrder(steps...)(j)
	}
}

func chargesItemsOr(secondFails func(*Job)) handlerDesign {
	return handlerDesign{handler: untilRetry(func(j *Job) {
		for item, failed := range []func(*Job){retryLater, secondFails, retryLater} {
			if tryChargeOnce(j, fmt.Sprint(j.Text, "/", item)) != nil {
				failed(j)
			}
		}
	}, dropMessage)}
}

func treatsThirdOrder(giveUp func(*Job)) handlerDesign {
	return handlerDesign{handler: chargesOrGivesUp(func(j *Job) {
		if numberOf(j) == 3 {
			giveUp(j)
			return
		}
		saveAndDrop(j)
	})}
}

// numberOf returns the number of a producer's message, such as the 7 in "C1-7".
func numberOf(j *Job) int {
	n, _ := strconv.Atoi(j.Text[len("C1-"):])
	return n
}
