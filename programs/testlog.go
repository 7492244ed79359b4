//go:build quorumlab

package programs

import (
	"reflect"
	"strings"
	"testing"
)

// Check, Step and the other functions of a cluster may call t.Error or t.Fatal. They run in the process
// of the programs, whose test never ends, and so never prints its log. Package testing has no way to read
// that, so this file looks into a testing.T.

// testLog is the log of a test.
type testLog struct {
	failed *bool
	text   *[]byte
	seen   int // bytes of the text that were there before the last step
}

// testLogs are those of a test and of its parents, the innermost first.
type testLogs []*testLog

// watchTest returns the logs of those tests that have not failed yet.
func watchTest(t *testing.T) (all testLogs) {
	for test := reflect.ValueOf(t).Elem(); test.IsValid(); test = test.FieldByName("parent").Elem() {
		l := &testLog{
			failed: (*bool)(test.FieldByName("failed").Addr().UnsafePointer()),
			text:   (*[]byte)(test.FieldByName("output").Addr().UnsafePointer()),
		}
		l.seen = len(*l.text)
		if !*l.failed {
			all = append(all, l)
		}
	}
	return all
}

// failure returns a record if a test has failed, with what it has logged since the last call. Call it
// while the programs are idle.
func (tl testLogs) failure() []record {
	for _, l := range tl {
		added := (*l.text)[l.seen:]
		l.seen = len(*l.text)
		if !*l.failed {
			continue
		}
		text := strings.ReplaceAll(strings.TrimSpace(string(added)), "\n    ", "\n")
		if text == "" {
			text = "the test has failed without a message"
		}
		return []record{{Kind: failed, Data: withoutAddresses([]byte(testFailed + "\n" + text))}}
	}
	return nil
}
