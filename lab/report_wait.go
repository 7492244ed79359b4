package lab

import (
	"cmp"
	"fmt"
	"slices"
	"strings"
	"time"

	"quorumlab/internal/measure/critical"
	"quorumlab/internal/measure/served"
	"quorumlab/internal/measure/watch"
	"quorumlab/internal/narrative/causal"
	"quorumlab/internal/narrative/narrator"
	"quorumlab/internal/text/names"
	"quorumlab/lab/workload"
	"quorumlab/node"
	"quorumlab/sim"
)

// describeWait returns a sentence that divides an operation's latency into its largest components.
// It returns "" if most of the time cannot be attributed.
func (r reporter) describeWait(o *Operation) string {
	const maxComponents = 4
	var components []*component
	var attributed time.Duration
	for _, step := range r.criticalPath(o) {
		if step.Part == critical.Unassigned {
			continue
		}
		i := slices.IndexFunc(components, func(c *component) bool { return c.longest.Part == step.Part })
		if i < 0 {
			i = len(components)
			components = append(components, &component{longest: step})
		}
		components[i].add(step)
		attributed += step.Length()
	}
	if attributed == 0 || attributed < o.Latency()/2 {
		return ""
	}
	slices.SortStableFunc(components, func(a, b *component) int { return cmp.Compare(b.total, a.total) })
	var phrases []string
	for _, c := range components[:min(len(components), maxComponents)] {
		if c.total >= attributed/20 {
			activity := strings.Replace("on "+c.longest.Part.Phrase(), "on waiting", "waiting", 1)
			phrases = append(phrases, narrator.ComponentLength(c.total)+" "+activity+r.locateWait(c))
		}
	}
	return fmt.Sprintf("It spent %s.", names.Join(phrases, "and"))
}

// component is the time that an operation spent on one kind of waiting.
type component struct {
	total   time.Duration
	longest critical.Step
	isMixed bool // whether the steps differ in their machine or detail
}

func (c *component) add(step critical.Step) {
	c.total += step.Length()
	c.isMixed = c.isMixed || step.From != c.longest.From || step.Detail != c.longest.Detail
	if step.Length() > c.longest.Length() {
		c.longest = step
	}
}

// locateWait returns a parenthesis that says where the longest step of a component took place, or "" if
// the component has no location.
func (r reporter) locateWait(c *component) string {
	step, qualifier := c.longest, ""
	if c.isMixed {
		qualifier = "the longest: "
	}
	switch step.Part {
	case critical.Network:
		return fmt.Sprintf(" (the longest is %s, from %s to %s)",
			narrator.ComponentLength(step.Length()), r.nameWithRegion(step.From), r.nameWithRegion(step.To))
	case critical.OtherWork, critical.Timers:
		return fmt.Sprintf(" (%s%s)", qualifier, strings.TrimSpace(critical.DetailLabel(step.Detail)+" on "+r.Protocol.hosts().Of(step.From)))
	case critical.Disk, critical.Processor, critical.Paused:
		return fmt.Sprintf(" (%s%s)", qualifier, r.Protocol.hosts().Of(step.From))
	}
	return ""
}

func (r reporter) nameWithRegion(id node.ID) string {
	name, regions := r.Protocol.hosts().Of(id), r.plan.World.Network.Regions
	names, position := regions.Servers, int(id)-1
	if !causal.IsServer(id) {
		position = int(id - workload.ClientID(1))
		if len(regions.Clients) > 0 {
			names = regions.Clients
		}
	}
	if len(names) == 0 {
		return name
	}
	return name + " in " + names[position%len(names)]
}

// pathWatcher records a repeated run for critical path analysis, as a study does.
type pathWatcher struct {
	plan       *plan
	causes     *critical.Recorder // nil if the run has no virtual time
	leadership *watch.Leadership
}

func (w *pathWatcher) begin(world observed, _ func(node.ID) string) {
	if simulated, ok := world.(*sim.World); ok {
		w.leadership = watch.ObserveLeadership(simulated, w.plan.Servers, w.plan.Settings.WriteQuorum)
		w.causes = critical.Record(simulated)
		simulated.WatchLinks(w.causes.NoteLinks)
	}
}

func (*pathWatcher) Observe(*sim.Event) {}

func (*pathWatcher) afterCall(node.ID, node.Handler) {}

// criticalPath repeats the run and returns the steps of an operation's critical path. Time without a
// leader is divided into failure detection and elections.
func (r reporter) criticalPath(o *Operation) (steps []critical.Step) {
	service := served.New(r.ServedHistory())
	job := slices.IndexFunc(service.Requests, func(j served.Job) bool { return r.Operations[j.Operation()].Call == o.Call })
	if job < 0 || !hasHandlerCalls(r.Result) {
		return nil
	}
	w := &pathWatcher{plan: &r.plan}
	r.watched(w)
	if w.causes == nil {
		return nil
	}
	defer w.causes.Release()
	w.leadership.Finish(r.Length)
	var leadership critical.Leadership
	for _, leader := range r.Leaders {
		leadership.Leaders = append(leadership.Leaders, critical.Leader(leader))
	}
	if r.expectsLeader() {
		leadership.Leaderless, leadership.NoQuorum = w.leadership.Leaderless, w.leadership.NoQuorum
	}
	paths := w.causes.Finish(service, leadership)
	all := paths.Operation(service.Requests[job]).Steps
	for len(all) > 0 {
		hasLeader := func(s critical.Step) bool { return s.Part != critical.NoLeader }
		end := slices.IndexFunc(append(slices.Clip(all), critical.Step{}), hasLeader)
		if end == 0 {
			steps, all = append(steps, all[0]), all[1:]
			continue
		}
		steps = append(steps, paths.WithoutLeader(served.Span{Start: all[0].Start, End: all[end-1].End}).Steps...)
		all = all[end:]
	}
	// A failed election lasts until the next one, so it may have ended long before the operation began.
	requestsVotes := func(m causal.Message) bool {
		return m.Candidacy && !m.PreVote && o.Called <= m.Sent && m.Sent <= o.Ended
	}
	if !slices.ContainsFunc(paths.Messages, requestsVotes) {
		for i := range steps {
			if steps[i].Part == critical.FailedElections {
				steps[i].Part = critical.NoLeader
			}
		}
	}
	return steps
}
