//go:build quorumlab

package programs

import (
	"reflect"
	"strings"
	"testing"
)

// Check, Step and the cluster's other functions may call t.Error or t.Fatal. They run in the
// process that hosts the programs, where the test function never returns and so never prints its
// log. Package testing provides no access to that log, so this file reads the private fields of
// testing.T through reflection.

// testLog points to the failure flag and log buffer inside a testing.T.
type testLog struct {
	failed *bool
	text   *[]byte
	seen   int // number of bytes of text already examined
}

// testLogs contains the logs of a test and its parents, innermost first.
type testLogs []*testLog

// watchTest returns the logs of t and its parents, omitting tests that have already failed.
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

// failure returns a failure record if any of the tests has failed, containing the text that the
// test has logged since the previous call. It must be called while the programs are idle.
func (tl testLogs) failure() []record {
	for _, l := range tl {
		added := (*l.text)[l.seen:]
		l.seen = len(*l.text)
		if !*l.failed {
			continue
		}
		text := strings.ReplaceAll(strings.TrimSpace(string(added)), "\n    ", "\n")
		if text == "" {
			text = "the test failed without a message"
		}
		return []record{{Kind: failed, Data: withoutAddresses([]byte(testFailed + "\n" + text))}}
	}
	return nil
}
