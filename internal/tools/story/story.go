package story

import (
	"fmt"
	"slices"
	"strings"
	"time"

	"quorumlab/internal/text/names"
	"quorumlab/internal/text/shell"
)

// Story is a case study of a classic bug and its fix.
type Story struct {
	Name  string
	Title string // one-line summary of the symptom

	Watch    string // what the student should look for in the output
	Happens  string // chronological description of the events
	Why      string
	Read     []string // further reading
	Question string   // discussion question for the student

	Acts []Act
	// Bugs names the source patches in package planted that reproduce the problem, if no
	// configuration setting can.
	Bugs []string
	// Steps names the step-by-step examples in the browser-based player that illustrate the case
	// study.
	Steps []string
	// Runs contains links to runs in the player. The run that exhibits the bug, if any, comes
	// before the run with the fix.
	Runs []string
}

// Act is one demonstration in a case study. It runs a protocol either with or without the bug.
type Act struct {
	Name string // describes the configuration being demonstrated
	// Wrong reports whether this demonstration shows the bug rather than the correct behaviour.
	Wrong   bool
	Promise string // describes the expected result
	play    func(seed uint64) (Outcome, error)
}

// Outcome is the result of running one demonstration ([Act]) of a case study. It is deterministic
// for a given demonstration and seed.
type Outcome struct {
	Scenes []Scene
	Facts  []Fact
	// Account contains additional detail, such as a space-time diagram or the client history. It
	// may be empty.
	Account string
	// Shown reports whether the demonstration produced its expected result, which Act.Promise
	// describes.
	Shown bool
}

// Scene is a notable event in the timeline of a case study's demonstration, such as a crash or an
// election.
type Scene struct {
	At   time.Duration
	What string
}

// Fact is a named result of a demonstration in a case study, such as the number of leaders elected.
type Fact struct {
	Name  string `json:"name"`
	Value string `json:"value"`
}

// fact formats value as a Fact, rounding floating-point values to two decimal places.
func fact(name string, value any) Fact {
	if v, ok := value.(float64); ok {
		return Fact{name, strings.TrimSuffix(strings.TrimRight(fmt.Sprintf("%.2f", v), "0"), ".")}
	}
	return Fact{name, fmt.Sprint(value)}
}

// Play runs the demonstration with the given seed, and returns its timeline and results.
func (a Act) Play(seed uint64) (Outcome, error) {
	o, err := a.play(seed)
	if err != nil {
		return o, fmt.Errorf("%s: %w", a.Name, err)
	}
	return o, nil
}

// All returns all the case studies.
func All() []Story {
	return []Story{figure8, membership2015, staleLease, rejoin, cloudflare2020, fsyncFailure, duel, lateCommit}
}

// ByName returns the case study with the given name, or an error if there is none.
func ByName(name string) (Story, error) {
	all := All()
	if i := slices.IndexFunc(all, func(s Story) bool { return s.Name == name }); i >= 0 {
		return all[i], nil
	}
	var known []string
	for _, s := range all {
		known = append(known, s.Name)
	}
	return Story{}, fmt.Errorf("story: %q is unknown; %s", name, names.Suggest(name, known))
}

// Commands returns the shell commands that run the case study's planted bugs, if any.
func (s Story) Commands() (all []string) {
	for _, bug := range s.Bugs {
		all = append(all, shell.Quorumlab("bugs", bug, "--out", "out"))
	}
	return all
}

// Players returns the shell commands that open the case study's examples in the player.
func (s Story) Players() (all []string) {
	for _, name := range s.Steps {
		all = append(all, shell.Quorumlab("play", "step/"+name))
	}
	for _, link := range s.Runs {
		all = append(all, shell.Quorumlab("play", link))
	}
	return all
}
