package mqsim

import (
	"errors"
	"fmt"
	"math/rand/v2"
	"os"
	"runtime"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	amqp "github.com/rabbitmq/amqp091-go"
	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"quorumlab/internal/server/mqstory"
	"quorumlab/internal/testing/subprocess"
	"quorumlab/internal/testing/testflags"
	"quorumlab/programs"
)

func TestInvalidSystemsAreRejected(t *testing.T) {
	some := programs.Named{"shop": programs.Command(".")}
	for want, s := range map[string]System{
		"Programs field is empty": {},
		`"broker" in Programs`:    {Programs: programs.Named{"broker": some["shop"]}},
		"Faults value 9999":       {Programs: some, Faults: 9999},
		"Settle -1s":              {Programs: some, Settle: -time.Second},
		"Settle 30ns":             {Programs: some, Settle: 30},
		"add mqsim.BrokerCrashes": {Programs: some, Faults: Cancellations | Kills},
		"Seeds value -1":          {Programs: some, Seeds: -1},
	} {
		assert.ErrorContains(t, s.validate(), want)
	}
}

func TestMessagesMentionedInErrorAreFound(t *testing.T) {
	lines := []mqstory.Line{{Body: `{"id":2,"items":17}`}, {Body: `{"id":17,"items":1}`, Unusual: true}, {Body: "170"}, {Body: "order-17"}}
	assert.Equal(t, []mqstory.Line{lines[1], lines[0], lines[3]}, namedMessages(lines, "order 17 was charged 2 times", nil))
	assert.Equal(t, lines[3:], namedMessages(lines, "billing2 misses order-17", []string{"billing2"}))
	assert.Empty(t, namedMessages(lines, "the balance is wrong", nil))

	lines = nil
	for id := 1; id <= 5; id++ {
		lines = append(lines, mqstory.Line{Body: fmt.Sprintf(`{"version":1,"id":%d}`, id), Unusual: id > 1})
		assert.Equal(t, lines[:1], namedMessages(lines, "1 is missing", nil))
	}
	assert.Empty(t, namedMessages(lines[1:], "1 is missing", nil))
}

// An error may mention a message that was never published. The usual causes are a missing outbox,
// and a Request function that treats status 503 as success.
func TestErrorAboutUnpublishedMessageIsExplained(t *testing.T) {
	lines := []mqstory.Line{{Body: "5", Text: "5 published"}}
	text := new(wire).explainUserError(lines, "order 6 was charged 0 times")
	assert.Contains(t, text, "No message with the number or ID 6 reached the broker.")
	assert.Contains(t, text, "make System.Request return an error")
}

func withChannel(work func(*amqp.Channel) error) error { return withChannelTo("localhost", work) }

func withChannelTo(host string, work func(*amqp.Channel) error) error {
	conn, err := amqp.Dial("amqp://guest:guest@" + host + ":5672/")
	if err != nil {
		return err
	}
	defer conn.Close()
	ch, err := conn.Channel()
	if err != nil {
		return err
	}
	return work(ch)
}

// declare binds two queues to an exchange: "work", and "archive", which no program consumes.
func declare() error {
	time.Sleep(time.Second) // the programs must wait for Setup
	return withChannel(func(ch *amqp.Channel) (err error) {
		for _, name := range []string{"work", "archive"} {
			_, failed := ch.QueueDeclare(name, true, false, false, false, nil)
			err = errors.Join(err, failed, ch.QueueBind(name, "", "amq.fanout", false, nil))
		}
		// The MQTT exchange exists even though no MQTT client has connected.
		return errors.Join(err, ch.QueueBind("archive", "#", mqttExchange, false, nil))
	})
}

func publish(n int) error { return publishAs(amqp.Persistent, n) }

func publishAs(mode uint8, n int) error {
	return withChannel(func(ch *amqp.Channel) error {
		if err := ch.Confirm(false); err != nil {
			return err
		}
		c, err := ch.PublishWithDeferredConfirm("amq.fanout", "", false, false, amqp.Publishing{DeliveryMode: mode, ContentType: "text/plain", Headers: amqp.Table{"n": 1}, Body: fmt.Append(nil, n)})
		if err == nil && !c.Wait() {
			return errors.New("not confirmed")
		}
		return err
	})
}

func consume(ch *amqp.Channel, queue string, handle func(amqp.Delivery)) error {
	deliveries, err := ch.Consume(queue, "", false, false, false, false, nil)
	if err != nil {
		return err
	}
	for d := range deliveries {
		handle(d)
	}
	return amqp.ErrClosed
}

// system returns a system with two workers that exit whenever their connection closes.
func system(work func(*amqp.Channel) error) System {
	worker := programs.Func(func(*programs.Machine) error { return withChannel(work) })
	return System{Programs: programs.Named{"worker": worker.Times(2)}, Setup: declare, Request: publish, Seeds: 5}
}

func handling(handle func(amqp.Delivery)) System {
	return system(func(ch *amqp.Channel) error { return consume(ch, "work", handle) })
}

func ack(d amqp.Delivery) { _ = d.Ack(false) }

// restarted returns a system that requires every message to arrive despite broker restarts.
func restarted(mode uint8) System {
	var got sync.Map
	s := handling(func(d amqp.Delivery) {
		got.Store(string(d.Body), true)
		ack(d)
	})
	s.Faults, s.Request = BrokerCrashes, func(n int) error { return publishAs(mode, n) }
	s.Check = func(end End) error {
		for _, n := range end.Accepted {
			if _, ok := got.Load(fmt.Sprint(n)); !ok {
				return fmt.Errorf("%d is missing", n)
			}
		}
		return nil
	}
	return s
}

func needsSimulator(t *testing.T) {
	testflags.OnlySlow(t)
	if runtime.GOOS != "linux" {
		t.Skip("package programs needs Linux")
	}
}

// These systems look suspicious but are correct, so they must pass.
func TestNoFalseAlarm(t *testing.T) {
	needsSimulator(t)
	endless := system(func(ch *amqp.Channel) error { // always holds some unacknowledged messages
		return consume(ch, "work", func(d amqp.Delivery) { time.AfterFunc(5*time.Second, func() { ack(d) }) })
	})
	endless.Request, endless.Programs["clock"] = nil, programs.Func(func(*programs.Machine) error { return publish(rand.Int()) })
	for name, s := range map[string]System{
		"endless":    endless,
		"persistent": restarted(amqp.Persistent),
		"on-purpose": droppingOnPurpose(),
		"full-queue": withFullSibling(),
		"panics":     panicking(true),
		"slow": handling(func(d amqp.Delivery) {
			time.Sleep(4 * time.Second)
			ack(d)
		}),
		"idle-queue": system(func(ch *amqp.Channel) error { // the worker must receive a consumer cancellation even for an empty queue
			_, err := ch.QueueDeclare("idle", true, false, false, false, nil)
			ended := make(chan error, 2)
			for _, queue := range []string{"idle", "work"} {
				go func() { ended <- consume(ch, queue, ack) }()
				time.Sleep(100 * time.Millisecond)
			}
			return errors.Join(err, <-ended, <-ended)
		}),
		"polling": system(func(ch *amqp.Channel) error {
			for {
				if d, ok, err := ch.Get("work", false); err != nil {
					return err
				} else if ok {
					ack(d)
				} else {
					time.Sleep(3 * time.Second)
				}
			}
		}),
		"new-names": system(func(ch *amqp.Channel) error {
			q, err := ch.QueueDeclare(fmt.Sprint("cache", rand.Int()), true, false, false, false, nil)
			return errors.Join(err, ch.QueueBind(q.Name, "", "amq.fanout", false, nil), consume(ch, q.Name, ack))
		}),
	} {
		t.Run(name, func(t *testing.T) {
			if name != "persistent" && name != "idle-queue" && name != "on-purpose" && name != "full-queue" && name != "panics" {
				testflags.OnlyExhaustive(t)
			}
			Test(t, s)
		})
	}
}

// failing returns the systems that must fail, keyed by subtest name.
func failing() map[string]System {
	all := map[string]System{
		"acks-twice":      handling(func(d amqp.Delivery) { ack(d); ack(d) }),
		"never-acks":      handling(func(amqp.Delivery) {}),
		"transient":       restarted(amqp.Transient),
		"ignores-nack":    withShop("ignores-nack"),
		"stale-confirm":   withShop("stale-confirm"),
		"ignores-channel": ignoringClosedChannel(),
		"auto-delete":     autoDeleting(),
		"charges-twice":   chargingTwice(),
		"panics":          panicking(false),
		"deaf":            system(func(*amqp.Channel) error { select {} }),
		"hangs": system(func(ch *amqp.Channel) error {
			_ = consume(ch, "work", ack)
			select {}
		}),
	}
	change := func(name string, change func(*System)) {
		s := handling(ack)
		change(&s)
		all[name] = s
	}
	change("transient-unchecked", func(s *System) {
		*s = restarted(amqp.Transient)
		s.Check = nil
	})
	change("stops-publishing", func(s *System) {
		s.Check = func(End) error { return nil }
		s.Request = func(n int) error {
			if n > 3 {
				return nil
			}
			return publish(n)
		}
	})
	change("silent", func(s *System) { s.Request = func(int) error { return nil } })
	change("refused", func(s *System) { s.Request = func(int) error { return errors.New("no way") } })
	change("setup", func(s *System) { s.Setup = func() error { return errors.New("no way") } })
	change("setup-hangs", func(s *System) { s.Setup = func() error { select {} } })
	change("check-hangs", func(s *System) { s.Check = func(End) error { select {} } })
	change("poison", func(s *System) { // one message is requeued forever, while the others are acknowledged
		*s = handling(func(d amqp.Delivery) {
			if string(d.Body) == "20" {
				time.AfterFunc(time.Second, func() { _ = d.Nack(false, true) })
			} else {
				ack(d)
			}
		})
		sent := 0
		s.Request, s.Programs["clock"] = nil, programs.Func(func(*programs.Machine) error {
			err := publish(sent)
			if err == nil {
				sent++
			}
			return err
		})
	})
	change("twice", func(s *System) {
		write := func(d amqp.Delivery) {
			f, _ := os.OpenFile("done", os.O_CREATE|os.O_APPEND|os.O_WRONLY, 0o644)
			_, _ = fmt.Fprintf(f, "<%s>", d.Body)
			_, _ = f.Sync(), f.Close()
			ack(d)
		}
		*s = system(func(ch *amqp.Channel) error { return errors.Join(ch.Qos(1, 0, false), consume(ch, "work", write)) })
		s.Programs["worker"] = s.Programs["worker"].Times(1)
		s.Faults, s.Check = Disconnects, func(end End) error {
			done, _ := os.ReadFile(end.Path("worker1", "done"))
			for _, n := range end.Accepted {
				if strings.Count(string(done), fmt.Sprintf("<%d>", n)) > 1 {
					return fmt.Errorf("%d was done twice", n)
				}
			}
			return nil
		}
	})
	return all
}

// TestFailing runs one failing system. TestFailures starts it as a subprocess.
func TestFailing(t *testing.T) {
	s, ok := failing()[subprocess.Input()]
	if !ok {
		t.Skip("TestFailures runs it")
	}
	s.Settle = 30 * time.Second
	t.Run(subprocess.Input(), func(t *testing.T) { Test(t, s) })
}

// exhaustiveFailures lists the cases that run only in the exhaustive tier, because the slow tier
// covers similar cases.
var exhaustiveFailures = []string{
	"poison", "deaf", "setup-hangs", "transient", "refused", "ignores-nack", "transient-unchecked", "stops-publishing",
}

func TestFailures(t *testing.T) {
	needsSimulator(t)
	// The connection may break before or after the worker writes, and the delivery may arrive before
	// the publisher confirm.
	const broken = `worker1 lost its connection after `
	const writtenAndBroken = `(written, .*` + broken + `|` + broken + `.*written, )`
	for name, want := range map[string]string{
		"acks-twice":          `Known Deliveries: worker\d settled an unknown delivery`,
		"never-acks":          `Queues Drain: the queue work has not drained`,
		"deaf":                `Something Is Tested: no message was delivered`,
		"hangs":               `Consumers Return: the queue work has [01] consumers`,
		"silent":              `Something Is Tested: no message was published`,
		"refused":             `no request succeeded.\s+In seed 1:\s+Last error: no way`,
		"setup":               `Setup: no way`,
		"setup-hangs":         `Setup: the function did not return`,
		"check-hangs":         `Check did not return within 30s`,
		"transient":           `refers to:\s+\d+ published, confirmed, .*lost in the broker's next restart because it isn't persistent`,
		"ignores-nack":        `refers to:\s+\d+ published, .*the broker rejected publishes .*rejected by the broker, .*never delivered`,
		"stale-confirm":       `(?s)is missing.*the broker delayed confirms for`,
		"ignores-channel":     `Consumers Return: .*the broker closed the channel of a consumer of work`,
		"auto-delete":         `(?s)No Message Lost: .* the queue orders is auto-delete.*\d+ published, [^\n]*(deleted with the|missed the deleted) queue orders`,
		"transient-unchecked": `No Message Lost: .* a broker restart discarded it because it isn't persistent`,
		"stops-publishing":    `(?s)Publishers Return.*Last message published:\s+[123] published`,
		"panics":              `(?s)panic: .*channel/connection is not open.*set RestartAfterPanic`,
		"poison":              `(?s)Queues Drain.*waiting messages:\s+20 published[^\n]*requeued, delivered again`,
		"twice":               `\d+ published, (confirmed, delivered, .*` + writtenAndBroken + `|delivered, .*` + writtenAndBroken + `.*confirmed, ).*delivered again, .*written again`,
	} {
		t.Run(name, func(t *testing.T) {
			if slices.Contains(exhaustiveFailures, name) {
				testflags.OnlyExhaustive(t)
			}
			dir, arguments := t.TempDir(), []string{"-shrink=false", "-test.parallel=2"}
			if name == "twice" {
				arguments = append(arguments, "-test.artifacts", "-test.outputdir="+dir)
			} else if !slices.Contains([]string{"hangs", "transient", "transient-unchecked", "acks-twice"}, name) {
				arguments = append(arguments, "-seeds=1")
			}
			command := subprocess.Test{Name: "TestFailing", Input: name, Flags: arguments}
			out, err := command.Run(t)
			require.Error(t, err, "%s", out)
			require.Regexp(t, want, out)
			if name == "acks-twice" { // every seed fails
				assert.Contains(t, out, "In seed 1:")
				assert.Contains(t, out, "Skipped the remaining seeds: at least three seeds have failed.")
				assert.NotContains(t, out, "SafetyOnly")
				assert.NotContains(t, out, "FAIL: TestFailing/acks-twice/program/faults/5")
			} else if name == "panics" {
				assert.NotRegexp(t, `Data |Connect port`, out, "the report must not show TCP segments")
			} else if name == "twice" {
				assert.NotRegexp(t, ` at (read|write)\.go`, out, "a source position in a library must include its directory")
				assert.Regexp(t, `Results: \S+index.html`, out)
			}
		})
	}
}
