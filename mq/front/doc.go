// Package front contains the code shared by the AMQP, MQTT and Kafka servers. A [Door] accepts
// client connections, and a [Gateway] keeps the server registered with the queue by sending
// keep-alives.
package front
