package historyfile

import (
	"bytes"
	"encoding/csv"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"regexp"
	"strings"

	"quorumlab/internal/history/notation"
	"quorumlab/internal/text/userfile"
)

// isInteger reports whether a text is an integer in its usual form.
func isInteger(text string) bool {
	digits := strings.TrimPrefix(text, "-")
	return text == "0" || digits != "" && digits[0] != '0' && !strings.ContainsFunc(digits, func(r rune) bool { return r < '0' || r > '9' })
}

// maxTitle is the maximum number of lines before the header.
const maxTitle = 20

// header finds the first line that names a client and an operation, and returns how many
// bytes and lines are before it. Spreadsheets often have a title above the header.
func header(text []byte) (start, lines int, comma rune, err error) {
	for line := range bytes.Lines(text) {
		for _, comma := range []rune{',', ';', '\t', '|'} {
			found := 0
			for name := range strings.SplitSeq(string(line), string(comma)) {
				switch fieldNames[fold(strings.Trim(strings.TrimSpace(name), `"`))] {
				case "client", "op":
					found++
				}
			}
			if found > 1 {
				return start, lines, comma, nil
			}
		}
		start += len(line)
		lines++
		if lines == maxTitle {
			break
		}
	}
	return 0, 0, 0, userfile.Errorf(1, "%q is neither JSON, EDN nor the header of a CSV file, such as client,op,key,in,out,call,return,outcome",
		notation.Excerpt(text))
}

func (f *File) splitCSV() ([]row, error) {
	text := f.text
	start, before, comma, err := header(text)
	if err != nil {
		return nil, err
	}
	cells := csv.NewReader(bytes.NewReader(text[start:]))
	cells.Comma, cells.FieldsPerRecord = comma, -1
	titles, _, _ := bytes.Cut(text[start:], []byte("\n"))
	cells.TrimLeadingSpace = bytes.Contains(titles, []byte(string(comma)+" ")) // it is written "a, b"
	names, err := cells.Read()
	if err != nil {
		return nil, csvError(err, before)
	}
	var rows []row
	keys := make(map[string]string) // as they were last written, by their text without spaces
	for {
		values, err := cells.Read()
		if errors.Is(err, io.EOF) {
			break
		}
		if err != nil {
			return nil, csvError(err, before)
		}
		line, _ := cells.FieldPos(0)
		line += before
		if strings.TrimSpace(strings.Join(values, "")) == "" {
			continue // an empty row
		}
		if len(values) != len(names) {
			return nil, userfile.Errorf(line, "the header has %d columns, but this line has %d", len(names), len(values))
		}
		fields := make(map[string]any)
		for i, name := range names {
			if strings.TrimSpace(values[i]) == "" {
				continue
			}
			if _, twice := fields[name]; twice {
				return nil, userfile.Errorf(before+1, "column %q is there twice", name)
			}
			if fields[name], err = cell(values[i]); err != nil {
				return nil, userfile.Errorf(line, "%s: %w", name, err)
			}
		}
		r, err := f.newRow(line, fields)
		if err != nil {
			return nil, userfile.Errorf(line, "%w", err)
		}
		r.table = true
		rows = append(rows, r)
		key := KeyText(r.fields["key"])
		if other, known := keys[strings.TrimSpace(key)]; known && other != key {
			f.drop(line, "the keys %.40q and %.40q differ only in spaces; remove them, or rename one key", other, key)
		}
		keys[strings.TrimSpace(key)] = key
		for _, name := range []string{"call", "return", "time", "key", "in", "out", "value"} {
			if text, _ := r.fields[name].(string); strings.Contains(text, "E+") && rounded.MatchString(text) {
				f.drop(line, "%s: a spreadsheet may have rounded %s; save the column with all digits", name, text)
			}
		}
	}
	if len(rows) == 0 {
		return nil, userfile.Errorf(before+2, "missing, the file has only a header")
	}
	if comma != ',' {
		return rows, checkPoints(rows)
	}
	return rows, nil
}

var (
	thousands = regexp.MustCompile(`^-?[1-9]\d{0,2}(\.\d{3})+$`)
	// rounded is how spreadsheets save numbers of more than 11 digits, unless the column has a format.
	rounded = regexp.MustCompile(`^-?[1-9]([.,]\d{1,5})?E\+(1[1-9]|[2-9]\d)$`)
)

// checkPoints rejects times whose points may separate thousands, as they do where spreadsheets
// don't put commas between cells. One time that can only be a fraction settles the question.
func checkPoints(rows []row) (err error) {
	for _, r := range rows {
		for _, field := range []string{"call", "return", "time"} {
			switch text := strings.TrimSpace(KeyText(r.fields[field])); {
			case !thousands.MatchString(text):
				if strings.Contains(text, ".") {
					return nil
				}
			case err == nil:
				err = userfile.Errorf(r.line, "%s: %s is ambiguous, because the point may separate thousands; write %s, or add a unit such as ms to all times",
					field, text, strings.ReplaceAll(text, ".", ""))
			}
		}
	}
	return err
}

func csvError(err error, before int) error {
	var parse *csv.ParseError
	if errors.As(err, &parse) {
		return userfile.Errorf(before+parse.Line, "%w", parse.Err)
	}
	return err
}

// cell returns the value of a cell. Cells have no types, so all whole numbers are
// integers, and the rest is text. Some programs write 1.0 for an integer if the column has
// empty cells. It is a number too, and no value.
func cell(text string) (any, error) {
	switch {
	case isInteger(text) || strings.HasSuffix(text, ".0") && isInteger(text[:len(text)-2]):
		return json.Number(text), nil
	case strings.EqualFold(text, "null") || strings.EqualFold(text, "nil"):
		return nil, fmt.Errorf("%s could be a text or no value; leave the cell empty for no value", text)
	case strings.HasPrefix(text, "[") && strings.HasSuffix(text, "]") && json.Valid([]byte(text)):
		return JSONValue([]byte(text))
	case strings.EqualFold(text, "true") || strings.EqualFold(text, "false"):
		return strings.EqualFold(text, "true"), nil
	}
	return text, nil
}
