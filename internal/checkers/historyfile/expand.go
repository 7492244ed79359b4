package historyfile

import (
	"cmp"
	"encoding/json"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strconv"

	"quorumlab/internal/text/userfile"
)

// maxExpanded is the maximum number of operations to which a file's set reads may expand.
const maxExpanded = 5_000_000

// expander replaces each Jepsen operation that involves multiple values with one operation per
// value. The new operations overlap in time, so each is assigned to a separate synthetic client.
type expander struct {
	all      []operation
	next     int            // next unused client number
	clients  map[string]int // synthetic client number for each original client and key
	names    map[int]string // display names of the synthetic clients
	named    bool           // whether the file identifies clients by name rather than by number
	drains   int
	weakened string
}

// expand splits the multi-value operations in all, which must already be decoded. If element is
// non-nil, only set operations on that element are kept.
func expand(all []operation, element *string) (*expander, error) {
	e := &expander{all: make([]operation, 0, len(all)), clients: make(map[string]int), names: make(map[int]string)}
	for i := range all {
		if number, err := strconv.Atoi(KeyText(all[i].client)); err == nil {
			e.next = max(e.next, number+1)
		} else {
			e.named = true
		}
	}
	elements := elementsOf(all, element)
	for _, o := range all {
		var err error
		switch {
		case o.name == "drain":
			err = e.drain(o)
		case elements != nil && isAddition(o.name):
			if element == nil || Show(o.argument()) == *element {
				// Evaluate the input and result first, because their fields are overwritten below.
				argument, wasNew := o.argument(), o.wasNew()
				o.op = "insert"
				o.in, o.hasIn = argument, true
				o.out, o.hasOut = wasNew, true
				o.hasValue = false
				e.all = append(e.all, o)
			}
		case elements != nil && o.name == "read":
			err = e.readSet(o, elements[KeyText(o.key)])
		case o.hasKafkaSteps():
			err = e.kafka(o)
		case o.name == "assign" || o.name == "subscribe" || o.name == "crash" || o.name == "debug-topic-partitions":
			e.weakened = cmp.Or(e.weakened, fmt.Sprintf("line %d: this model does not check consumer positions; use --model kafka", o.line))
		default:
			e.all = append(e.all, o)
		}
		if err != nil {
			return nil, userfile.Errorf(o.line, "%w", err)
		}
	}
	return e, nil
}

// drain expands a drain operation into one dequeue per message, plus a final dequeue that finds the
// queue empty.
func (e *expander) drain(o operation) error {
	taken, isList := o.result().([]any)
	switch {
	case o.outcome == "failed":
		return nil
	case o.outcome != "ok":
		return errors.New("a drain without a response may have removed any message; omit it only if it removed no messages")
	case !isList && o.result() != nil:
		return fmt.Errorf("value: %.80s is not a list of messages", Show(o.result()))
	}
	e.drains++
	for _, value := range taken {
		e.add(o, "dequeue", o.key, nil, value, "")
		last := &e.all[len(e.all)-1]
		last.drain, last.hasOut = e.drains, true
	}
	e.add(o, "dequeue", o.key, nil, nil, "")
	e.all[len(e.all)-1].hasOut = true
	return nil
}

// readSet expands a read of a whole set into one "contains" operation per possible element.
func (e *expander) readSet(o operation, set map[string]any) error {
	if o.outcome != "ok" {
		return nil
	}
	seen, err := o.elements()
	if err != nil {
		return err
	}
	if len(e.all)+len(set) > maxExpanded {
		return fmt.Errorf("the set reads contain more than %d values in total; check a smaller portion of the file", maxExpanded)
	}
	if len(set) > 1 {
		e.weakened = cmp.Or(e.weakened, fmt.Sprintf("line %d: the read was checked one element at a time, not as an atomic snapshot", o.line))
	}
	there := make(map[string]bool, len(seen))
	for _, value := range seen {
		there[Show(value)] = true
	}
	for _, text := range slices.Sorted(maps.Keys(set)) {
		e.add(o, "contains", o.key, set[text], there[text], KeyText(o.key)+" "+text)
	}
	return nil
}

func first(list []any) any {
	if len(list) == 0 {
		return nil
	}
	return list[0]
}

// add appends one of the single-value operations into which o is expanded. These operations overlap
// in time, so they are assigned to synthetic clients. Operations share a synthetic client if they
// have the same original client and the same non-empty part.
func (e *expander) add(o operation, name string, key, in, out any, part string) {
	who := KeyText(o.client) + " " + part
	if part == "" {
		who = strconv.Itoa(len(e.all))
	}
	if _, known := e.clients[who]; !known {
		e.clients[who], e.names[e.next] = e.next, KeyText(o.client)+" in the file"
		e.next++
	}
	number := strconv.Itoa(e.clients[who])
	if e.named {
		o.client = KeyText(o.client) + "." + number
	} else {
		o.client = json.Number(number)
	}
	o.op = name
	o.key = key
	o.hasKey = key != nil
	o.in = in
	o.hasIn = in != nil
	o.out = out
	o.hasOut = out != nil
	o.hasValue = false
	e.all = append(e.all, o)
}

// separateKeys handles histories with multiple sets or counters, in which every value is a [key
// value] pair. It moves the key out of each pair and into the operation's key field.
func separateKeys(all []operation) {
	var keyed []*operation
	for i := range all {
		switch o := &all[i]; {
		case !isAddition(o.name) && o.name != "read":
		case o.hasKey || !isPair(o.value) && (o.value != nil || o.name != "read") || o.outcome == "ok" && o.name == "read" && !isKeyed(o):
			return
		default:
			keyed = append(keyed, o)
		}
	}
	if !slices.ContainsFunc(keyed, func(o *operation) bool { return isAddition(o.name) }) {
		return
	}
	for _, o := range keyed {
		for _, field := range []*any{&o.value, &o.answer} {
			if isPair(*field) {
				pair := (*field).([]any)
				o.key = pair[0]
				o.hasKey = true
				*field = pair[1]
			}
		}
	}
}

// isKeyed reports whether a read's response is a [key value] pair, as opposed to a set with two
// elements.
func isKeyed(read *operation) bool {
	if !isPair(read.answer) {
		return false
	}
	key := read.answer.([]any)[0]
	return !isPair(key) && (read.value == nil || KeyText(read.value.([]any)[0]) == KeyText(key))
}

func isPair(value any) bool {
	list, _ := value.([]any)
	return len(list) == 2
}

// elementsOf returns all the elements that appear in each set, indexed by key and then by JSON
// encoding. It returns nil unless the history reads whole sets.
func elementsOf(all []operation, only *string) map[string]map[string]any {
	if !readsSets(all) {
		return nil
	}
	elements := make(map[string]map[string]any)
	for i := range all {
		o, values := &all[i], []any{all[i].argument()}
		if o.name == "read" {
			values, _ = o.result().([]any)
		} else if !isAddition(o.name) {
			continue
		}
		key := KeyText(o.key)
		if elements[key] == nil {
			elements[key] = make(map[string]any)
		}
		for _, value := range values {
			if text := Show(value); only == nil || text == *only {
				elements[key][text] = value
			}
		}
	}
	return elements
}

// kafka expands an operation from Jepsen's Kafka workload into its individual sends and polls.
func (e *expander) kafka(o operation) error {
	steps, err := o.kafkaSteps()
	for i, s := range steps {
		if s.sends {
			e.add(o, "send", s.key, s.value, s.offset, fmt.Sprint("send ", i, " ", s.key))
		} else if len(s.records) > 0 && o.outcome == "ok" {
			e.add(o, "poll", s.key, nil, s.records, fmt.Sprint("poll ", i, " ", s.key))
		}
	}
	return err
}
