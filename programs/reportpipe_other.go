//go:build !linux

package programs

import (
	"io"
	"os"
)

// reportPipe exists so that the package compiles on other operating systems. Programs run only on
// Linux.
func reportPipe() (r io.ReadCloser, w *os.File, err error) { return os.Pipe() }
