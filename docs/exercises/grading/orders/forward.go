// Package orders provides the grader for the exercise in docs/exercises/orders, in which a producer
// and a consumer must charge every order exactly once. The solution subdirectory contains a
// reference solution, and [quorumlab/internal/grading/orders] contains the grader's implementation.
package orders

import (
	"io/fs"
	"testing"

	"quorumlab/docs/exercises/grading"
	"quorumlab/docs/exercises/orders/shop"
	"quorumlab/internal/grading/orders"
)

// Parts returns one part for each stage of the exercise, to be passed to [grading.Test]. Each part
// requires the previous part to pass. The produce and consume arguments are the student's functions,
// and source contains their Go files, which the grader inspects for package-level variables.
func Parts(t *testing.T, source fs.FS, produce func(shop.Outbox, shop.Queue), consume func(shop.Queue, shop.Bank)) []grading.Part {
	return orders.Parts(t, source, produce, consume)
}
