package trace

import "strings"

// commandList is the state machine that the servers in a trace run. It stores the list of applied
// commands, and echoes each command as its result.
type commandList struct{ commands []string }

func (l *commandList) Apply(command []byte) []byte {
	l.commands = append(l.commands, string(command))
	return command
}

func (l *commandList) Read(command []byte) []byte { return command }

func (l *commandList) Snapshot() []byte { return []byte(strings.Join(l.commands, ",")) }

func (l *commandList) Restore(snapshot []byte) error {
	l.commands = nil
	if len(snapshot) > 0 {
		l.commands = strings.Split(string(snapshot), ",")
	}
	return nil
}
