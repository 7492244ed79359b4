package browser

import (
	"context"
	"flag"
	"fmt"
	"os"
	"testing"

	"github.com/chromedp/chromedp"

	"quorumlab/internal/testing/subprocess"
)

// browser is shared by all tests, which open each page in a separate tab.
var browser context.Context

func TestMain(m *testing.M) {
	flag.Parse()
	if subprocess.IsChild() { // child processes need no browser
		os.Exit(m.Run())
	}
	quit, err := start()
	if err != nil {
		fmt.Fprintln(os.Stderr, err)
		os.Exit(1)
	}
	code := m.Run()
	quit()
	os.Exit(code)
}

// start launches the browser. Chromium sometimes crashes during startup, before it opens
// any page. Because such a crash is unrelated to our pages, start logs it and retries a few
// times. A later crash fails the test.
func start() (quit func(), err error) {
	options := append(chromedp.DefaultExecAllocatorOptions[:], chromedp.NoSandbox, chromedp.WindowSize(1400, 1250))
	for range 4 {
		allocator, stop := chromedp.NewExecAllocator(context.Background(), options...)
		var end context.CancelFunc
		browser, end = chromedp.NewContext(allocator)
		if err = chromedp.Do(browser); err == nil {
			return func() { end(); stop() }, nil
		}
		fmt.Fprintln(os.Stderr, "starting the browser:", err)
		end()
		stop()
	}
	return nil, fmt.Errorf("the browser does not start: %w", err)
}
