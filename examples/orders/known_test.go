//go:build known

package main

import "testing"

// TestMistakes enables each mistake in turn. Every subtest is expected to fail.
func TestMistakes(t *testing.T) {
	for _, of := range []struct {
		protocol string
		mistakes []string
	}{
		{"amqp", []string{ackFirst, notIdempotent, noConfirms, noOutbox, reconnectHangs, noSyncAtStart}},
		{"mqtt", []string{ackFirst, notIdempotent, noConfirms, noOutbox, reconnectHangs, noSyncAtStart}},
		{"kafka", []string{earlyCommit, notIdempotent, noConfirms, noOutbox, reconnectHangs, noSyncAtStart}},
	} {
		for _, mistake := range of.mistakes {
			t.Run(of.protocol+"/"+mistake, func(t *testing.T) { testOrders(t, of.protocol, mistake) })
		}
	}
}
