package amqp

import (
	"slices"
	"strings"

	"quorumlab/internal/queue/table"
	"quorumlab/mq"
)

// encodeArguments encodes a declaration's arguments so that they can be stored in the queue and
// compared with later declarations. The durable flag is stored as an extra argument. It matters
// only for this comparison, because every queue and exchange is in fact durable.
func encodeArguments(arguments []table.Field, durable bool) string {
	arguments = slices.DeleteFunc(slices.Clone(arguments), func(a table.Field) bool { return a.Name == "durable" })
	return sortedTable(append(arguments, table.Field{Name: "durable", Value: table.Bool(durable)}))
}

// decodeArguments is the inverse of encodeArguments.
func decodeArguments(text string) []table.Field {
	fields, _, _ := table.Cut([]byte(text))
	return fields
}

func sortedTable(fields []table.Field) string {
	sorted := slices.SortedStableFunc(slices.Values(fields), func(a, b table.Field) int { return strings.Compare(a.Name, b.Name) })
	return string(table.Append(nil, sorted...))
}

// isDurable reports whether a queue or exchange was declared as durable. Objects that were not
// declared through AMQP are considered durable.
func isDurable(arguments []table.Field) bool {
	v, _ := table.Find(arguments, "durable")
	durable, known := v.Bool()
	return durable || !known
}

// queueDifference returns an exception if a declaration is not equivalent to the existing queue. It
// compares only the arguments that apply to the queue's type. The queue must not be owned by
// another connection.
func queueDifference(name string, m queueDeclare, current mq.QueueOptions) *exception {
	what, arguments := queueText(name), decodeArguments(current.Arguments)
	switch {
	case m.Exclusive != (current.Owner != 0):
		return lockedQueue(name)
	case m.Durable != isDurable(arguments) && !m.Exclusive: // an exclusive queue is never durable
		return differs(what, "durable", m.Durable, !m.Durable)
	case m.AutoDelete != current.AutoDelete:
		return differs(what, "auto_delete", m.AutoDelete, current.AutoDelete)
	}
	defaultType := []table.Field{{Name: "x-queue-type", Value: table.Text("classic")}}
	given, arguments := slices.Concat(m.Arguments, defaultType), slices.Concat(arguments, defaultType)
	for _, a := range queueArguments {
		if e := argumentDifference(what, a.name, given, arguments); e != nil && a.types&typeOf(arguments) != 0 {
			return e
		}
	}
	return nil
}

// exchangeDifference returns an exception if a declaration is not equivalent to the existing
// exchange.
func exchangeDifference(m exchangeDeclare, current mq.ExchangeState) *exception {
	what, arguments := exchangeText(m.Exchange), decodeArguments(current.Options.Arguments)
	switch {
	case exchangeTypes[m.Type] != current.Type:
		return differs(what, "type", m.Type, current.Type)
	case m.Durable != isDurable(arguments):
		return differs(what, "durable", m.Durable, !m.Durable)
	case m.AutoDelete != current.Options.AutoDelete:
		return differs(what, "auto_delete", m.AutoDelete, current.Options.AutoDelete)
	case m.Internal != current.Options.Internal:
		return differs(what, "internal", m.Internal, current.Options.Internal)
	}
	return argumentDifference(what, "alternate-exchange", m.Arguments, arguments)
}

// argumentDifference returns an exception if the named argument differs between two declarations.
// Integers of different widths are equal if their values are equal.
func argumentDifference(what, name string, given, current []table.Field) *exception {
	const format = "inequivalent arg '%s' for %s: received %s but current is %s"
	a, isGiven := table.Find(given, name)
	b, isCurrent := table.Find(current, name)
	_, aIsText := a.Text()
	_, bIsText := b.Text()
	switch {
	case !isGiven && !isCurrent:
		return nil
	case !isCurrent:
		return newException(preconditionFailed, format, name, what, describeValue(a), "none")
	case !isGiven:
		return newException(preconditionFailed, format, name, what, "none", describeValue(b))
	case aIsText != bIsText || a.String() != b.String():
		return differs(what, name, a, b)
	}
	return nil
}

func differs(what, name string, given, current any) *exception {
	return newException(preconditionFailed, "inequivalent arg '%s' for %s: received '%v' but current is '%v'", name, what, given, current)
}
