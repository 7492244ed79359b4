package mqtest

import (
	"fmt"
	"slices"
	"testing"
)

// Shared starts a broker for all tests of a package. Its argument is [AMQP], [MQTT] or [Kafka]:
//
//	var broker *mqtest.Broker
//
//	func TestMain(m *testing.M) {
//		var stop func()
//		broker, stop = mqtest.Shared(mqtest.AMQP)
//		defer stop()
//		os.Setenv("AMQP_URL", broker.URL)
//		m.Run()
//	}
//
// Its methods panic where they would fail a test. So a test should call them on the result of [Broker.For].
func Shared(start func(testing.TB) *Broker) (b *Broker, stop func()) {
	main := new(testMain)
	return start(main), main.cleanUp
}

// For returns the same broker with methods that fail this test. When the test ends, so do its faults, and
// a stopped broker starts again. Queues and messages stay. Faults and the story belong to the whole broker, so
// tests that run in parallel should use faults only with a broker of their own.
func (b *Broker) For(t testing.TB) *Broker {
	view := *b
	view.t = t
	t.Cleanup(func() {
		t.Helper()
		view.report()
		view.endFaults()
		view.Start()
	})
	return &view
}

// testMain stands in for a test where there is none. It has only the methods that a Broker calls.
type testMain struct {
	testing.TB
	cleanups []func()
}

func (*testMain) Helper()                           {}
func (*testMain) Failed() bool                      { return false }
func (*testMain) Skipped() bool                     { return false }
func (*testMain) Error(args ...any)                 { panic(fmt.Sprint(args...)) }
func (*testMain) Fatal(args ...any)                 { panic(fmt.Sprint(args...)) }
func (*testMain) Errorf(format string, args ...any) { panic(fmt.Sprintf(format, args...)) }
func (*testMain) Fatalf(format string, args ...any) { panic(fmt.Sprintf(format, args...)) }
func (m *testMain) Cleanup(f func())                { m.cleanups = append(m.cleanups, f) }

func (m *testMain) cleanUp() {
	for _, f := range slices.Backward(m.cleanups) {
		f()
	}
	m.cleanups = nil
}
