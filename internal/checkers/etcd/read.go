package etcd

import (
	"bufio"
	"errors"
	"fmt"
	"hash/fnv"
	"io"
	"regexp"
	"strconv"

	"quorumlab/internal/checkers/notation"
)

// maxOperations is the maximum number of operations and watches in a history.
const maxOperations = 50_000_000

// Add reads an operations.json or watch.json file from an etcd robustness report, and appends its
// contents to the history. A report contains these files for each client. The name identifies the
// file in violation messages. Errors include the line number.
func (h *History) Add(r io.Reader, name string) error {
	h.files = append(h.files, name)
	if h.ids == nil {
		h.ids = map[string]int32{"": 0}
		h.texts = []string{""}
	}
	var splitter notation.Splitter
	objects := bufio.NewScanner(r)
	objects.Buffer(make([]byte, 1<<16), 2*notation.MaxBytes)
	objects.Split(splitter.Split)
	for objects.Scan() {
		s := notation.Scanner{Text: objects.Bytes()}
		o := operation{line: int32(splitter.Line), file: int32(len(h.files) - 1)}
		h.line = splitter.Line
		if len(h.operations)+len(h.watches) == maxOperations {
			return fmt.Errorf("line %d: more than %d operations; check a smaller portion of the report", h.line, maxOperations)
		}
		w := watch{line: o.line, file: o.file}
		isWatch := h.read(&s, &o, &w)
		if s.Err == nil && o.ret < o.call && !o.unknown {
			s.Err = fmt.Errorf("return time %d is earlier than call time %d", o.ret, o.call)
		}
		if s.Err != nil {
			return fmt.Errorf("line %d: %w", splitter.Line, s.Err)
		}
		if isWatch {
			h.watches = append(h.watches, w)
		} else {
			h.noteUnchecked(&o)
			h.operations = append(h.operations, o)
		}
	}
	return objects.Err()
}

// noteUnchecked marks the history as inconclusive if Check cannot verify o's response.
func (h *History) noteUnchecked(o *operation) {
	switch {
	case o.rejection == otherRejection || o.rejection != accepted && o.kind != read && o.kind != compact:
		h.drop("this ClientError cannot be checked")
	case o.rejection != accepted || o.kind == other || o.kind == compact:
	case !o.unknown && o.revision <= 0 && (o.kind != read || o.argument <= 0):
		h.drop("the response has no revision")
	case o.kind == read && o.argument < 0:
		h.drop("range requests with a negative revision cannot be checked")
	}
}

// drop records that the current line contains something that is not checked but could affect the
// verdict. Only the first such message is kept.
func (h *History) drop(format string, values ...any) {
	if h.dropped == "" {
		h.dropped = h.location(int32(h.line), int32(len(h.files)-1)) + ": " + fmt.Sprintf(format, values...)
	}
}

// emptyValue matches the JSON encoding of a Go zero value, which indicates an unused option.
var emptyValue = regexp.MustCompile(`^(null|false|0|""|\[\s*\]|\{\s*\})$`)

// skip skips an unsupported request field. If the field has a non-zero value, the verdict becomes
// unknown.
func (h *History) skip(s *notation.Scanner, name []byte) {
	if value := s.Raw(); !emptyValue.Match(value) {
		h.drop("unsupported field %q cannot be checked", notation.Excerpt(name))
	}
}

// read parses one record into o if it is an operation, or into w if it is a watch.
func (h *History) read(s *notation.Scanner, o *operation, w *watch) (isWatch bool) {
	known := 0
	s.Object(func(name []byte) {
		switch string(name) {
		case "ClientId":
			o.client = int32(s.Int())
		case "Call":
			o.call = s.Int()
			known++
		case "Return":
			o.ret = s.Int()
		case "Input":
			h.request(s, o)
			known++
		case "Output":
			h.response(s, o)
			known++
		case "Request":
			w.request(h, s)
			isWatch = true
		case "Responses":
			w.watchResponses(h, s)
		default:
			s.Raw()
		}
	})
	if known < 3 && !isWatch && s.Err == nil {
		s.Err = errors.New("an etcd operation requires the Input, Call and Output fields, and a watch requires the Request field")
	}
	return isWatch
}

// maxValue is the length at which etcd's reports replace a value with its hash.
const maxValue = 20

// value parses a value or its hash, and returns the interned string's ID.
func (h *History) value(s *notation.Scanner) int32 {
	var id int32
	s.Object(func(name []byte) {
		switch string(name) {
		case "Value":
			text := s.Word()
			if len(text) >= maxValue { // requests may contain the full value, so hash it to match the responses
				sum := fnv.New32a()
				sum.Write(text)
				text = hashed(int64(sum.Sum32()))
			}
			if len(text) > 0 {
				id = h.id(text)
			}
		case "Hash":
			if hash := s.Int(); hash != 0 {
				id = h.id(hashed(hash))
			}
		default:
			s.Raw()
		}
	})
	return id
}

func hashed(hash int64) []byte {
	return append([]byte("a value with the hash "), strconv.FormatInt(hash, 10)...)
}

func (h *History) text(s *notation.Scanner) int32 { return h.id(s.Word()) }

// id interns text and returns its index in h.texts.
func (h *History) id(text []byte) int32 {
	if id, known := h.ids[string(text)]; known {
		return id
	}
	id := int32(len(h.texts))
	h.texts = append(h.texts, string(text))
	h.ids[h.texts[id]] = id
	return id
}
