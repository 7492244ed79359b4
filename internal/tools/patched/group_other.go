//go:build !unix

package patched

import "os/exec"

// withChildren returns c unchanged on systems without process groups.
func withChildren(c *exec.Cmd) *exec.Cmd { return c }
