package historyfile

import (
	"bytes"
	"regexp"

	"quorumlab/internal/checkers/notation"
	"quorumlab/internal/text/userfile"
)

var (
	// logLine matches the start of a line in Jepsen's history.txt: the process, type and operation,
	// separated by tabs or spaces. The value and an optional error follow. Lines from Jepsen's own
	// log have an additional prefix.
	logLine = regexp.MustCompile(`^(?:.*\bjepsen\.util\s+-\s+)?\s*:?([\w-]+)\s+:(invoke|ok|fail|info)\s+:?([\w./?!*+-]+)(?:\s+|$)`)
	// malformedLine matches a line that looks like a corrupted operation. Such a line is never
	// treated as the continuation of a multi-line error.
	malformedLine = regexp.MustCompile(`^\d+\s+:?(invoke|ok|fail|info|:)|^:(invoke|ok|fail|info)\s`)
)

// logStart is the maximum length in bytes of the prefix that precedes the operation's value on a
// line of a Jepsen log.
const logStart = 200

func isLog(start []byte) bool { return logLine.Match(firstLine(start[:min(len(start), logStart)])) }

func (f *File) splitLog() ([]row, error) {
	var rows []row
	number, inError := 0, false // an error message may span multiple lines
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
		case unanswered && (err != nil || !isInteger(string(found[1]))): // for example, a free-form message from the nemesis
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

// logValue parses the first EDN value in text, and reports whether more text follows it.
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
