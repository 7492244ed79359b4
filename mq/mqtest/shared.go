package mqtest

import (
	"fmt"
	"slices"
	"testing"
)

// Shared starts a broker that is shared by all tests in a package. The start argument is [AMQP],
// [MQTT] or [Kafka]:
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
// The returned broker is not associated with a test, so its methods panic instead of failing one.
// Individual tests should call [Broker.For] and use the result.
func Shared(start func(testing.TB) *Broker) (b *Broker, stop func()) {
	main := new(testMain)
	return start(main), main.cleanUp
}

// For returns a view of the broker whose methods report failures to t. When the test ends, its
// faults are cleared and a stopped broker is started again, but queues and messages are kept.
// Faults and the message timeline are shared by the whole broker, so parallel tests that inject
// faults should each start a separate broker.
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

// testMain is a stand-in for testing.TB in TestMain. It implements only the methods that a Broker
// calls.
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
