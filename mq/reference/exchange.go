package reference

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"quorumlab/internal/queue/table"
	"quorumlab/mq"
)

type exchange struct {
	name     string
	kind     mq.ExchangeType
	options  mq.ExchangeOptions
	bindings [][3]string // {pattern, target, label}; exchange targets have the prefix toExchange
}

const toExchange = "\xff"

func targetName(name string, exchange bool) string {
	if exchange {
		return toExchange + name
	}
	return name
}

// accepts reports whether key is a valid routing key for the exchange.
func (x *exchange) accepts(key string) bool {
	return validText(key) && (x.kind != mq.MQTT || key != "" && !strings.ContainsAny(key, "+#"))
}

// follow routes a message from exchange x, and returns the sorted names of the queues and logs that
// receive it.
func (m *Machine) follow(x *exchange, keys []string, properties string) (names []string) {
	visited := []*exchange{}
	waiting := []*exchange{x}
	for ; len(waiting) > 0; waiting = waiting[1:] {
		x := waiting[0]
		if slices.Contains(visited, x) || !slices.ContainsFunc(keys, x.accepts) {
			continue
		}
		visited = append(visited, x)
		matched := false
		for _, b := range x.bindings {
			matchesKey := func(key string) bool { return x.accepts(key) && matches(x.kind, b[0], key) }
			if x.kind == mq.Headers && !matchesHeaders(b[0], properties) ||
				x.kind != mq.Headers && !slices.ContainsFunc(keys, matchesKey) {
				continue
			}
			matched = true
			if next, ok := strings.CutPrefix(b[1], toExchange); ok {
				waiting = append(waiting, m.exchange(next))
			} else if !slices.Contains(names, b[1]) {
				names = append(names, b[1])
			}
		}
		if y := m.exchange(x.options.Alternate); !matched && y != nil {
			waiting = append(waiting, y)
		}
	}
	slices.Sort(names)
	return names
}

// matchesHeaders reports whether a message's headers match the pattern of a Headers binding.
func matchesHeaders(pattern, properties string) bool {
	arguments, _, _ := table.Cut([]byte(pattern))
	_, typed := table.Find(arguments, mq.MatchTypes)
	text := func(v table.Value) string {
		_, integer := v.Int()
		if _, text := v.Text(); typed {
			return fmt.Sprint(integer, text, v)
		}
		return v.String()
	}
	headers := map[string]string{}
	for _, f := range mq.HeadersOf([]byte(properties)) {
		if _, twice := headers[f.Name]; !twice {
			headers[f.Name] = text(f.Value)
		}
	}
	mode, wanted, found := "all", 0, 0
	for _, a := range arguments {
		if a.Name == "x-match" {
			mode = a.Value.String()
			break
		}
	}
	for _, a := range arguments {
		if a.Name == "x-match" || a.Name == mq.MatchTypes || strings.HasPrefix(a.Name, "x-") && !strings.HasSuffix(mode, "-with-x") {
			continue
		}
		wanted++
		if value, ok := headers[a.Name]; ok && (a.Void() || value == text(a.Value)) {
			found++
		}
	}
	return strings.HasPrefix(mode, "all") && found == wanted || strings.HasPrefix(mode, "any") && found > 0
}

func (m *Machine) exchange(name string) *exchange {
	for _, x := range m.exchanges {
		if x.name == name {
			return x
		}
	}
	return nil
}

func (m *Machine) unbind(c mq.Unbind) any {
	x := m.exchange(c.Exchange)
	if x == nil {
		return mq.ErrUnknownExchange
	}
	before := len(x.bindings)
	x.bindings = slices.DeleteFunc(x.bindings, func(b [3]string) bool {
		labelMatches := c.Label == "" || c.Label == cmp.Or(b[2], mq.NoLabel)
		return b[0] == c.Pattern && b[1] == targetName(c.Queue, c.ToExchange) && labelMatches
	})
	if len(x.bindings) == before {
		return mq.ErrUnknownBinding
	}
	m.unbound(x)
	return nil
}

// unbindAll removes all bindings to the named target.
func (m *Machine) unbindAll(name string) {
	for _, x := range slices.Clone(m.exchanges) {
		before := len(x.bindings)
		x.bindings = slices.DeleteFunc(x.bindings, func(b [3]string) bool { return b[1] == name })
		if len(x.bindings) < before {
			m.unbound(x)
		}
	}
}

// unbound deletes x if it is an auto-delete exchange that has just lost its last binding.
func (m *Machine) unbound(x *exchange) {
	if x.options.AutoDelete && len(x.bindings) == 0 {
		m.removeExchange(x)
	}
}

func (m *Machine) removeExchange(x *exchange) {
	m.exchanges = slices.DeleteFunc(m.exchanges, func(y *exchange) bool { return y == x })
	m.unbindAll(toExchange + x.name)
}

func (m *Machine) declareExchange(c mq.DeclareExchange) any {
	if c.Exchange == "" {
		return mq.ErrBadName
	}
	if c.Type > mq.Headers {
		return mq.ErrBadOption
	}
	if x := m.exchange(c.Exchange); x != nil {
		if x.kind != c.Type || x.options != c.Options {
			return mq.ErrMismatch
		}
		return mq.Declared{}
	}
	m.exchanges = append(m.exchanges, &exchange{name: c.Exchange, kind: c.Type, options: c.Options})
	return mq.Declared{Created: true}
}

func (m *Machine) deleteExchange(c mq.DeleteExchange) any {
	x := m.exchange(c.Exchange)
	if x == nil {
		return mq.ErrUnknownExchange
	}
	if c.IfUnused && len(x.bindings) > 0 {
		return mq.ErrInUse
	}
	m.removeExchange(x)
	return nil
}

func (m *Machine) describeExchange(c mq.DescribeExchange) any {
	if x := m.exchange(c.Exchange); x != nil {
		return mq.ExchangeState{Type: x.kind, Options: x.options}
	}
	return mq.ErrUnknownExchange
}

func (m *Machine) bind(c mq.Bind) any {
	x := m.exchange(c.Exchange)
	if x == nil {
		return mq.ErrUnknownExchange
	}
	if !validPattern(x.kind, c.Pattern) || len(c.Label) > 16<<10 || c.Label == mq.NoLabel {
		return mq.ErrBadPattern
	}
	switch {
	case c.ToExchange && m.exchange(c.Queue) == nil:
		return mq.ErrUnknownExchange
	case !c.ToExchange && m.queue(c.Queue) == nil && m.log(c.Queue) == nil:
		return mq.ErrUnknownQueue
	}
	b := [3]string{c.Pattern, targetName(c.Queue, c.ToExchange), c.Label}
	if slices.Contains(x.bindings, b) {
		return mq.Declared{}
	}
	x.bindings = append(x.bindings, b)
	return mq.Declared{Created: true}
}
