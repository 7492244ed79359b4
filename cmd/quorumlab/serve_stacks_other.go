//go:build !linux

package main

// shrinkThreadStacks is needed only on Linux.
func shrinkThreadStacks() {}
