// Package recording converts a simulated run to the data that the player draws. The live player,
// in package play, and the HTML reports, in package report, both use it.
//
// A [Link] identifies a run, a [Recording] summarises the whole run, and a [Detail] describes a
// range of its events. Recordings and details are sent to the page as JSON.
package recording
