// Package page embeds the HTML, CSS and JavaScript files of the player. Run "quorumlab play" to
// open the player in a browser.
package page

import "embed"

// Files contains the player's static files. It does not include engine.js, which connects the page
// to an engine and must be supplied by the site.
//
//go:embed *.html *.css *.js *.svg
var Files embed.FS

// history contains the files for the page that History returns, which does not need an engine.
//
//go:embed history/*.html history/*.css history/*.js
var history embed.FS
