// Package browser has only tests. They open Quorumlab's pages in headless Chromium and use them
// like a reader, with keys and mouse but without a network. It is a separate module, so that other
// packages don't depend on a browser driver:
//
//	apt-get install chromium
//	cd internal/suites/browser && go test ./...
//
// To look at the pages, add -args -screenshots DIR. This saves pictures in light and dark mode.
package browser
