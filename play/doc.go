// Package play implements the engine behind the player, a web page in which users watch a run and
// inject faults into it. The [Engine] responds to the page's calls, and also implements step mode,
// the Plots page and the course's challenges.
//
// To open the player with a custom protocol, use package [quorumlab/play/site].
package play
