//go:build !quorumlab

package expect

// Enabled reports whether the program was built for the simulator. Use it to avoid evaluating an
// expensive condition in production.
const Enabled = false

var simulator receiver
