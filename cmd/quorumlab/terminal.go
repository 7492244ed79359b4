package main

import (
	"io"
	"os"

	"golang.org/x/term"

	"quorumlab/internal/text/wrap"
	"quorumlab/linearizability"
)

// isTerminal reports whether w is a terminal. Colours are used only on terminals.
func isTerminal(w io.Writer) bool {
	file, ok := w.(*os.File)
	return ok && term.IsTerminal(int(file.Fd()))
}

// terminalColumns returns the width of the terminal w, or 0 if w is not a terminal.
func terminalColumns(w io.Writer) int {
	if !isTerminal(w) {
		return 0
	}
	columns, _, err := term.GetSize(int(w.(*os.File).Fd()))
	if err != nil || columns <= 0 {
		return helpColumns
	}
	return columns
}

// fitTerminal wraps text into lines of at most width characters. It does not wrap if width is too
// small to hold a few words, which includes the case where the output is not a terminal.
func fitTerminal(text string, width int) []string {
	const minWidth = 20
	if width < minWidth {
		return []string{text}
	}
	return wrap.Lines(text, width)
}

// ANSI escape sequences.
const (
	clearLine = "\r\x1b[K"
	red       = "\x1b[1;31m"
	green     = "\x1b[32m"
	yellow    = "\x1b[1;33m"
	plain     = "\x1b[0m"
)

// paint colours a verdict if w is a terminal that supports colour and the user has not set NO_COLOR
// (see no-color.org).
func paint(w io.Writer, verdict string) string {
	if !isTerminal(w) || os.Getenv("NO_COLOR") != "" || os.Getenv("TERM") == "dumb" {
		return verdict
	}
	return colourVerdict(verdict)
}

func colourVerdict(verdict string) string {
	switch verdict {
	case linearizability.VerdictOK.String():
		return green + verdict + plain
	case linearizability.VerdictViolation.String():
		return red + verdict + plain
	}
	return yellow + verdict + plain
}
