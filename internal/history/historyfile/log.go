package historyfile

import (
	"bytes"
	"regexp"

	"quorumlab/internal/history/notation"
	"quorumlab/internal/text/userfile"
)

var (
	// logLine is the beginning of a line of history.txt: process, type and operation, separated by
	// tabs or spaces. The value and an error follow. Jepsen's own log has a prefix before it.
	logLine = regexp.MustCompile(`^(?:.*\bjepsen\.util\s+-\s+)?\s*:?([\w-]+)\s+:(invoke|ok|fail|info)\s+:?([\w./?!*+-]+)(?:\s+|$)`)
	// malformedLine may have been an operation, so it is never taken for a part of an error.
	malformedLine = regexp.MustCompile(`^\d+\s+:?(invoke|ok|fail|info|:)|^:(invoke|ok|fail|info)\s`)
)

// logStart is the number of bytes of a line that come before its value, at most.
const logStart = 200

func isLog(start []byte) bool { return logLine.Match(firstLine(start[:min(len(start), logStart)])) }

func (f *File) splitLog() ([]row, error) {
	var rows []row
	number, inError := 0, false // An error may have several lines.
	for line := range bytes.Lines(f.text) {
		number++
		line = bytes.TrimSpace(line)
		found := logLine.FindSubmatch(line[:min(len(line), logStart)])
		switch {
		case len(line) == 0 || found == nil && inError && !malformedLine.Match(line):
			continue
		case found == nil:
			return nil, userfile.Errorf(number, "%q is not of the form PROCESS :TYPE :F VALUE", notation.Excerpt(line))
		}
		written, failure, _ := bytes.Cut(line[len(found[0]):], []byte("\t"))
		kind := string(found[2])
		value, rest, err := logValue(written)
		switch unanswered := kind == "info" || kind == "fail"; {
		case unanswered && (err != nil || !isInteger(string(found[1]))): // such as a sentence of the nemesis
			inError = true
			if err != nil || rest {
				value = string(written)
			}
		case err != nil || rest && !unanswered:
			return nil, userfile.Errorf(number, "value: %q is not valid EDN", notation.Excerpt(written))
		default:
			inError = rest || len(failure) > 0
		}
		r, err := f.newRow(number, map[string]any{"process": string(found[1]), "type": kind, "f": string(found[3]), "value": value})
		if err != nil {
			return nil, userfile.Errorf(number, "%w", err)
		}
		rows = append(rows, r)
	}
	return rows, nil
}

// logValue returns the first value of a text, and whether anything follows.
func logValue(text []byte) (value any, rest bool, err error) {
	scanner := notation.Scanner{Text: text}
	if scanner.AtEnd() {
		return nil, false, nil
	}
	first := scanner.Raw()
	if scanner.Err != nil {
		return nil, false, scanner.Err
	}
	value, err = lazily(first, true)
	return value, !scanner.AtEnd(), err
}
