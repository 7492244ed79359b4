package trace

import (
	"errors"
	"fmt"
	"slices"
	"strconv"
	"strings"

	"quorumlab/node"
)

// arguments are those of one command, such as server=1, only=(1,2) or prevote. The
// methods that read them record the first error, which end returns.
type arguments struct {
	world *World
	usage string // the whole command
	all   []argument
	err   error

	command  string // as it was typed, with single spaces
	warnings []string
}

type argument struct {
	name   string
	values []string
	read   bool
}

// parseCommand splits a command. Letter case and additional spaces don't matter.
func parseCommand(text string) (name string, a *arguments, err error) {
	a = &arguments{command: strings.Join(strings.Fields(text), " ")}
	name, rest, _ := strings.Cut(strings.TrimSpace(strings.Map(toSpace, text)), " ")
	if name == "" {
		return "", nil, errors.New("type a command")
	}
	for rest = strings.TrimSpace(rest); rest != ""; rest = strings.TrimSpace(rest) {
		end := strings.IndexAny(rest, " =")
		if end < 0 {
			end = len(rest)
		}
		arg := argument{name: strings.ToLower(rest[:end])}
		rest = strings.TrimLeft(rest[end:], " ")
		if value, ok := strings.CutPrefix(rest, "="); ok {
			value = strings.TrimLeft(value, " ")
			stop := " "
			if list, ok := strings.CutPrefix(value, "("); ok {
				value, stop = list, ")"
			}
			text, after, found := strings.Cut(value, stop)
			if stop == ")" && !found {
				return "", nil, fmt.Errorf("%s=( has no end; type for example: %s=(1,2)", arg.name, arg.name)
			}
			for _, v := range strings.Split(text, ",") {
				v = strings.TrimSpace(v)
				if v != "" {
					arg.values = append(arg.values, v)
				}
			}
			rest = after
		}
		if arg.name == "" || slices.ContainsFunc(a.all, func(b argument) bool { return b.name == arg.name }) {
			return "", nil, fmt.Errorf("%q: type each argument once, as name=value", oneLine(text))
		}
		a.all = append(a.all, arg)
	}
	return strings.ToLower(name), a, nil
}

func toSpace(r rune) rune {
	if r == '\t' || r == '\n' || r == '\r' || r == '\u00a0' {
		return ' '
	}
	return r
}

// fail records an error.
func (a *arguments) fail(format string, arguments ...any) {
	if a.err == nil {
		a.err = fmt.Errorf(format, arguments...)
	}
}

// end returns the first error. An argument that the command has not read is one.
func (a *arguments) end() error {
	for _, arg := range a.all {
		if !arg.read {
			a.fail("there is no argument %q here; type: %s", arg.name, a.usage)
		}
	}
	return a.err
}

func (a *arguments) find(name string) *argument {
	for i := range a.all {
		if a.all[i].name == name {
			a.all[i].read = true
			return &a.all[i]
		}
	}
	return nil
}

func (a *arguments) has(name string) bool { return a.find(name) != nil }

// isBare reports whether an argument is there, without a value.
func (a *arguments) isBare(name string) bool { return a.has(name) && len(a.find(name).values) == 0 }

// oneOf returns which of some arguments is there, or nothing.
func (a *arguments) oneOf(names ...string) (found string) {
	for _, name := range names {
		if !a.has(name) {
			continue
		}
		if found != "" {
			a.fail("type either %s or %s", found, name)
		}
		found = name
	}
	return found
}

// warnIgnored warns of an argument if it is there.
func (a *arguments) warnIgnored(name, why string) {
	if a.has(name) {
		a.warnings = append(a.warnings, name+" has no effect: "+why)
	}
}

// list returns all values of an argument.
func (a *arguments) list(name string) []string {
	arg := a.find(name)
	if arg == nil {
		a.fail("%s is missing; type: %s", name, a.usage)
		return nil
	}
	return arg.values
}

// text returns the only value of an argument.
func (a *arguments) text(name string) string {
	values := a.list(name)
	if len(values) != 1 {
		a.fail("%s needs one value; type: %s", name, a.usage)
		return ""
	}
	return values[0]
}

// number returns a number, or another one if the argument is missing. A negative one means
// that it must not be.
func (a *arguments) number(name string, fallback, minValue, limit int) int {
	if fallback >= 0 && !a.has(name) {
		return fallback
	}
	text := a.text(name)
	n, err := strconv.Atoi(serverNumber(text))
	if a.err == nil && (err != nil || n < minValue || n > limit) {
		a.fail("%s is %q; type a number from %d to %d", name, text, minValue, limit)
	}
	return n
}

// serverNumber returns the 1 of S1.
func serverNumber(text string) string { return strings.TrimLeft(text, "Ss") }

// machine returns a server.
func (a *arguments) machine(name string) *machine {
	n := a.number(name, -1, 1, len(a.world.machines))
	if a.err != nil {
		return nil
	}
	return a.world.machines[n-1]
}

// running returns a server that is not down.
func (a *arguments) running(name string) *machine {
	m := a.machine(name)
	if m != nil && m.Handler == nil {
		a.fail("server %d is down; type first: start server=%d", m.ID(), m.ID())
	}
	return m
}

// servers returns a list of servers.
func (a *arguments) servers(name string) []node.ID {
	var ids []node.ID
	for _, text := range a.list(name) {
		n, err := strconv.Atoi(serverNumber(text))
		if err != nil || n < 1 || n > maxServers {
			a.fail("%s has the value %q; type the numbers of servers, for example: %s=(1,2)", name, text, name)
		}
		ids = append(ids, node.ID(n))
	}
	if len(ids) == 0 {
		a.fail("%s is empty; type the numbers of servers, for example: %s=(1,2)", name, name)
	}
	return ids
}

// machines is like servers, and warns of those that don't exist.
func (a *arguments) machines(name string) []node.ID {
	ids := a.servers(name)
	for _, id := range ids {
		if int(id) > len(a.world.machines) {
			a.warnings = append(a.warnings, fmt.Sprintf("the %d in %s has no effect: there is no S%[1]d", id, name))
		}
	}
	return ids
}

// message returns the place of a message under way, given its sender, its receiver, and its
// number among the messages between them.
func (a *arguments) message() int {
	from, to := a.machine("from"), a.machine("to")
	nth := a.number("nth", 1, 1, maxNumber)
	if a.err != nil {
		return -1
	}
	count := 0
	for i, m := range a.world.messages {
		if m.From == from.ID() && m.To == to.ID() {
			count++
			if count == nth {
				return i
			}
		}
	}
	if count == 0 {
		a.fail("no message is under way from S%d to S%d", from.ID(), to.ID())
	}
	a.fail("from S%d to S%d, nth can be at most %d: that is the number of messages under way", from.ID(), to.ID(), count)
	return -1
}

// settings reads the settings of a protocol, given as in Protocol.Settings.
func (a *arguments) settings(known []Setting) map[string]string {
	settings := make(map[string]string)
	for _, setting := range known {
		name, values, hasValue := strings.Cut(setting.Form, "=")
		if !a.has(name) {
			continue
		}
		switch {
		case !hasValue && len(a.find(name).values) > 0:
			a.fail("%s has no value; type just: %s", name, name)
		case !hasValue:
			settings[name] = ""
		case values == "NUMBER":
			settings[name] = strconv.Itoa(a.number(name, -1, 0, maxNumber))
		default:
			value := strings.ToLower(a.text(name))
			if !slices.Contains(strings.Split(values, "|"), value) {
				a.fail("%s is %q; type %s=%s", name, value, name, strings.ReplaceAll(values, "|", " or "+name+"="))
			}
			settings[name] = value
		}
	}
	return settings
}

// isNone reports whether a value stands for no vote or no promise.
func isNone(text string) bool {
	return slices.Contains([]string{"none", "-", "0", "0.0"}, strings.ToLower(text))
}

// parseValue reads a value of a command, which is a letter.
func parseValue(text string) (value string, ok bool) {
	value = strings.ToUpper(text)
	return value, len(value) == 1 && value[0] >= 'A' && value[0] <= 'Z'
}
