// Package site publishes the player as a website. [Handler] serves the site with an engine that
// runs in the current process, and [Write] generates a static site whose engine runs in the browser
// as WebAssembly.
package site
