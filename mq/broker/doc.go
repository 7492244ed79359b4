// Package broker makes the message queue in package mq available to goroutines, such as the servers
// that speak AMQP, MQTT or the Kafka protocol to real clients. [Start] starts one server of a
// replicated queue, and [Memory] is an unreplicated in-memory queue for tests.
//
// Use Do to propose commands, and Watch to learn when messages may be available:
//
//	stop := b.Watch("tasks", wake)
//	b.Do(mq.Receive{Queue: "tasks", Consumer: 1, Max: 10}, func(answer []byte, err error) {
//		...
//	})
//
// Call Watch before Do. Otherwise, a message that arrives between an empty response and the call to
// Watch would go unnoticed.
//
// Commands that arrive while earlier commands are being replicated are combined into a single log
// entry ([mq.Batch]), so throughput increases with load. When hundreds of commands arrive together,
// a batch may wait a few milliseconds to fill up.
//
// All callbacks passed to a broker run sequentially on a dedicated goroutine, and may call the
// broker's methods.
package broker
