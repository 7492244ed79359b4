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

// Objects is a history for package linearizability.
type Objects struct {
	History linearizability.History
	// Lines are the lines of the operations in the file. nil means that each line is one.
	Lines []int
	// Names are the names of clients that have another number or name in the file.
	Names map[int]string
	// Split says that some operations of the file have become several, each with a client of its own.
	Split bool
	// Drains has the indices of the dequeues that each drain stands for, in the order of its answer.
	// History doesn't contain that order.
	Drains [][]int
	// Doubtful are the indices of operations whose answer may mean that there was none.
	Doubtful []int
	// Weakened says what else is missing from History, or is empty. A violation is one nevertheless.
	Weakened string

	text []byte // in the format of package linearizability
}

// line is a line of package linearizability.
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

// null is a value that is there and null, unlike nil.
var null = json.RawMessage("null")

// Objects converts the file for package linearizability.
func (f *File) Objects() (*Objects, error) {
	objects := cmp.Or(f.plain, f.translated)
	if objects == nil {
		var err error
		if objects, err = f.translate(nil); err != nil {
			return nil, f.preferPlain(err)
		}
		if len(f.names) == 0 && isPlain(f.text) && !objects.Split && len(f.Initial) == 0 && !f.values.found() {
			// What begins in our own format must keep to it.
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

// ObjectsOfElement is Objects for the additions and reads of one element of a set, given as in
// [File.Sets].
func (f *File) ObjectsOfElement(element string) (*Objects, error) { return f.translate(&element) }

// translate turns the operations into lines of package linearizability, whose strict reader checks
// them.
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
		return nil, userfile.Errorf(1, "no operation in the file fits this model")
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

// decode decodes all inputs and answers.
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

// separateMixture keeps 1 and "1" apart in the models whose values are all texts.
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

// clientsOf returns the numbers of the clients. If no client has a number, they get one.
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
		return nil, nil, userfile.Errorf(odd.line, "client: %s, but in line %d it is %s; use only numbers or only names", Show(odd.client), typical.line, Show(typical.client))
	}
	return numbers, names, nil
}

// separateClients gives each operation a client of its own if all have the number 0, but
// overlap: Porcupine needs no numbers, and Go writes 0 for those that were never set.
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
