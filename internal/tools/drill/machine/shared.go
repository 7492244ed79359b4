//go:build !linux

package machine

// isolations is empty, because machine isolation requires Linux.
var isolations []Isolation

func enter(Isolation) error { return nil }
