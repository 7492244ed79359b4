package critical

import "slices"

// Fill styles for stacked bars, numbered as in package plots and the player.
const (
	cyan = iota
	sand
	green
	purple
	teal
	wine
	olive
	indigo
	rose
	hatched // add to a colour to select its hatched variant
	dotted  = 2 * hatched
	grey    = -1
)

// fills assigns each component a fixed style, so that it looks the same in every figure. Common
// components use solid colours, and adjacent components differ in brightness.
var fills = map[Part]int{
	Network:        cyan,
	Disk:           indigo,
	Processor:      olive,
	OtherWork:      purple,
	LostMessages:   hatched + sand,
	Timers:         hatched + green,
	Paused:         hatched + olive,
	NoLeader:       hatched + wine,
	ClientTimeouts: hatched + teal,
	CutOff:         hatched + purple,

	NoQuorum:        hatched + indigo,
	Noticing:        sand,
	FirstTimeout:    hatched + cyan,
	SplitVotes:      rose,
	FailedElections: hatched + rose,
	FailedPreVotes:  dotted + rose,
	Election:        green,
	Finding:         teal,
	FirstWork:       wine,

	Unassigned: grey,
}

// Series returns the number of p's fill style. Components without an entry in fills, such as those
// of a queue, are dotted. Unknown components, which may come from another release, are grey.
func (p Part) Series() int {
	if fill, ok := fills[p]; ok {
		return fill
	}
	others := slices.DeleteFunc(Parts(), func(other Part) bool {
		_, ok := fills[other]
		return ok
	})
	if i := slices.Index(others, p); i >= 0 {
		return dotted + i
	}
	return grey
}
