package orders

import (
	"fmt"
	"strconv"

	"quorumlab/docs/exercises/orders/shop"
)

// collisionID is the ID offset for the pairs of orders that are designed to collide under a poor
// idempotency key. It ensures that neither their IDs nor the IDs derived from them occur in any
// other run.
const collisionID = 20_000_000

// collisions generates pairs of orders that receive the same idempotency key if the key
// concatenates their fields without a separator, sums their fields, or keeps only the last digits
// or bits of the ID.
var collisions = []func(id int) [2]shop.Order{
	func(id int) [2]shop.Order { return pair(id, "Ada", 1500, 10*id+1, "Ada", 500) },
	func(id int) [2]shop.Order { return pair(id, "Ada", 5003, prefixed(3, id), "Ada", 500) },
	func(id int) [2]shop.Order { return pair(id, "2Go", 500, 10*id+2, "Go", 500) },
	func(id int) [2]shop.Order { return pair(id, "Studio 4", 500, prefixed(4, id), "Studio ", 500) },
	func(id int) [2]shop.Order { return pair(id, "Ada", 501, id+1, "Ada", 500) },
	// These IDs differ by a multiple of both 2^16 and one million.
	func(id int) [2]shop.Order { return pair(id, "Ada", 500, id+1<<16*15_625, "Ada", 500) },
}

func pair(id int, customer string, cents, otherID int, otherCustomer string, otherCents int) [2]shop.Order {
	return [2]shop.Order{{ID: id, Customer: customer, Cents: cents}, {ID: otherID, Customer: otherCustomer, Cents: otherCents}}
}

// prefixed returns id with the given decimal digit prepended.
func prefixed(digit, id int) int {
	longer, _ := strconv.Atoi(fmt.Sprintf("%d%d", digit, id)) // always a valid number
	return longer
}
