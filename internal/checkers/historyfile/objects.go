package historyfile

import (
	"bytes"
	"cmp"
	"encoding/json"
	"math"
	"slices"
	"strconv"
	"strings"

	"quorumlab/internal/text/userfile"
	"quorumlab/linearizability"
)

// Objects is a history converted for package linearizability, with metadata about the conversion.
type Objects struct {
	History linearizability.History
	// Lines holds the line number of each operation in the file. If it is nil, operation i is on
	// line i+1.
	Lines []int
	// Names maps client numbers to display names, for clients that the file identifies differently.
	Names map[int]string
	// Split reports whether any operation on multiple values, such as a read of a whole set, was
	// expanded into one operation per value, using synthetic clients.
	Split bool
	// Drains lists, for each Jepsen drain operation (which empties a queue), the indexes of the
	// dequeues that replace it, in response order. These dequeues are concurrent in History, so
	// checking History does not enforce their order.
	Drains [][]int
	// Doubtful lists the indexes of operations whose empty response may actually indicate a
	// timeout.
	Doubtful []int
	// Weakened describes a constraint in the file, other than the order within drain operations,
	// that History does not capture. It is empty if there is none. History is then easier to
	// satisfy than the file, so a violation is still genuine.
	Weakened string

	text []byte // the history in the native format of package linearizability
}

// line is the JSON form of one operation in the native format of package linearizability.
type line struct {
	Client  int    `json:"client"`
	Op      string `json:"op"`
	Key     string `json:"key,omitempty"`
	In      any    `json:"in,omitempty"`
	Out     any    `json:"out,omitempty"`
	Call    int64  `json:"call"`
	Return  *int64 `json:"return,omitempty"`
	Outcome string `json:"outcome"`
}

// null encodes an explicit JSON null, whereas a nil value would be omitted.
var null = json.RawMessage("null")

// Objects converts the file to a history for package linearizability.
func (f *File) Objects() (*Objects, error) {
	objects := cmp.Or(f.plain, f.translated)
	if objects == nil {
		var err error
		if objects, err = f.translate(nil); err != nil {
			return nil, f.preferPlain(err)
		}
		if len(f.names) == 0 && isPlain(f.text) && !objects.Split && len(f.Initial) == 0 && !f.values.found() {
			// A file that starts in the native format must follow that format throughout.
			if _, err := readPlain(f.text, nil); err != nil && !isMistyped(err) {
				return nil, err
			}
		}
	}
	f.translated = objects
	for i := range objects.History {
		line := i + 1
		if objects.Lines != nil {
			line = objects.Lines[i]
		}
		f.values.seeRegister(line, &objects.History[i])
	}
	return objects, nil
}

// ObjectsOfElement is like Objects, but keeps only the additions and reads of one set element. The
// element is encoded as JSON, as in [File.Sets].
func (f *File) ObjectsOfElement(element string) (*Objects, error) { return f.translate(&element) }

// translate encodes the operations in the native format of package linearizability, and parses the
// result with that package's strict reader, which validates them.
func (f *File) translate(element *string) (*Objects, error) {
	if err := f.decode(); err != nil {
		return nil, err
	}
	e, err := expand(f.all, element)
	if err != nil {
		return nil, err
	}
	all := e.all
	if len(all) == 0 {
		return nil, userfile.Errorf(1, "the file has no operations for this model")
	}
	clients, names, err := clientsOf(all)
	if err != nil {
		return nil, err
	}
	if separateClients(clients, all) {
		for _, client := range clients[1:] {
			e.names[client] = "0 in the file"
		}
	}
	if len(names) == 0 && len(e.names) > 0 {
		names = e.names
	}
	lines := make([]line, len(all))
	numbers := make([]int, len(all))
	for i := range all {
		o := &all[i]
		if lines[i], err = f.line(o); err != nil {
			return nil, userfile.Errorf(o.line, "%w", err)
		}
		lines[i].Client = clients[i]
		lines[i].Call = o.from
		numbers[i] = o.line
		if lines[i].Outcome != "unknown" && o.hasReturn {
			lines[i].Return = &o.to
		}
	}
	f.separateMixture(lines, numbers)
	var text bytes.Buffer
	encoder := json.NewEncoder(&text)
	encoder.SetEscapeHTML(false)
	for i := range lines {
		if err := encoder.Encode(&lines[i]); err != nil {
			return nil, userfile.Errorf(numbers[i], "%w", err)
		}
	}
	objects, err := readPlain(text.Bytes(), numbers)
	if err != nil {
		return nil, err
	}
	objects.Names = names
	objects.Split = len(e.clients) > 0
	objects.Weakened = e.weakened
	objects.Drains = make([][]int, e.drains)
	for i := range all {
		if n := all[i].drain; n > 0 {
			objects.Drains[n-1] = append(objects.Drains[n-1], i)
		}
		if all[i].doubtful {
			objects.Doubtful = append(objects.Doubtful, i)
		}
	}
	return objects, nil
}

// decode parses the file and decodes the input and output of every operation.
func (f *File) decode() error {
	if err := f.parse(); err != nil {
		return err
	}
	for i := range f.all {
		if err := f.all[i].decode(); err != nil {
			return err
		}
	}
	separateKeys(f.all)
	return nil
}

// separateMixture keeps 1 and "1" distinct in models whose values are all strings, by adding a
// suffix to the integers if the file contains both forms.
func (f *File) separateMixture(lines []line, numbers []int) {
	each := func(visit func(line int, value *any)) {
		for i := range lines {
			switch l := &lines[i]; l.Op {
			case "append", "enqueue", "send", "acknowledge", "expire", "insert", "remove", "contains", "acquire", "release":
				visit(numbers[i], &l.In)
			case "dequeue", "receive", "poll":
				records, isList := l.Out.([]any)
				if !isList {
					visit(numbers[i], &l.Out)
					continue
				}
				records, _ = recordsOf(records)
				l.Out = records
				for j, record := range records {
					if isPair(record) {
						pair := slices.Clone(record.([]any))
						visit(numbers[i], &pair[1])
						records[j] = pair
					}
				}
			}
		}
	}
	var m mixture
	each(func(line int, value *any) { m.see(line, *value) })
	if !m.found() {
		return
	}
	f.values = m
	each(func(_ int, value *any) {
		if number, isNumber := (*value).(json.Number); isNumber {
			*value = string(number) + " (integer)"
		}
	})
}

// clientsOf returns the client number of each operation. If the file identifies clients by name, it
// assigns numbers and also returns the names. It is an error to mix names and numbers.
func clientsOf(all []operation) (numbers []int, names map[int]string, err error) {
	numbers = make([]int, len(all))
	var named, numbered []int
	known := make(map[string]int)
	for i := range all {
		name := strings.TrimSpace(KeyText(all[i].client))
		if name == "" {
			return nil, nil, userfile.Errorf(all[i].line, "client: missing")
		}
		if numbers[i], err = strconv.Atoi(strings.TrimSuffix(name, ".0")); err == nil {
			numbered = append(numbered, i)
			continue
		}
		if _, seen := known[name]; !seen {
			if names == nil {
				names = make(map[int]string)
			}
			names[len(known)] = name
			known[name] = len(names) - 1
		}
		numbers[i], named = known[name], append(named, i)
	}
	if len(named) > 0 && len(numbered) > 0 {
		odd, typical := &all[named[0]], &all[numbered[0]]
		if len(named) > len(numbered) {
			odd, typical = typical, odd
		}
		return nil, nil, userfile.Errorf(odd.line, "client: got %s, but line %d has %s; identify clients either by number or by name, not both", Show(odd.client), typical.line, Show(typical.client))
	}
	return numbers, names, nil
}

// separateClients assigns each operation to a separate client if all operations have client 0 and
// some of them overlap. Porcupine does not require client IDs, so they are often left at Go's zero
// value.
func separateClients(clients []int, all []operation) (overlap bool) {
	last := int64(math.MinInt64)
	for i, client := range clients {
		if client != 0 {
			return false
		}
		overlap = overlap || all[i].from < last
		last = max(last, all[i].to)
	}
	for i := range clients {
		if overlap {
			clients[i] = i
		}
	}
	return overlap
}
