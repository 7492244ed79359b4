// Package mqtest provides message brokers for tests, much as net/http/httptest provides HTTP
// servers. A test can inject the failures that occur in production, such as lost acknowledgements
// and broker restarts. The broker is Quorumlab's queue server, running in memory without
// replication.
//
//	func TestChargesOnce(t *testing.T) {
//		b := mqtest.AMQP(t) // closed with the test
//		billing := &billing{}
//		go billing.run(t.Context(), b.URL)
//
//		b.DropAt(mqtest.Ack) // the next acknowledgement is lost with its connection
//		b.Publish("orders", "17")
//		b.WaitIdle("orders") // nothing ready, nothing unacknowledged
//
//		if got := billing.charges("17"); got != 1 {
//			t.Errorf("order 17 was charged %d times", got)
//		}
//	}
//
// If the test fails, it prints a timeline for each message:
//
//	17 published, delivered, acknowledgement lost, delivered again, acknowledged
//
// Where to start:
//
//   - To start a broker, see [AMQP], [MQTT] and [Kafka], or [Shared] for use in TestMain.
//   - To create the queues and topics that a program expects, see [Broker.Declare],
//     [Broker.DeclareTopic], [Broker.DeclareExchange] and [Broker.Bind].
//   - To publish messages and wait for the program, see [Broker.Publish], [Broker.PublishWith],
//     [Broker.WaitIdle] and [Broker.WaitConsumers].
//   - To inspect a queue or topic, see [Broker.Messages], [Broker.Bodies] and [Broker.Properties].
//   - To test a publisher, see [Broker.DropAt], [Broker.RefusePublish] and [Broker.Block].
//   - To test a consumer, see [Broker.DropAt], [Broker.Redeliver], [Broker.CancelConsumers],
//     [Broker.CloseChannels] and [Broker.Rebalance].
//   - To test reconnection, see [Broker.DropConnections], [Broker.Restart] and [Broker.Stop].
//   - To make messages expire, see [Broker.Advance].
//
// A test fails if a fault requested with DropAt, Redeliver or RefusePublish never takes effect, or
// if it calls a method that the broker's protocol does not support.
//
// When running in real time, Messages and the methods that wait for a condition first wait until
// clients have been quiet for about 10 ms, so that they see data that was still in flight. Time
// during which another goroutine in the process is running or runnable does not count as quiet. The
// wait is bounded, so it ends even if clients keep sending or goroutines stay busy. This heuristic
// cannot detect a program that is blocked on something else, such as a timer or a database.
//
// # Virtual time
//
// Inside a testing/synctest bubble, a minute of retries takes no real time, and WaitIdle returns
// only when the program is blocked. The broker does not listen on a port in a bubble, so pass
// [Broker.Dial] to the client library:
//
//	amqp091.DialConfig(b.URL, amqp091.Config{Dial: b.Dial})
//	kgo.NewClient(kgo.SeedBrokers(b.Addr), kgo.Dialer(b.DialContext))
//	options.SetCustomOpenConnectionFn(func(*url.URL, paho.ClientOptions) (net.Conn, error) { return b.Dial("tcp", b.Addr) })
//
// The program's goroutines must exit when t.Context is cancelled. Virtual time does not advance
// while a goroutine is waiting for a sync.Mutex, so a library that holds a mutex while it waits for
// the broker may hang in a bubble.
//
// # Limits
//
// The broker does not support TLS, additional users or additional virtual hosts, and Messages does
// not return MQTT retained messages.
//
// The timeline identifies messages by their bodies, so give each message a unique body. It records
// what clients sent and received, but does not show that a message expired or was unroutable. If a
// consumer acknowledges a message twice, its channel is closed and the timeline shows this, but
// that alone does not fail the test.
package mqtest
