package play

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"iter"
	"slices"

	"quorumlab/internal/study"
	"quorumlab/lab"
)

// studyChoices is what the page for studies offers.
type studyChoices struct {
	Scenarios []studyScenario `json:"scenarios"`
	Settings  []lab.Setting   `json:"settings"`
	Measures  []studyMeasure  `json:"measures"`
	Seeds     int             `json:"seeds"`
	Parts     []namedFill     `json:"parts"`
}

type studyScenario struct {
	Name     string   `json:"name"`
	Title    string   `json:"title"`
	IsQueue  bool     `json:"isQueue"`
	Settings []string `json:"settings"`
}

type studyMeasure struct {
	Name      string `json:"name"`
	About     string `json:"about"`
	ForQueues bool   `json:"forQueues"`
}

func offeredStudies() studyChoices {
	c := studyChoices{Settings: lab.AllSettings(), Seeds: study.DefaultSeeds, Parts: allFills()}
	for _, s := range append(lab.Catalogue(), study.SimpleScenarios()...) {
		offered := studyScenario{Name: s.Name, Title: s.Title, IsQueue: study.IsQueue(s)}
		for _, setting := range s.Settable() {
			offered.Settings = append(offered.Settings, setting.Name)
		}
		if len(offered.Settings) > 0 { // a swarm has none
			c.Scenarios = append(c.Scenarios, offered)
		}
	}
	for _, m := range study.Measures() {
		c.Measures = append(c.Measures, studyMeasure{m.String(), m.About(), m.ForQueues()})
	}
	return c
}

// runningStudy is a study that a page has begun.
type runningStudy struct {
	request string // in JSON
	plan    *study.Plan
	done    int          // the number of its runs that have ended
	table   *study.Table // that the page has, or nil

	// After the last run come those of the control experiments.
	nextControl func() (int, bool) // makes one, and reports whether there was any
	stop        func()             // frees nextControl
	controls    int                // the number that have ended
	complete    *study.Table       // nil until all have
}

// maxCachedStudies lets a few tabs share an engine, and the browser's Back show a study at once.
const maxCachedStudies = 4

// studyProgress is the answer to each call of a study.
type studyProgress struct {
	Done    int    `json:"done"`
	Runs    int    `json:"runs"`
	Command string `json:"command"`
	// Controls counts the runs of control experiments. Done stays below Runs until these have ended too.
	Controls int `json:"controls"`
	// Results is nil if the page already has those of the seeds that have ended.
	Results *studyResults `json:"results"`
	// Failed is the link of a run that is not correct, and Failure says why. The study ends there.
	Failed  string `json:"failed"`
	Failure string `json:"failure"`
}

type studyResults struct {
	Seeds  int           `json:"seeds"`
	Title  string        `json:"title"`
	Panels []study.Panel `json:"panels"`
	Views  []study.View  `json:"views"`

	// A reader who stopped at a verdict that they like would be misled, so the rest waits for the last seed.
	Sentence     string      `json:"sentence"`
	Explanations []string    `json:"explanations"`
	Notes        []string    `json:"notes"`  // such as why a protocol is left out
	Method       []string    `json:"method"` // and what was checked
	Text         string      `json:"text"`
	Files        []studyFile `json:"files"`
}

// studyFile is a CSV file to save.
type studyFile struct {
	Label string `json:"label"`
	Name  string `json:"name"`
	Text  string `json:"text"`
}

// minChartSeeds is the number of seeds from which a mean has an interval.
const minChartSeeds = 2

// studyArguments are those of the calls about a study.
type studyArguments struct {
	Request study.Request `json:"request"`
	Known   int           `json:"known"` // the number of seeds whose results the page has

	// These choose a run: a typical one of a point, one that has a part, or the one with a seed.
	Point int    `json:"point"`
	Part  string `json:"part"`
	Seed  uint64 `json:"seed"`
}

// handleStudy makes one more run of a study. The page calls it until all have ended. So it can show each
// seed as it arrives, and begin another study at any time.
func (e *Engine) handleStudy(name string, input []byte) (any, error) {
	if name == "study-choices" {
		return offeredStudies(), nil
	}
	var a studyArguments
	if err := json.Unmarshal(input, &a); err != nil {
		return nil, fmt.Errorf("%s: %w", name, err)
	}
	s, err := e.study(a.Request)
	if err != nil {
		return nil, err
	}
	if name == "study-link" {
		return s.link(a)
	}
	progress := studyProgress{Runs: s.plan.Runs(), Command: a.Request.Command()}
	err = s.advance()
	if failure, ok := errors.AsType[*study.Failure](err); ok {
		progress.Failed, progress.Failure = failure.Result.Link(), failure.Error()
		return progress, nil
	}
	if err != nil {
		return nil, err
	}
	progress.Done = s.done
	progress.Controls = s.controls
	if s.complete == nil {
		progress.Done = min(s.done, s.plan.Runs()-1)
	}
	if seeds := progress.Done / s.plan.RunsPerSeed(); seeds > a.Known && seeds >= minChartSeeds {
		s.table = s.complete
		if s.table == nil {
			s.table = s.plan.Table()
		}
		progress.Results = resultsOf(s.table, s.complete != nil)
		progress.Results.Seeds = seeds
	}
	return progress, nil
}

// advance makes the next run, if there is one.
func (s *runningStudy) advance() error {
	if s.done < s.plan.Runs() {
		if err := s.plan.Run(s.done); err != nil {
			return err
		}
		s.done++
	}
	if s.done < s.plan.Runs() {
		return nil
	}
	if s.nextControl == nil {
		if err := s.plan.CheckSlowProtocols(); err != nil {
			return err
		}
		s.nextControl, s.stop = iter.Pull(s.investigate)
	}
	if done, more := s.nextControl(); more {
		s.controls = done
	}
	return nil
}

// investigate makes the control experiments. After each run, it yields how many have ended.
func (s *runningStudy) investigate(yield func(int) bool) {
	table := s.plan.Table()
	err := table.Investigate(func(n int, run func(int) error) error {
		for i := range n {
			if err := run(i); err != nil {
				return err
			}
			if !yield(s.controls + 1) {
				return context.Canceled
			}
		}
		return nil
	})
	if err == nil {
		s.complete = table
	}
}

// link returns the link to a run of a point.
func (s *runningStudy) link(a studyArguments) (string, error) {
	if s.table == nil {
		return "", errors.New("the engine no longer has this study; reload the page")
	}
	var e study.Example
	var err error
	if a.Seed != 0 {
		e, err = s.table.ExampleWithSeed(a.Point, a.Seed)
	} else {
		e, err = s.table.Example(a.Point, a.Part)
	}
	if err != nil {
		return "", err
	}
	l, err := linkTo(e)
	return l.String(), err
}

func resultsOf(t *study.Table, complete bool) *studyResults {
	r := &studyResults{Seeds: t.Seeds, Title: t.Title(), Panels: t.Panels(), Views: t.Views()}
	if !complete {
		return r
	}
	r.Sentence = t.Sentence()
	r.Explanations = t.Explanations()
	r.Notes = t.Notes()
	r.Method = append([]string{t.Method()}, t.Checks()...)
	r.Text = t.Numbers()
	r.Files = []studyFile{
		{"the numbers", t.FileName() + ".csv", string(t.CSV())},
		{"each run", t.FileName() + "-runs.csv", string(t.RunsCSV())},
	}
	for _, v := range r.Views {
		r.Files = append(r.Files, studyFile{"the " + v.Name, t.FileName() + "-" + v.Name + ".csv", string(v.CSV())})
	}
	return r
}

// study returns the study of a request from memory, or begins it.
func (e *Engine) study(r study.Request) (*runningStudy, error) {
	key, err := json.Marshal(r)
	if err != nil {
		return nil, err
	}
	if i := slices.IndexFunc(e.studies, func(s *runningStudy) bool { return s.request == string(key) }); i >= 0 {
		return e.studies[i], nil
	}
	question, err := r.Study()
	if err != nil {
		return nil, err
	}
	plan, err := study.New(question)
	if err != nil {
		return nil, err
	}
	if len(e.studies) == maxCachedStudies {
		e.studies[0].stop()
		e.studies = e.studies[1:]
	}
	s := &runningStudy{request: string(key), plan: plan, stop: func() {}}
	e.studies = append(e.studies, s)
	return s, nil
}
