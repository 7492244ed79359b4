package programs

import (
	"fmt"
	"io"
	"os"
	"time"
)

// quietFor is the delay before the first progress message, which is longer than a fully cached
// build takes. Later messages appear at intervals of progressEvery.
const (
	quietFor      = 5 * time.Second
	progressEvery = 20 * time.Second
)

// showProgress periodically prints a message that the test is still building, until stop is called.
func showProgress(out io.Writer, test string) (stop func()) {
	done, stopped := make(chan struct{}), make(chan struct{})
	go func() {
		defer close(stopped)
		began := time.Now()
		line := "building your packages and the standard library for the simulator. The first build takes a few minutes."
		for wait := quietFor; ; wait = progressEvery {
			select {
			case <-done:
				return
			case <-time.After(wait):
			}
			fmt.Fprintf(out, "%s: %s\n", test, line)
			line = fmt.Sprintf("still building after %v", time.Since(began).Round(time.Second)+progressEvery)
		}
	}()
	return func() {
		close(done)
		<-stopped
	}
}

// terminal writes directly to the user's terminal, falling back to standard output. This is
// necessary because go test, when given package arguments, buffers a package's output until its
// tests finish.
type terminal struct{}

func (terminal) Write(text []byte) (int, error) {
	f, err := os.OpenFile("/dev/tty", os.O_WRONLY, 0)
	if err != nil {
		return os.Stdout.Write(text)
	}
	defer f.Close()
	return f.Write(text)
}
