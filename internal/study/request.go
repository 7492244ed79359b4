package study

import (
	"errors"
	"fmt"
	"slices"
	"strconv"
	"strings"

	"quorumlab/internal/narrative/setup"
	"quorumlab/internal/text/names"
	"quorumlab/internal/text/shell"
	"quorumlab/lab"
)

// Request describes a study of a built-in scenario in textual form. Its fields correspond to the
// command-line flags, and to the URL parameters of the player's study page.
type Request struct {
	Scenario string   `json:"scenario"`
	Vary     []string `json:"vary"`     // up to two variables, such as servers=3,5,7
	Set      []string `json:"set"`      // fixed settings, such as latency=5ms
	Measure  []string `json:"measure"`  // metric names
	Protocol []string `json:"protocol"` // protocol names
	Seed     uint64   `json:"seed"`     // zero selects the default, as it does for Seeds and Margin
	Seeds    int      `json:"seeds"`
	Margin   float64  `json:"margin"`
	Why      bool     `json:"why,omitempty"`
	GroupBy  string   `json:"groupBy,omitempty"`
	Title    string   `json:"title,omitempty"`
	Subtitle string   `json:"subtitle,omitempty"`

	AllowNoEvidence bool `json:"allowNoEvidence,omitempty"`

	Distribution bool `json:"distribution,omitempty"`
	Timeline     bool `json:"timeline,omitempty"`
	AlignAt      int  `json:"alignAt,omitempty"`

	// IsOnPage specifies that the results are for the Plots page, so advice must refer to its form.
	IsOnPage bool `json:"-"`
}

// Study converts the request to a Study. As with [New], error messages start with the name of the
// invalid field.
func (r Request) Study() (Study, error) { return r.study(nil) }

// study implements Study. The variables whose names are in labels do not apply to the scenario.
func (r Request) study(labels []string) (s Study, err error) {
	s = Study{Title: r.Title, Subtitle: r.Subtitle, Seeds: r.Seeds, FirstSeed: r.Seed, Margin: r.Margin, Why: r.Why, isCommand: true}
	s.Distribution, s.Timeline, s.AlignAt = r.Distribution, r.Timeline, r.AlignAt
	s.GroupBy = Grouping(r.GroupBy)
	s.isOnPage = r.IsOnPage
	if s.Scenario, err = lab.ByName(r.Scenario); err != nil {
		return s, err
	}
	if len(r.Vary) > 2 {
		return s, names.Errorf("vary", "cannot vary %d settings in one study; vary one or two", len(r.Vary))
	}
	var variables [2]Variable
	for i, text := range r.Vary {
		if variables[i], err = r.parseVariable(text); err != nil {
			return s, names.Errorf("vary", "%w", err)
		}
		variables[i].onlyLabels = slices.Contains(labels, variables[i].name)
	}
	s.Vary, s.By = variables[0], variables[1]
	if s, err = s.withSet(r.Set); err != nil {
		return s, names.Errorf("set", "%w", err)
	}
	s.Scenario.AllowNoEvidence = r.AllowNoEvidence
	for _, name := range r.Measure {
		m, err := MeasureNamed(strings.TrimSpace(name))
		if err != nil {
			return s, err
		}
		s.Measure = append(s.Measure, m)
	}
	for i, name := range r.Protocol {
		if slices.Contains(r.Protocol[:i], name) {
			return s, names.Errorf("protocol", "%s is listed twice; remove the duplicate", name)
		}
		p, err := lab.ProtocolByName(strings.TrimSpace(name))
		if err != nil {
			return s, err
		}
		s.Protocols = append(s.Protocols, p)
	}
	return s, nil
}

// withSet returns the study with the given fixed settings applied. Some settings are valid only in
// combination with a varied setting, such as leader=S7 with servers=7,9, so they are applied later,
// together with each varied value.
func (s Study) withSet(set []string) (Study, error) {
	named := s.Scenario
	var err error
	if s.Scenario, err = named.With(set...); err == nil {
		return s, nil
	}
	s.Scenario = named
	for _, setting := range set {
		if changed, err := s.Scenario.With(setting); err == nil {
			s.Scenario = changed
		} else {
			s.atEachPoint = append(s.atEachPoint, setting)
		}
	}
	for _, by := range s.By.orOne() {
		for _, vary := range s.Vary.orOne() {
			if _, invalid := s.scenarioAt(vary, by); invalid == nil {
				return s, nil
			}
		}
	}
	return s, err
}

// parseVariable parses a variable of the form name=value,value. A bare name selects the setting's
// example values.
func (r Request) parseVariable(text string) (Variable, error) {
	name, values, hasValues := strings.Cut(text, "=")
	name = strings.TrimSpace(name)
	if slices.ContainsFunc(r.Set, func(set string) bool { return strings.HasPrefix(set, name+"=") }) {
		return Variable{}, fmt.Errorf("%s is both varied and set to a fixed value; remove the fixed value", name)
	}
	if known, ok := setup.Lookup(name); ok && !hasValues {
		return Vary(name, known.Examples...), nil
	}
	if !hasValues || values == "" {
		return Variable{}, errors.New(strconv.Quote(text) + " is not of the form setting=values, such as servers=3,5,7")
	}
	if name == faultsName {
		faults, err := splitFaults(values)
		return Vary(name, faults...), err
	}
	return Vary(name, names.Split(values)...), nil
}

// Command returns the command line that runs the study. It is intended for captions, so it omits
// the executable's path.
func (r Request) Command() string { return "quorumlab " + shell.Line(r.arguments()...) }

// ShellCommand is like Command, but returns a command line that works without an installed
// quorumlab command; see [shell.Quorumlab].
func (r Request) ShellCommand() string { return shell.Quorumlab(r.arguments()...) }

func (r Request) arguments() []string {
	line := []string{"compare", r.Scenario}
	for _, vary := range r.Vary {
		line = append(line, "--vary", vary)
	}
	for _, set := range r.Set {
		line = append(line, "--set", set)
	}
	// Always pass --measure, even for the default metrics. Without --vary, this flag is what makes
	// the command run a study.
	measure := "p50,p99"
	if len(r.Measure) > 0 {
		measure = strings.Join(r.Measure, ",")
	}
	line = append(line, "--measure", measure)
	if r.GroupBy != "" {
		line = append(line, "--group-by", r.GroupBy)
	}
	if r.Why {
		line = append(line, "--why")
	}
	if r.Distribution {
		line = append(line, "--distribution")
	}
	if r.Timeline {
		line = append(line, "--timeline")
	}
	if r.AlignAt > 1 {
		line = append(line, "--align-at", strconv.Itoa(r.AlignAt))
	}
	if len(r.Protocol) > 0 {
		line = append(line, "--protocol", strings.Join(r.Protocol, ","))
	}
	if r.Seed > 1 {
		line = append(line, "--seed", strconv.FormatUint(r.Seed, 10))
	}
	if r.Seeds != 0 {
		line = append(line, "--seeds", strconv.Itoa(r.Seeds))
	}
	if r.Margin != 0 && r.Margin != DefaultMargin {
		line = append(line, "--margin", strconv.FormatFloat(r.Margin, 'f', -1, 64))
	}
	if r.AllowNoEvidence {
		line = append(line, "--allow-no-evidence")
	}
	if r.Title != "" {
		line = append(line, "--title", r.Title)
	}
	if r.Subtitle != "" {
		line = append(line, "--subtitle", r.Subtitle)
	}
	return line
}
