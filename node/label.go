package node

// DiagramLabel describes a message in a sequence diagram. Keep each string to about 20 characters,
// because a slide has space for only a few columns.
type DiagramLabel struct {
	Name    string // message type or outcome, such as "AppendEntries" or "vote denied"
	Fields  string // comma-separated control fields, such as "term 3, prev 2@1"
	Payload string // log entries or values that the message carries, such as "y←2"

	// Notation explains any shorthand in Fields or Payload, such as "2@1: index 2, term 1". The
	// diagram prints it once, in the legend.
	Notation string

	// First and Last are the indexes of the log entries that a request carries or that a response
	// acknowledges, or zero if there are none. Diagrams use them to find the messages that
	// committed an entry.
	First, Last uint64
}

// DiagramLabeler is implemented by messages that provide their labels for sequence diagrams. Any
// other message is labelled with its type name, its first two integer fields and its commands.
type DiagramLabeler interface {
	// DiagramLabel returns the message's label. The describe function formats a list of state
	// machine commands for the Payload field, and treats an empty command as a no-op.
	DiagramLabel(describe func(commands ...[]byte) string) DiagramLabel
}
