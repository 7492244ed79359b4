package explore_test

import (
	"fmt"

	"quorumlab/scenarios/explore"
)

// Two proposers and one acceptor choose a single value under every message order.
func Example() {
	fmt.Println(explore.Search(explore.Synod(2, 1, 0, 0), explore.Bounds{}))
	// Output:
	// 50 states; no violation in any schedule (all reachable states were found within 8 steps)
}
