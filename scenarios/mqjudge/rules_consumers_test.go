package mqjudge

import (
	"testing"
	"time"

	"quorumlab/mq"
	"quorumlab/mq/reference"
)

// The consumer library must settle deliveries as the application requested, and respect its prefetch limit.
func TestConsumerRules(t *testing.T) {
	plain := work(mq.QueueOptions{})
	a, first := sent("a", 1, 2, ok), got(1, 1, "a", 3)
	holds := func(c *Case) { c.Holds = map[int]int{2: 2} }
	done := Work{Machine: 2, Queue: workQueue, Value: "a"}
	says := func(d delivery, how mq.Settlement) Said {
		return Said{Machine: d.machine, Queue: d.queue, Lease: d.lease, How: how}
	}
	again := got(1, 2, "a", 30)
	late := settlementOf(first, mq.Acknowledging, 25).but(mq.ErrLeaseExpired)
	longer := extended(first, 5*ms, 5)
	postponed := says(first, mq.Postponing)
	postponed.Timeout = 5 * ms
	other := postponed
	other.Timeout = 6 * ms
	during := func(value string, began, ended int) Work {
		return Work{Machine: 2, Queue: workQueue, Value: value, Began: time.Duration(began) * ms, Ended: time.Duration(ended) * ms}
	}
	runRuleTests(t, []ruleTest{
		{"acknowledged instead of returned", rule(settlementRule), historyOf(plain, a, first, holds, done, settlementOf(first, mq.Acknowledging, 5), says(first, mq.Returning)),
			historyOf(plain, a, first, holds, done, settlementOf(first, mq.Acknowledging, 5), says(first, mq.Acknowledging))},
		{"acknowledged without a request", rule(settlementRule), historyOf(plain, a, first, holds, done, settlementOf(first, mq.Acknowledging, 5)),
			historyOf(plain, a, first, done, settlementOf(first, mq.Acknowledging, 5))},
		{"redelivery settled differently", rule(settlementRule), historyOf(plain, a, first, again, holds, done, late, settlementOf(again, mq.Rejecting, 32), says(first, mq.Acknowledging)),
			historyOf(plain, a, first, again, holds, done, late, settlementOf(again, mq.Acknowledging, 32), says(first, mq.Acknowledging))},
		{"postponed with the wrong timeout", rule(settlementRule), historyOf(plain, a, first, holds, longer, other), historyOf(plain, a, first, holds, longer, postponed)},
		{"prefetch limit exceeded", rule(prefetch), historyOf(plain, a, first, holds, during("a", 1, 9), during("b", 2, 9), during("c", 8, 10)),
			historyOf(plain, a, first, holds, during("a", 1, 9), during("b", 2, 9), during("c", 9, 10))},
	})
}

// A log reader must not skip records.
func TestReaderRules(t *testing.T) {
	declare := mq.DeclareLog{Log: eventLog, Options: mq.LogOptions{RetainCount: 4}}
	l := mq.New()
	l.Apply(mq.Encode(declare))
	for range 6 {
		l.Apply(mq.Encode(mq.Append{Log: eventLog, Records: []mq.Record{{Body: []byte("a")}}}))
	}
	fetch := func(call int64, offset uint64) Asked {
		return answeredBy(l, call, mq.Fetch{Log: eventLog, Offset: offset, Max: 1})
	}
	join := answeredBy(l, 1, mq.Join{Log: eventLog, Group: eventGroup, Member: 1})
	runRuleTests(t, []ruleTest{
		{"starts at the end of the log", rule("poll-skip"), historyOf([]mq.Command{declare}, fetch(3, 6)), historyOf([]mq.Command{declare}, fetch(3, 2))},
		{"skips a record", rule("poll-skip"), historyOf([]mq.Command{declare}, fetch(3, 2), fetch(5, 4)), historyOf([]mq.Command{declare}, fetch(3, 2), fetch(5, 3))},
		{"ignores the group's offset after joining", rule("poll-skip"), historyOf([]mq.Command{declare}, fetch(3, 2), join, fetch(5, 3)),
			historyOf([]mq.Command{declare}, fetch(3, 2), join, fetch(5, 2))},
	})
}

// A producer must retry a message with the same sequence number, unless the service reports that another
// message has taken that number.
func TestProducerSequenceNumberRules(t *testing.T) {
	service := mq.New()
	declare := mq.DeclareQueue{Queue: workQueue}
	service.Apply(mq.Encode(declare))
	publish := func(call int64, sequence uint64, value string) Asked {
		return answeredBy(service, call, mq.Publish{Key: workQueue, Number: mq.Number{Producer: 1, Sequence: sequence}, Messages: [][]byte{[]byte(value)}})
	}
	lost := func(a Asked) Asked { a.End = 0; return a }
	first := publish(1, 1, "a")
	again, another := publish(3, 2, "a"), publish(3, 2, "b")
	taken := publish(1, 1, "c")
	next := publish(3, 3, "c")
	runRuleTests(t, []ruleTest{
		{"retried with a new number", rule(duplicateMessage), historyOf(nil, lost(first), again), historyOf(nil, lost(first), another)},
		{"renumbered although it may be stored", rule(duplicateMessage), historyOf(nil, lost(taken), next), historyOf(nil, taken, next)},
	})
}

// The client library must relay the service's responses to the application unchanged.
func TestClientsRelayResponsesUnchanged(t *testing.T) {
	plain := work(mq.QueueOptions{})
	m := mq.New()
	m.Apply(mq.Encode(plain[0]))
	publish := mq.Publish{Key: workQueue, Number: mq.Number{Producer: 1, Sequence: 1}, Messages: [][]byte{[]byte("a"), []byte("b")}}
	published := answeredBy(m, 1, publish)
	again := answeredBy(m, 3, publish)
	nowhere := answeredBy(m, 5, mq.Publish{Key: "nowhere", Messages: publish.Messages})
	receive := mq.Receive{Queue: workQueue, Consumer: 1, Max: 2}
	received := answeredBy(m, 7, receive)
	answer, _ := receive.Result(received.Answer)
	a, b := answer.Deliveries[0], answer.Deliveries[1]
	acknowledge := func(call int64, of ...mq.Lease) Asked {
		return answeredBy(m, call, mq.Acknowledge{Queue: workQueue, Consumer: 1, Leases: of})
	}
	bad := mq.Lease{Message: a.Message, Attempt: 2}
	both, acknowledged, refused := acknowledge(9, a.Lease, bad), acknowledge(11, a.Lease), acknowledge(13, a.Lease)

	tells := func(c *Case) { c.Tell = []int{1} }
	told := func(at int, what any) Told {
		return Told{Machine: 1, At: time.Duration(at) * ms, Answer: 0, What: what}
	}
	confirmed := func(c mq.Confirmation) Confirmed { return Confirmed{publish.Number, publish.Messages, c} }
	duplicate := mq.Confirmation{Copies: 1, Repetition: mq.Repetition{Duplicate: true}}
	gone := Refused{Messages: publish.Messages, Code: mq.ErrUnknownQueue}
	given := func(d mq.Delivery) Told { return told(8, Delivered{Delivery: d}) }
	other := a
	other.Attempt++
	settlementOf := func(at int, how mq.Settlement, code mq.Code) Told { return told(at, Settled{a.Lease, how, code}) }
	says := func(parts ...any) clientHistory { return historyOf(plain, append(parts, tells)...) }
	late := Told{Machine: 1, At: 7*ms + answer.Lease - 1, Answer: 0, What: Settled{b.Lease, mq.Postponing, mq.ErrLeaseExpired}}
	leaseEnd := late
	leaseEnd.At++
	granted := Told{Machine: 1, At: leaseEnd.At, Answer: 1, What: Settled{a.Lease, mq.Acknowledging, 0}}
	runRuleTests(t, []ruleTest{
		{"confirmation not reported", rule(ownerReportRule), says(published), says(published, told(2, confirmed(mq.Confirmation{Copies: 1})))},
		{"duplicate reported as new", rule(ownerReportRule), says(again, told(4, confirmed(mq.Confirmation{Copies: 1}))), says(again, told(4, confirmed(duplicate)))},
		{"rejection reported as a confirmation", rule(ownerReportRule), says(nowhere, told(6, Confirmed{Messages: publish.Messages})), says(nowhere, told(6, gone))},
		{"one of two deliveries withheld", rule(ownerReportRule), says(received, given(a)), says(received, given(a), given(b))},
		{"deliveries reordered", rule(ownerReportRule), says(received, given(b), given(a)), says(received, given(a), given(b))},
		{"wrong attempt number", rule(ownerReportRule), says(received, given(other), given(b)), says(received, given(a), given(b))},
		{"finished message not marked as repeated", rule(ownerReportRule), says(received, told(8, Delivered{Delivery: a, Done: true}), given(b)),
			says(received, told(8, Delivered{Delivery: a, Done: true, Repeated: true}), given(b))},
		{"new message marked as repeated", rule(ownerReportRule), says(received, told(8, Delivered{Delivery: a, Repeated: true}), given(b)), says(received, given(a), given(b))},
		{"failed acknowledgement reported as successful", rule(ownerReportRule), says(refused, settlementOf(14, mq.Acknowledging, 0)), says(refused, settlementOf(14, mq.Acknowledging, mq.ErrSettled))},
		{"wrong settlement reported", rule(ownerReportRule), says(acknowledged, settlementOf(12, mq.Rejecting, 0)), says(acknowledged, settlementOf(12, mq.Acknowledging, 0))},
		{"valid lease blamed for a rejected batch", rule(ownerReportRule), says(both, settlementOf(10, mq.Acknowledging, mq.ErrLeaseExpired)), says(both)},
		{"lease expiry reported early", rule(ownerReportRule), says(received, given(a), given(b), late), says(received, given(a), given(b), leaseEnd)},
		{"lease expiry reported early after a successful settlement", rule(ownerReportRule), says(received, given(a), given(b), acknowledged, granted, late), says(received, given(a), given(b), acknowledged, leaseEnd, granted)},
		{"early expiry is excused by clock faults", rule(ownerReportRule), says(received, given(a), given(b), late), says(received, given(a), given(b), late, wrongClocks)},
	})
}

// A client must send the commands that its configuration or its application specifies.
func TestClientsSendIntendedCommands(t *testing.T) {
	plain := work(mq.QueueOptions{})
	m := mq.New()
	m.Apply(mq.Encode(plain[0]))
	m.Apply(mq.Encode(mq.DeclareLog{Log: eventLog}))
	made := func(plan mq.Command) func(*Case) {
		return func(c *Case) { c.Plans = map[int]mq.Command{1: plan} }
	}
	ask := func(c mq.Command) Asked { return answeredBy(m, 1, c) }
	meant := func(c, means mq.Command) Asked {
		a := ask(c)
		a.Meant = reference.Text(means)
		return a
	}
	n := mq.Number{Producer: 1, Sequence: 1}
	publish := func(mandatory bool) mq.Publish {
		return mq.Publish{Key: workQueue, Mandatory: mandatory, Number: n, Messages: [][]byte{[]byte("a")}}
	}
	appended := func(keys ...string) mq.Append {
		c := mq.Append{Log: eventLog, Number: n}
		for _, key := range keys {
			c.Records = append(c.Records, mq.Record{Key: key, Body: []byte("a")})
		}
		return c
	}
	publisher := made(mq.Publish{Key: workQueue, Number: mq.Number{Producer: 1}})
	appender := made(mq.Append{Log: eventLog, Number: mq.Number{Producer: 1}, Records: []mq.Record{{Key: "k"}}})
	consumer := made(mq.Receive{Queue: workQueue, Consumer: 1, Max: 3, Lease: ms})
	receive := func(max int, lease time.Duration) Asked {
		return ask(mq.Receive{Queue: workQueue, Consumer: 1, Max: max, Lease: lease})
	}
	polls := func(c *Case) { c.PollMax = map[int]time.Duration{1: 5 * ms} }
	m.Apply(mq.Encode(mq.DeclareQueue{Queue: deadQueue}))
	poll := func(call int64) Asked {
		return answeredBy(m, call, mq.Receive{Queue: deadQueue, Consumer: 1, Max: 1})
	}
	later := func(session int) Asked { a := poll(13); a.Session = session; return a }
	says := func(parts ...any) clientHistory {
		s := historyOf(plain, append(parts, map[string]Making{"a": {Machine: 1}})...)
		s.undrained = true // some cases never send the message
		return s
	}
	runRuleTests(t, []ruleTest{
		{"wrong Mandatory flag", rule(otherCommand), says(publisher, ask(publish(true))), says(publisher, ask(publish(false)))},
		{"append instead of publish", rule(otherCommand), says(publisher, ask(appended("k"))), says(appender, ask(appended("k")))},
		{"record with the wrong key", rule(otherCommand), says(appender, ask(appended("k", ""))), says(appender, ask(appended("k", "k")))},
		{"Max exceeds the configuration", rule(otherCommand), says(consumer, receive(4, ms)), says(consumer, receive(3, ms), receive(1, ms))},
		{"wrong lease duration", rule(otherCommand), says(consumer, receive(3, 0)), says(consumer, receive(3, ms))},
		{"wrong consumer ID", rule(otherCommand), says(consumer, ask(mq.Return{Queue: workQueue, Consumer: 2})), says(consumer, ask(mq.Return{Queue: workQueue, Consumer: 1}))},
		{"sent command differs from the intended one", rule(otherCommand), says(meant(publish(true), publish(false))), says(meant(publish(true), publish(true)))},
		{"polls too late", rule(latePoll), says(polls, poll(1), later(0)), says(polls, poll(1), poll(12))},
		{"late poll is excused by a restart", rule(latePoll), says(polls, poll(1), later(0)), says(polls, poll(1), later(1))},
	})
}

// A producer must send its messages in order, and resend them only until they are confirmed.
func TestProducersSendMessagesInOrder(t *testing.T) {
	plain := work(mq.QueueOptions{})
	m := mq.New()
	m.Apply(mq.Encode(plain[0]))
	given := map[string]Making{"a": {At: ms, Machine: 1}, "b": {At: 2 * ms, Machine: 1}, "c": {At: 3 * ms, Machine: 1}, "other": {Machine: 2}}
	plan := func(c *Case) { c.Plans = map[int]mq.Command{1: mq.Publish{Key: workQueue}} }
	send := func(call int64, values ...string) Asked {
		c := mq.Publish{Key: workQueue}
		for _, v := range values {
			c.Messages = append(c.Messages, []byte(v))
		}
		return answeredBy(m, call, c)
	}
	unanswered := func(a Asked) Asked { a.End, a.Answer = 0, nil; return a }
	says := func(parts ...any) clientHistory {
		s := historyOf(plain, append(parts, plan, given)...)
		s.undrained = true // the cases do not send every message
		return s
	}
	runRuleTests(t, []ruleTest{
		{"reordered within a batch", rule(sentContentRule), says(send(1, "b", "a")), says(send(1, "a", "b"))},
		{"reordered across batches", rule(sentContentRule), says(send(1, "a", "c"), send(3, "b")), says(send(1, "a", "b"), send(3, "c"))},
		{"resent after confirmation", rule(sentContentRule), says(send(1, "a"), send(3, "a", "b")), says(unanswered(send(1, "a")), send(3, "a", "b"))},
		{"unknown message", rule(sentContentRule), says(send(1, "x")), says(send(1, "a"))},
		{"another producer's message", rule(sentContentRule), says(send(1, "other")), says(send(1, "a"))},
	})
}
