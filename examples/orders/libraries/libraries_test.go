//go:build known

// Package libraries tests released client libraries, used as their documentation recommends. Every
// test except the control, TestByHand, is expected to fail.
package libraries

import (
	"errors"
	"fmt"
	"math/rand/v2"
	"testing"
	"time"

	"quorumlab/programs"
	"quorumlab/programs/mqsim"
)

// A producer connects to the broker and returns a publish function. A consumer processes messages,
// and returns only if its library gives up.
type (
	producer func() (publish func(body string) error, err error)
	consumer func(work func()) error
)

// test runs a producer and a consumer. The producer never resends a message; after an error, it
// quickly moves on to the next. The consumer is occasionally slow. If check is nil, only mqsim's
// built-in checks apply.
func test(t *testing.T, connect producer, consume consumer, check func(mqsim.End) error) {
	sent := 0
	mqsim.Test(t, mqsim.System{
		Check: check,
		Programs: programs.Named{
			"producer": programs.Func(func(*programs.Machine) error {
				publish, err := connect()
				for err == nil {
					sent++
					if publish(fmt.Sprint("m", sent)) != nil {
						time.Sleep(rand.N(2 * time.Millisecond))
					} else {
						time.Sleep(rand.N(800 * time.Millisecond))
					}
				}
				return err
			}),
			"consumer": programs.Func(func(*programs.Machine) error {
				return errors.Join(errors.New("the library gave up"), consume(func() {
					if time.Sleep(10 * time.Millisecond); rand.IntN(8) == 0 {
						time.Sleep(2 * time.Second)
					}
				}))
			}),
		},
	})
}
