// Package links defines the version of the player's links, and translates the settings in links,
// replays and results files that earlier releases wrote.
package links

import (
	"fmt"
	"strconv"
	"strings"
)

// Version is the value of the v parameter in a new link. A link contains no fingerprint, so only its
// version can tell the user that its run may have changed. Raise it once in each release that changes
// runs, together with play.linkVersion in play/page/base.js and the links in the manual.
const Version = 8

// firstVersion is the lowest version that a link can contain. Version 1 had no v parameter.
const firstVersion = 2

// ParseVersion parses the value of a link's v parameter.
func ParseVersion(text string) (int, error) {
	version, _ := strconv.Atoi(text)
	if version < firstVersion || version > Version || text != strconv.Itoa(version) {
		return 0, fmt.Errorf("v: unknown version %.40q; use v=%d, or upgrade Quorumlab", text, Version)
	}
	return version, nil
}

// CutVersion removes the version from the end of a step mode link. The version is zero if the link
// has none.
func CutVersion(link string) (rest string, version int, err error) {
	rest, text, found := strings.Cut(link, "?v=")
	if found {
		version, err = ParseVersion(text)
	}
	return rest, version, err
}

// Steps returns the step mode link that executes the commands, and opens at the given step.
func Steps(protocol string, step int, commands []string) string {
	text := strings.ReplaceAll(strings.Join(commands, ";"), " ", "+")
	return fmt.Sprintf("step/%s/%d/%s?v=%d", protocol, step, text, Version)
}
