package conformance_test

import (
	"fmt"

	"quorumlab/scenarios/conformance"
)

// A service that keeps everything in the memory of one server soon fails.
func ExamplePart_Grade() {
	part := conformance.Parts()[6]
	fmt.Println(part.Name, part.Grade(implementation(memory)).Points())
	// Output:
	// follower-crash 0
}
