package histories

import (
	"cmp"
	"encoding/json"
	"errors"
	"fmt"

	"quorumlab/internal/notation"
)

// object is the text of an object, with the line in which it begins.
type object struct {
	line int
	text []byte
}

// objects finds the outermost objects of a text.
func objects(text []byte, edn bool) ([]object, error) {
	var all []object
	splitter := notation.Splitter{EDN: edn}
	for {
		advance, found, err := splitter.Split(text, true)
		if err != nil || found == nil {
			return all, err
		}
		all = append(all, object{splitter.Line, found})
		text = text[advance:]
	}
}

// raw is the text of a value that has not been decoded.
type raw []byte

// splitObjects reads JSON or EDN.
func splitObjects(text []byte, edn, lazy bool) ([]row, error) {
	all, err := objects(text, edn)
	if err != nil {
		return nil, err
	}
	rows := make([]row, 0, len(all))
	for _, o := range all {
		fields, err := decode(o.text, edn, lazy)
		if err == nil {
			var r row
			if r, err = newRow(o.line, fields); err == nil {
				rows = append(rows, r)
				continue
			}
		}
		return nil, fmt.Errorf("line %d: %w", o.line, err)
	}
	return rows, nil
}

func decode(text []byte, edn, lazy bool) (fields map[string]any, err error) {
	switch {
	case lazy:
		return lazyFields(text, edn)
	case !edn:
		value, err := jsonValue(text)
		fields, _ = value.(map[string]any) // the text begins with a brace
		return fields, err
	}
	value, err := ednValue(text)
	fields, isMap := value.(map[string]any)
	if err == nil && !isMap {
		err = errors.New("want a map like {:type :invoke, ...}")
	}
	return fields, err
}

// lazyFields decodes an object except for the inputs and answers in it.
func lazyFields(text []byte, edn bool) (map[string]any, error) {
	fields := make(map[string]any, 8)
	scanner := notation.Scanner{Text: text}
	var problem error
	scanner.Object(func(name []byte) {
		value := scanner.Raw()
		known, isKnown := fieldNames[fold(string(name))]
		if problem != nil || len(value) == 0 || isKnown && known == "" {
			return
		}
		if _, twice := fields[string(name)]; twice {
			problem = fmt.Errorf("%s: given twice", name)
			return
		}
		var decoded any
		switch c := value[0]; {
		case string(value) == "nil" || string(value) == "null":
		case known == "value" || known == "in" || known == "out":
			if decoded = raw(value); c == '"' {
				decoded = word(value)
			}
		case c == '-' || c >= '0' && c <= '9':
			decoded = json.Number(value)
		case c == '"' || c == ':':
			decoded = word(value)
		case edn:
			decoded, problem = ednValue(value)
		default:
			decoded, problem = jsonValue(value)
		}
		fields[string(name)] = decoded
	})
	return fields, cmp.Or(problem, scanner.Err)
}
