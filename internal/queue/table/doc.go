// Package table encodes and decodes AMQP 0-9-1 field tables, which carry message headers and
// declaration arguments. It follows §4.2.5.5 of the specification, but uses the field types of
// RabbitMQ and its clients.
//
// A [Value] stays in encoded form until it is needed, so values of any type can be passed through
// unchanged.
package table
