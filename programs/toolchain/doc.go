// Package toolchain makes an overlay for `go build` from the Go toolchain that is installed.
//
// A program that is built with the overlay, and runs in a testing/synctest bubble on one
// processor, does exactly the same in every run with the same seed. Its sockets belong to the
// simulator. The overlay changes single lines, which are found by their text, and adds a few files.
// The repository contains no copy of the toolchain. Without the checks for errors, a build is:
//
//	g, _, _ := toolchain.Supported(ctx, "1.22")
//	g, _ = g.OutsideModuleCache(cache)
//	overlay, _ := g.Overlay(cache)
//	g.Command(ctx, "build", "-overlay", overlay, "-tags", toolchain.Tag).Run()
//
// A bubble needs GODEBUG=asynctimerchan=0. With Go 1.26, that is not the default of a module whose go
// line is below 1.23.
//
// Each change has a name and a reason, see changes.go. [Go.Overlay] returns an error for a Go release
// that it doesn't know. If that release has moved the code that a change depends on, the error also
// names the change.
package toolchain
