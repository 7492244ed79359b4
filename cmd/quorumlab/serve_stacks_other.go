//go:build !linux

package main

// shrinkThreadStacks is a no-op on systems other than Linux.
func shrinkThreadStacks() {}
