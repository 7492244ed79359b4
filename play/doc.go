// Package play implements the engine behind the player, a web page in which users watch a run and
// inject faults into it.
//
// A [Recording] summarises a whole run, and a [Detail] describes a range of its events. Both are
// sent to the page as JSON.
package play
