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

	"quorumlab/internal/checkers/notation"
	"quorumlab/internal/text/userfile"
)

// isInteger reports whether text is a decimal integer with no leading zeros or plus sign.
func isInteger(text string) bool {
	digits := strings.TrimPrefix(text, "-")
	return text == "0" || digits != "" && digits[0] != '0' && !strings.ContainsFunc(digits, func(r rune) bool { return r < '0' || r > '9' })
}

// maxTitle is the maximum number of lines to search for the CSV header.
const maxTitle = 20

// header finds the CSV header, which is the first line with columns for both the client and the
// operation. It returns the number of bytes and lines that precede the header, and the field
// separator. Spreadsheets often have a title above the header.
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
	return 0, 0, 0, userfile.Errorf(1, "unrecognised format at %q; want JSON, EDN, or CSV with a header such as client,op,key,in,out,call,return,outcome",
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
	cells.TrimLeadingSpace = bytes.Contains(titles, []byte(string(comma)+" ")) // the file puts a space after each separator
	names, err := cells.Read()
	if err != nil {
		return nil, csvError(err, before)
	}
	var rows []row
	keys := make(map[string]string) // maps each trimmed key to its most recent untrimmed spelling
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
			continue // skip empty rows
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
				return nil, userfile.Errorf(before+1, "duplicate column %q", name)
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
			f.drop(line, "the keys %.40q and %.40q differ only in whitespace; remove the whitespace or rename one key", other, key)
		}
		keys[strings.TrimSpace(key)] = key
		for _, name := range []string{"call", "return", "time", "key", "in", "out", "value"} {
			if text, _ := r.fields[name].(string); strings.Contains(text, "E+") && rounded.MatchString(text) {
				f.drop(line, "%s: a spreadsheet may have rounded %s; save the column with all digits", name, text)
			}
		}
	}
	if len(rows) == 0 {
		return nil, userfile.Errorf(before+2, "the file has a header but no operations")
	}
	if comma != ',' {
		return rows, checkPoints(rows)
	}
	return rows, nil
}

var (
	thousands = regexp.MustCompile(`^-?[1-9]\d{0,2}(\.\d{3})+$`)
	// rounded matches the scientific notation in which spreadsheets save numbers with more than 11
	// digits by default.
	rounded = regexp.MustCompile(`^-?[1-9]([.,]\d{1,5})?E\+(1[1-9]|[2-9]\d)$`)
)

// checkPoints rejects times such as 1.234, in which the dot could be a thousands separator. This is
// common in locales where spreadsheets do not separate cells with commas. If any time in the file
// can only be a decimal fraction, there is no ambiguity.
func checkPoints(rows []row) (err error) {
	for _, r := range rows {
		for _, field := range []string{"call", "return", "time"} {
			switch text := strings.TrimSpace(KeyText(r.fields[field])); {
			case !thousands.MatchString(text):
				if strings.Contains(text, ".") {
					return nil
				}
			case err == nil:
				err = userfile.Errorf(r.line, "%s: %s is ambiguous, because the dot may be a thousands separator; write %s, or add a unit such as ms to all times",
					field, text, strings.ReplaceAll(text, ".", ""))
			}
		}
	}
	return err
}

func csvError(err error, before int) error {
	if parse, ok := errors.AsType[*csv.ParseError](err); ok {
		return userfile.Errorf(before+parse.Line, "%w", parse.Err)
	}
	return err
}

// cell converts the text of a CSV cell to a value. Cells are untyped, so it recognises integers,
// booleans and JSON arrays, and treats anything else as a string. Some programs write the integer 1
// as 1.0 in columns that have empty cells, so that form is also treated as a number rather than a
// string.
func cell(text string) (any, error) {
	switch {
	case isInteger(text) || strings.HasSuffix(text, ".0") && isInteger(text[:len(text)-2]):
		return json.Number(text), nil
	case strings.EqualFold(text, "null") || strings.EqualFold(text, "nil"):
		return nil, fmt.Errorf("%s is ambiguous, because it could be a string or a missing value; leave the cell empty for a missing value", text)
	case strings.HasPrefix(text, "[") && strings.HasSuffix(text, "]") && json.Valid([]byte(text)):
		return JSONValue([]byte(text))
	case strings.EqualFold(text, "true") || strings.EqualFold(text, "false"):
		return strings.EqualFold(text, "true"), nil
	}
	return text, nil
}
