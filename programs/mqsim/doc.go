// Package mqsim tests AMQP, MQTT and Kafka producers and consumers against a broker that fails, in
// runs that can be reproduced from a seed. This is the test from examples/orders:
//
//	func testOrders(t *testing.T, protocol, mistake string) {
//		mqsim.Test(t, mqsim.System{
//			Programs: programs.Named{
//				"shop":    programs.Command(".", "shop", protocol, mistake),
//				"billing": programs.Command(".", "billing", protocol, mistake),
//			},
//			Request: func(n int) error {
//				answer, err := http.Post(fmt.Sprint("http://shop:8080/orders/", n), "", nil)
//				if err != nil {
//					return err
//				}
//				defer answer.Body.Close()
//				if answer.StatusCode != http.StatusOK {
//					return fmt.Errorf("the shop answered %s", answer.Status)
//				}
//				return nil
//			},
//			Check: func(end mqsim.End) error {
//				db, _ := sql.Open("sqlite", end.Path("billing", "orders.db"))
//				defer db.Close()
//				for _, n := range end.Accepted {
//					var charges int
//					if err := db.QueryRow("SELECT count(*) FROM charges WHERE id = ?", n).Scan(&charges); err != nil {
//						return err
//					} else if charges != 1 {
//						return fmt.Errorf("order %d was charged %d times", n, charges)
//					}
//				}
//				return nil
//			},
//		})
//	}
//
// The programs run unmodified on simulated machines; see package programs. On every machine,
// localhost:5672 (user guest, password guest), localhost:1883 and localhost:9092 are forwarded to a
// three-server "quorumlab serve" cluster. The host names rabbitmq, mosquitto and kafka also reach
// this broker, unless a program has the same name. Each seed determines the run's [Faults], its
// requests, and the speed of the disks and network.
//
// # Checks
//
// [System.Check] verifies the application's own guarantees. The following checks are built in:
//
//   - Something Is Tested: at least one request succeeded, and a message was published and
//     delivered.
//   - Requests Succeed: requests succeed again after the faults.
//   - Consumers Return: the broker has as many consumers as it had before the faults.
//   - Queues Drain: every queue, subscription or group that has had a consumer becomes empty, or
//     keeps making progress if programs keep publishing. Dead-letter queues are exempt, as are
//     queues that a program has replaced with a queue under a new name.
//   - Known Deliveries: AMQP consumers settle only deliveries that are outstanding on their
//     channel.
//   - Publishers Return: publishing resumes after the faults. If the system has a Check but no
//     Request function, the programs may stop publishing once their last message has received a
//     response.
//   - No Message Lost: every confirmed message is acknowledged, dead-lettered, dropped
//     intentionally, or waiting in a queue that no program reads.
//
// A panic also fails the run, unless [System.RestartAfterPanic] is set.
//
// # Lost messages
//
// The No Message Lost check, which [System.AllowLoss] disables, detects these cases:
//
//   - A durable queue is also auto-delete, and is deleted with messages in it, or misses messages
//     before it is declared again.
//   - A broker restart loses a message that is not persistent, or whose queue is not durable.
//   - A Kafka group that had members during Startup commits past a record that no consumer
//     received.
//
// A message counts as dropped intentionally if it expires, overflows its queue, is rejected or
// purged, or has no subscriber. The same applies to messages for a consumer that uses auto-ack or
// QoS 0, an MQTT session that ends, or a queue that is declared as temporary: exclusive, with
// x-expires, or auto-delete and not durable. The report mentions such drops, but only Check can
// decide whether they are bugs. A loss goes undetected if a consumer settles another message with
// the same body.
//
// # The report
//
// A failing run is shrunk, and the report traces the messages that the error refers to:
//
//	17 published, confirmed, delivered, written, (billing lost its connection after a sync at
//	orders.go:89), left unacknowledged, delivered again, written again, acknowledged
//
// The report also shows what the broker did, such as "reached no queue" or "deleted with the queue
// orders", and lists any Kafka offsets that moved backwards. It ends with a suggested fix.
//
// Source locations refer to the program's code. If a library's goroutine made the call, the
// location includes the library's directory. Messages are identified by their bodies. "Written"
// means that the consumer synced a file while the message was its oldest unsettled delivery; this
// step is no longer shown once a consumer has acknowledged a message without a sync. With
// -artifacts, the test writes each program's log, and an HTML page that replays the run with a
// diagram of the queue. After three seeds have failed, the remaining seeds are skipped unless
// -seeds is set.
//
// # Stores
//
// A program may use files, or an embedded database written in pure Go, such as modernc.org/sqlite.
// Check reads copies of the files; see [End.Path]. SQLite keeps its locks in package variables, so
// a program that uses it must be a [programs.Command]. PostgreSQL, MySQL, Redis and anything that
// uses cgo cannot run in the simulator. Substitute SQLite through database/sql, or use package
// mq/mqtest with the real database.
//
// The test's variables survive all crashes, so a [programs.Func] can use them to model an external
// system, such as a payment provider. Do not hold one of the test's locks during a call that a
// crash may interrupt.
//
// # Limits
//
// If all servers crash, the broker loses AMQP messages that are not persistent or whose queue is
// not durable, as RabbitMQ does. However, it loses only messages that were due for delivery in the
// two seconds before the crash, and never loses queues or exchanges. The broker does not support
// TLS. Its leader sends fewer heartbeats than in "quorumlab serve", so a failover may take half a
// second. No faults are injected during Startup. When a program crashes, it leaves its Kafka group
// immediately. The Queues Drain check ignores a Kafka partition until the group's first commit.
package mqsim
