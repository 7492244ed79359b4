//go:build !quorumlab

package programs

import "testing"

// serve fails the test, because programs can run only in a binary that was built with the overlay.
func serve(t *testing.T, _ Cluster, _ int) {
	t.Fatalf("%s is set, but this test binary was not built with the overlay; unset it", inProcess)
}
