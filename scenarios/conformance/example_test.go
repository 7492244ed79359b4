package conformance_test

import (
	"fmt"

	"quorumlab/scenarios/conformance"
)

// A service that keeps its state in one server's memory earns no points in a part that crashes servers.
func ExamplePart_Grade() {
	part := conformance.Parts()[6]
	fmt.Println(part.Name, part.Grade(implementation(memory)).Points())
	// Output:
	// follower-crash 0
}
