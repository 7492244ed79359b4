// Package toolchain generates an overlay for `go build` that makes the installed Go toolchain
// deterministic.
//
// If a program is built with the overlay and runs in a testing/synctest bubble on one processor, it
// behaves identically in every run with the same seed, and its sockets are simulated. The overlay
// patches individual lines of the standard library, which it locates by their text, and adds a few
// files, so the repository does not need a copy of the toolchain. Ignoring errors, a build looks
// like this:
//
//	g, _, _ := toolchain.Supported(ctx, "1.22")
//	g, _ = g.OutsideModuleCache(cache)
//	overlay, _ := g.Overlay(cache)
//	g.Command(ctx, "build", "-overlay", overlay, "-tags", toolchain.Tag).Run()
//
// See changes.go for the name and purpose of each patch. [Go.Overlay] returns an error for an
// unsupported Go release. If a patch no longer applies to that release, the error also names the
// patch.
package toolchain
