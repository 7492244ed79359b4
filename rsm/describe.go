package rsm

import (
	"encoding/binary"
	"fmt"
	"strconv"
	"strings"
	"unicode"
	"unicode/utf8"
)

// CommandDescriber is implemented by state machines that can abbreviate their commands to a few
// characters, for display in log diagrams.
type CommandDescriber interface {
	DescribeCommand(command []byte) string
}

// DescribeCommand implements CommandDescriber.
func (kv *KeyValue) DescribeCommand(command []byte) string {
	c, ok := decodeKeyValueCommand(command)
	if !ok {
		return "malformed"
	}
	key, value := legible(string(c.key)), legible(string(c.value))
	switch c.operation {
	case operationGet:
		return fmt.Sprintf("read %s", key)
	case operationPutIfAbsent:
		return fmt.Sprintf("%s←%s if new", key, value)
	case operationCompareAndSet:
		return fmt.Sprintf("%s: %s→%s", key, legible(string(c.old)), value)
	}
	return fmt.Sprintf("%s←%s", key, value)
}

// legible quotes a key or value that contains invisible characters, because it would otherwise look the
// same as a different one.
func legible(text string) string {
	isInvisible := func(r rune) bool { return !unicode.IsPrint(r) }
	if utf8.ValidString(text) && !strings.ContainsFunc(text, isInvisible) && strings.TrimSpace(text) == text {
		return text
	}
	return strconv.Quote(text)
}

// DescribeCommand implements CommandDescriber.
func (c *Counter) DescribeCommand(command []byte) string {
	if len(command) == 0 || command[0] == operationReadCounter {
		return "read"
	}
	delta, _ := binary.Varint(command[1:])
	return fmt.Sprintf("%+d", delta)
}
