package historyfile

import (
	"bytes"
	"errors"
	"regexp"

	"quorumlab/internal/checkers/position"
	"quorumlab/internal/text/strictjson"
	"quorumlab/internal/text/userfile"
	"quorumlab/linearizability"
)

// firstLine returns the first non-blank line of text, with surrounding whitespace removed.
func firstLine(text []byte) []byte {
	line, _, _ := bytes.Cut(bytes.TrimSpace(text), []byte("\n"))
	return bytes.TrimSpace(line)
}

// isPlain reports whether text starts with an operation in the native format of package
// linearizability, whose reader is faster and stricter than the general parser.
func isPlain(text []byte) bool {
	_, err := linearizability.ReadHistory(bytes.NewReader(firstLine(text)))
	return err == nil
}

// readPlain parses text in the native format of package linearizability. The lines argument gives
// each operation's line number in the original file. If it is nil, text is the original file, and
// may contain blank lines.
func readPlain(text []byte, lines []int) (*Objects, error) {
	if lines == nil {
		number, blank := 0, false
		for line := range bytes.Lines(text) {
			number++
			if len(bytes.TrimSpace(line)) > 0 {
				lines = append(lines, number)
			}
			blank = blank || len(lines) < number
		}
		if blank {
			text = bytes.TrimSpace(blankLines.ReplaceAll(text, []byte("\n")))
		}
	}
	h, err := linearizability.ReadHistory(bytes.NewReader(text))
	if err != nil {
		return nil, position.InFile(err, lines)
	}
	return &Objects{History: h, Lines: lines, text: text}, nil
}

var (
	blankLines = regexp.MustCompile(`\n\s*\n`)
	plainLine  = regexp.MustCompile(`"call"\s*:.*"outcome"\s*:`)
	incrLine   = regexp.MustCompile(`(?i)"op"\s*:\s*"incr"`)
)

// preferPlain chooses which parse error to report. If the file appears to be in the native JSON
// Lines format of package linearizability, it returns the error from that package's stricter reader
// instead of err, the general parser's error.
func (f *File) preferPlain(err error) error {
	line := firstLine(f.text)
	_, unknown := errors.AsType[unknownFieldError](err)
	if err == nil || len(f.names) > 0 || !bytes.HasPrefix(line, []byte("{")) || !bytes.HasSuffix(line, []byte("}")) || !plainLine.Match(line) && !unknown {
		return err
	}
	// Keep the general parser's error if the one from package linearizability would be misleading.
	// That package's reader rejects time and client types that this package accepts, and stops
	// early at operations from other workloads.
	_, strict := readPlain(f.text, nil)
	if _, invalid := errors.AsType[syntaxError](err); invalid && len(line) < 1<<18 && userfile.LineOf(strict) == userfile.LineOf(err) {
		return err
	}
	if strict == nil || isMistyped(strict) || userfile.LineOf(strict) < userfile.LineOf(err) {
		return err
	}
	return strict
}

// isMistyped reports whether err, from package linearizability's reader, means that a field has the
// wrong JSON type.
func isMistyped(err error) bool {
	mistyped, ok := errors.AsType[strictjson.MistypedError](err)
	return ok && mistyped.Field != ""
}

// Increments returns a function that reports whether an Add operation appeared in the file as an
// incr, which returns the new value rather than the old value.
func (o *Objects) Increments() func(linearizability.Operation) bool {
	found, i := make(map[[2]int64]bool), 0
	for line := range bytes.Lines(o.text) {
		if i == len(o.History) {
			break
		}
		if _, adds := o.History[i].Input.(linearizability.Add); adds && incrLine.Match(line) {
			found[[2]int64{int64(o.History[i].Client), o.History[i].Call}] = true
		}
		i++
	}
	return func(op linearizability.Operation) bool { return found[[2]int64{int64(op.Client), op.Call}] }
}
