package main

import (
	"fmt"
	"io"
	"os"
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
	"golang.org/x/sys/unix"
)

// callOnTerminal runs the command on a new pseudo-terminal of 80 columns, and returns its output.
func callOnTerminal(t *testing.T, arguments ...string) string {
	screen, err := os.OpenFile("/dev/ptmx", os.O_RDWR|unix.O_NOCTTY, 0)
	if err != nil {
		t.Skipf("cannot open a pseudo-terminal: %v", err)
	}
	defer screen.Close()
	fd := int(screen.Fd())
	require.NoError(t, unix.IoctlSetPointerInt(fd, unix.TIOCSPTLCK, 0))
	require.NoError(t, unix.IoctlSetWinsize(fd, unix.TIOCSWINSZ, &unix.Winsize{Row: 50, Col: 80}))
	number, err := unix.IoctlGetUint32(fd, unix.TIOCGPTN)
	require.NoError(t, err)
	terminal, err := os.OpenFile(fmt.Sprint("/dev/pts/", number), os.O_RDWR|unix.O_NOCTTY, 0)
	require.NoError(t, err)

	shown := make(chan []byte, 1)
	go func() {
		text, _ := io.ReadAll(screen) // ends with EIO once the terminal is closed
		shown <- text
	}()
	var complaint strings.Builder
	code := run(arguments, terminal, &complaint)
	require.NoError(t, terminal.Close())
	require.Equal(t, exitOK, code, complaint.String())
	return strings.ReplaceAll(string(<-shown), "\r\n", "\n")
}

func TestListIsAbridgedOnlyOnTerminal(t *testing.T) {
	out := callOnTerminal(t, "list")
	assert.LessOrEqual(t, strings.Count(out, "\n"), 50, out)
	for _, s := range listedScenarios() {
		assert.Contains(t, out, "\n"+s.Name+" ")
	}
	_, hint, _ := strings.Cut(out, "list KIND")
	for _, k := range listKinds[1:] {
		assert.Contains(t, hint, k.name)
	}

	_, piped, _ := call("list")
	assert.Contains(t, piped, "\nvote-twice ", "piped output must include every list")
	assert.Contains(t, callOnTerminal(t, "list", "bugs"), "\nvote-twice ")
	_, object, _ := call("list", "--json")
	assert.Equal(t, object, callOnTerminal(t, "list", "--json"))
}
