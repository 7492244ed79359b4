package orders

import (
	"fmt"
	"strconv"

	"quorumlab/docs/exercises/orders/shop"
)

// collisionID is added to the ID of a twin. Neither that nor the IDs that are derived from it occur in another run.
const collisionID = 20_000_000

// collisions are pairs of orders that get the same key if it joins their fields without a separator, adds them, or
// keeps only the last digits or bits of the ID.
var collisions = []func(id int) [2]shop.Order{
	func(id int) [2]shop.Order { return pair(id, "Ada", 1500, 10*id+1, "Ada", 500) },
	func(id int) [2]shop.Order { return pair(id, "Ada", 5003, prefixed(3, id), "Ada", 500) },
	func(id int) [2]shop.Order { return pair(id, "2Go", 500, 10*id+2, "Go", 500) },
	func(id int) [2]shop.Order { return pair(id, "Studio 4", 500, prefixed(4, id), "Studio ", 500) },
	func(id int) [2]shop.Order { return pair(id, "Ada", 501, id+1, "Ada", 500) },
	func(id int) [2]shop.Order { return pair(id, "Ada", 500, id+1<<16*15_625, "Ada", 500) }, // a multiple of a million too
}

func pair(id int, customer string, cents, otherID int, otherCustomer string, otherCents int) [2]shop.Order {
	return [2]shop.Order{{ID: id, Customer: customer, Cents: cents}, {ID: otherID, Customer: otherCustomer, Cents: otherCents}}
}

// prefixed returns an ID with another digit in front.
func prefixed(digit, id int) int {
	longer, _ := strconv.Atoi(fmt.Sprintf("%d%d", digit, id)) // it is a number
	return longer
}
