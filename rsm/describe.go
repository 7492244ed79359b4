package rsm

import (
	"encoding/binary"
	"fmt"
)

// CommandDescriber is implemented by state machines that can abbreviate their commands to a few
// characters, for display in log diagrams.
type CommandDescriber interface {
	DescribeCommand(command []byte) string
}

// DescribeCommand implements CommandDescriber.
func (kv *KeyValue) DescribeCommand(command []byte) string {
	c, ok := decodeKeyValueCommand(command)
	switch {
	case !ok:
		return "malformed"
	case c.operation == operationGet:
		return fmt.Sprintf("read %s", c.key)
	case c.operation == operationPutIfAbsent:
		return fmt.Sprintf("%s←%s if new", c.key, c.value)
	case c.operation == operationCompareAndSet:
		return fmt.Sprintf("%s: %s→%s", c.key, c.old, c.value)
	}
	return fmt.Sprintf("%s←%s", c.key, c.value)
}

// DescribeCommand implements CommandDescriber.
func (c *Counter) DescribeCommand(command []byte) string {
	if len(command) == 0 || command[0] == operationReadCounter {
		return "read"
	}
	delta, _ := binary.Varint(command[1:])
	return fmt.Sprintf("%+d", delta)
}
