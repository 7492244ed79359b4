package mqsim

import (
	"errors"
	"fmt"
	"log"
	"sync"
	"time"

	amqp "github.com/rabbitmq/amqp091-go"

	"quorumlab/programs"
)

// shop is a publisher that uses one channel, and waits up to a second for each confirm.
type shop struct {
	mistake  string
	mu       sync.Mutex
	ch       *amqp.Channel
	confirms chan amqp.Confirmation
}

func (s *shop) connect() error {
	conn, err := amqp.Dial("amqp://guest:guest@localhost:5672/")
	if err != nil {
		return err
	}
	ch, err := conn.Channel()
	if err != nil {
		return err
	}
	s.ch = ch
	s.confirms = ch.NotifyPublish(make(chan amqp.Confirmation, 1000))
	return ch.Confirm(false)
}

func (s *shop) publish(n int) error {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.ch == nil || s.ch.IsClosed() {
		if err := s.connect(); err != nil {
			return err
		}
	}
	tag := s.ch.GetNextPublishSeqNo()
	message := amqp.Publishing{DeliveryMode: amqp.Persistent, Body: fmt.Append(nil, n)}
	if err := s.ch.Publish("amq.fanout", "", false, false, message); err != nil {
		return err
	}
	for timeout := time.After(time.Second); ; {
		select {
		case c, open := <-s.confirms:
			switch {
			case !open:
				return amqp.ErrClosed
			case c.DeliveryTag != tag && s.mistake != "stale-confirm": // the confirm belongs to an earlier message
			case !c.Ack && s.mistake != "ignores-nack":
				return errors.New("refused")
			default:
				return nil
			}
		case <-timeout:
			return errors.New("no confirm in time")
		}
	}
}

// withShop returns a system that requires delivery of every message that the shop accepted.
func withShop(mistake string) System {
	s := restarted(amqp.Persistent)
	s.Request = (&shop{mistake: mistake}).publish
	s.Faults = RefusedPublishes | BlockedPublishers | LateConfirms | ClosedChannels
	return s
}

// ignoringClosedChannel returns a system whose worker hangs when the broker closes only its channel.
func ignoringClosedChannel() System {
	s := system(func(ch *amqp.Channel) error {
		closed := ch.NotifyClose(make(chan *amqp.Error, 1))
		err := consume(ch, "work", ack)
		if reason := <-closed; reason != nil && reason.Code == amqp.PreconditionFailed {
			select {}
		}
		return err
	})
	s.Programs["worker"] = s.Programs["worker"].Times(1)
	s.Faults = ClosedChannels
	return s
}

// subscriber returns a program that declares a queue, binds it to an exchange and consumes it.
func subscriber(exchange string, autoAck bool, declare func(*amqp.Channel) (amqp.Queue, error)) programs.Program {
	return programs.Func(func(*programs.Machine) error {
		return withChannel(func(ch *amqp.Channel) error {
			q, err := declare(ch)
			if err == nil {
				err = ch.QueueBind(q.Name, "", exchange, false, nil)
			}
			if err != nil {
				return err
			}
			deliveries, err := ch.Consume(q.Name, "", autoAck, false, false, false, nil)
			if err != nil {
				return err
			}
			for d := range deliveries {
				time.Sleep(50 * time.Millisecond)
				if !autoAck {
					ack(d)
				}
			}
			return amqp.ErrClosed
		})
	})
}

// autoDeleting returns a system with a durable auto-delete queue, which is deleted with its consumer.
func autoDeleting() System {
	billing := subscriber("amq.fanout", false, func(ch *amqp.Channel) (amqp.Queue, error) {
		return ch.QueueDeclare("orders", true, true, false, false, nil)
	})
	return System{Programs: programs.Named{"billing": billing}, Request: publish, Faults: Disconnects}
}

// droppingOnPurpose returns a system whose queues are deliberately declared in ways that lose
// confirmed messages.
func droppingOnPurpose() System {
	return System{Request: publish, Seeds: 5, Programs: programs.Named{
		"exclusive": subscriber("amq.fanout", false, func(ch *amqp.Channel) (amqp.Queue, error) {
			return ch.QueueDeclare("", true, true, true, false, nil)
		}),
		"temporary": subscriber("amq.fanout", false, func(ch *amqp.Channel) (amqp.Queue, error) {
			return ch.QueueDeclare("temporary", false, true, false, false, nil)
		}),
		"latest": subscriber("amq.fanout", true, func(ch *amqp.Channel) (amqp.Queue, error) {
			return ch.QueueDeclare("latest", true, false, false, false, amqp.Table{"x-message-ttl": 100, "x-max-length": 1})
		}),
	}}
}

// panicking returns a system whose worker was written for Docker Compose, and panics when its
// connection closes.
func panicking(restarts bool) System {
	s := handling(ack)
	s.Programs["worker"] = programs.Func(func(*programs.Machine) error {
		log.Panic(withChannelTo("rabbitmq", func(ch *amqp.Channel) error { return consume(ch, "work", ack) }))
		return nil
	})
	s.RestartAfterPanic = restarts
	s.Seeds = 1
	return s
}

// withFullSibling returns a system in which a full queue rejects the first attempt to publish each
// message. The publisher makes space and retries, so the workers receive every message twice.
func withFullSibling() System {
	var mu sync.Mutex
	deliveries := map[string]int{}
	s := handling(func(d amqp.Delivery) {
		mu.Lock()
		deliveries[string(d.Body)]++
		mu.Unlock()
		ack(d)
	})
	s.Setup = func() error {
		return errors.Join(declare(), withChannel(func(ch *amqp.Channel) error {
			_, err := ch.QueueDeclare("sample", true, false, false, false, amqp.Table{"x-max-length": 1, "x-overflow": "reject-publish"})
			return errors.Join(err, ch.QueueBind("sample", "", "amq.fanout", false, nil))
		}))
	}
	s.Request = func(n int) error {
		if publish(n) == nil {
			return nil
		}
		err := withChannel(func(ch *amqp.Channel) error {
			_, err := ch.QueuePurge("sample", false)
			return err
		})
		return errors.Join(err, publish(n))
	}
	s.Check = func(end End) error {
		mu.Lock()
		defer mu.Unlock()
		duplicated := 0
		for _, n := range end.Accepted {
			switch count := deliveries[fmt.Sprint(n)]; {
			case count == 0:
				return fmt.Errorf("%d is missing", n)
			case count > 1:
				duplicated++
			}
		}
		if duplicated <= len(end.Accepted)/2 {
			return fmt.Errorf("only %d of %d messages were duplicated", duplicated, len(end.Accepted))
		}
		return nil
	}
	return s
}
