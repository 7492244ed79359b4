package historyfile

import (
	"cmp"
	"encoding/json"
	"fmt"
	"regexp"

	"quorumlab/internal/checkers/notation"
	"quorumlab/internal/text/userfile"
)

var ednStart = regexp.MustCompile(`^[\s,\[(]*(;[^\n]*\s*)*[\s,\[(]*(#[\w.$/-]+\s*)?\{\s*:`)

// isEDN reports whether start begins with an EDN map whose first key is a keyword.
func isEDN(start []byte) bool { return ednStart.Match(start[:min(len(start), 1<<12)]) }

// raw is the undecoded text of a value. Lists and objects are decoded lazily, because error values
// are never needed and transactions have their own faster parser.
type raw struct {
	text []byte
	edn  bool
}

// decoded parses value if it is still undecoded JSON or EDN text (type raw), and otherwise returns
// it unchanged.
func decoded(value any) (any, error) {
	r, isRaw := value.(raw)
	switch {
	case !isRaw:
		return value, nil
	case !r.edn:
		return JSONValue(r.text)
	}
	scanner := notation.Scanner{Text: r.text}
	value = scanner.EDN()
	return value, scanner.Err
}

// lazily decodes scalar values immediately, and returns composite values as a raw for later
// decoding.
func lazily(text []byte, edn bool) (any, error) {
	switch c := text[0]; {
	case c == '[' || c == '(' || c == '{' || c == '#':
		return raw{text, edn}, nil
	case !edn && (c == '-' || c >= '0' && c <= '9'): // the enclosing JSON object has already been validated
		return json.Number(text), nil
	}
	return decoded(raw{text, edn})
}

// eachObject calls visit for each top-level object in text.
func eachObject(text []byte, edn bool, visit func(line int, object []byte) error) error {
	splitter := notation.Splitter{EDN: edn}
	for {
		advance, found, err := splitter.Split(text, true)
		if err != nil || found == nil {
			return err
		}
		if err := visit(splitter.Line, found); err != nil {
			return err
		}
		text = text[advance:]
	}
}

// splitObjects converts each top-level JSON or EDN object in the file to a row.
func (f *File) splitObjects(edn bool) ([]row, error) {
	count := 0
	err := eachObject(f.text, edn, func(int, []byte) error {
		count++
		if count > maxRecords {
			return errTooManyRecords
		}
		return nil
	})
	if err != nil {
		return nil, err
	}
	rows := make([]row, 0, min(count, 1<<20))
	err = eachObject(f.text, edn, func(line int, object []byte) error {
		if !edn && !json.Valid(object) {
			return invalidJSON(line, object)
		}
		fields, err := fieldsOf(object, edn)
		if err == nil {
			var r row
			if r, err = f.newRow(line, fields); err == nil {
				rows = append(rows, r)
				return nil
			}
		}
		return userfile.Errorf(line, "%w", err)
	})
	return rows, err
}

// fieldsOf parses a JSON or EDN object into a map of its fields.
func fieldsOf(text []byte, edn bool) (map[string]any, error) {
	fields := make(map[string]any, 8)
	scanner := notation.Scanner{Text: text}
	var problem error
	scanner.Object(func(name []byte) {
		value := scanner.Raw()
		if problem != nil || len(value) == 0 {
			return
		}
		if _, twice := fields[string(name)]; twice {
			problem = fmt.Errorf("%s: duplicate field", name)
		} else if fields[string(name)], problem = lazily(value, edn); problem != nil {
			problem = fmt.Errorf("%s: %w", name, problem)
		}
	})
	return fields, cmp.Or(problem, scanner.Err)
}
