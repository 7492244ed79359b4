package experiment

import (
	"fmt"
	"math"
	"strconv"
	"strings"
	"time"

	"quorumlab/node"
	"quorumlab/sim"
)

const queueingStory = `Requests arrive according to a Poisson process and are served one at a time. The utilisation ρ is the mean number of
requests that arrive during one service time. The simulator contains three such queues: the inbox of a machine with a
slow CPU, a link with limited bandwidth, and a disk that performs syncs. None of them is implemented with the formulas
below, but the measurements must agree with those formulas. Times are in units of the mean service time.

- M/M/1 (exponential service times): a request spends 1/(1-ρ) in the system, including both waiting and service.
- M/D/1 (constant service times): a request waits ρ/(2(1-ρ)), half as long as in M/M/1.
- Little's law: for any distribution, the mean number of requests in the system, L, equals the arrival rate λ times the
  mean time in the system, W.

At ρ = 0.8, the mean waiting times are 4.0 for M/M/1 and 2.0 for M/D/1. At ρ = 0.9, they are 9.0 and 4.5. Consecutive
waiting times are correlated, so a mean over a million requests can still be off by 1%, and the error grows with ρ.
Above 0.8, each trial therefore averages multiple requests to keep the error constant.

Exercise: a leader that is busy 80% of the time is upgraded to a CPU that is twice as fast. By how much does the waiting
time decrease?`

var queueing = Experiment{
	Name:   "queueing",
	Title:  "waiting time for a CPU, a link and a disk, by utilisation (in service times)",
	Source: "Pollaczek & Khinchine's formula for M/M/1 and M/D/1; Little, Operations Research 1961",
	Story:  queueingStory,
	Trials: 1_000_000,
	Cases: []string{"M/M/1,rho=0.5", "M/M/1,rho=0.8", "M/D/1,rho=0.5", "M/D/1,rho=0.8",
		"link/M/M/1,rho=0.8", "link/M/D/1,rho=0.8", "disk/M/M/1,rho=0.8", "disk/M/D/1,rho=0.8"},
	Family: "[machine/|link/|disk/]M/M/1,rho=R or M/D/1,rho=R, where the utilisation R is from 0.01 to 0.98",
	parse:  parseQueueing,
	draw:   drawQueueing,
}

func parseQueueing(name string) (c Case, err error) {
	q := queue{resource: "machine"}
	for _, resource := range []string{"machine", "link", "disk"} {
		if rest, found := strings.CutPrefix(name, resource+"/"); found {
			q.resource, name = resource, rest
		}
	}
	kind, load, _ := strings.Cut(name, ",rho=")
	if kind != "M/M/1" && kind != "M/D/1" {
		return c, fmt.Errorf("%q is neither M/M/1 nor M/D/1", kind)
	}
	q.constant = kind == "M/D/1"
	if q.load, err = strconv.ParseFloat(load, 64); err != nil || !(q.load >= 0.01 && q.load <= 0.98) {
		return c, fmt.Errorf("rho: invalid value %q; want a number from 0.01 to 0.98 (at 1 or above, the queue grows without bound)", load)
	}
	return Case{batch: 20_000, width: 3, measure: q.measure, rows: q.rows}, nil
}

// queue is one case of the queueing experiment: a simulated resource (CPU, link or disk) and its
// utilisation.
type queue struct {
	resource string
	constant bool // whether service times are constant rather than exponential
	load     float64
}

// serviceTime is the mean service time.
const serviceTime = time.Millisecond

// rows compares the measurements with the predictions of queueing theory.
func (q queue) rows(s Sample) []Row {
	wait := q.load / (1 - q.load)
	if q.constant {
		wait /= 2
	}
	sojourn := s.Mean(0)
	between := s.Mean(2)
	l, lambda := s.Mean(1)/between, 1/between
	return []Row{
		relativeRow("wait", sojourn-1, wait, 0.03),
		relativeRow("sojourn", sojourn, wait+1, 0.03),
		relativeRow("L, beside λW", l, lambda*sojourn, 0.005),
	}
}

// warmUp returns the number of initial requests to discard. The queue starts empty, so early
// requests wait less than they would in the steady state.
func (q queue) warmUp() int { return max(1000, int(10/math.Pow(1-math.Sqrt(q.load), 2))) }

// relativeVariance estimates how noisy the mean waiting time of an M/M/1 queue is at the given
// load. It returns n times the variance of the mean over n consecutive requests, divided by the
// square of the expected waiting time.
func relativeVariance(load float64) float64 {
	return (2 + load*(5+load*(load-4))) / (load * math.Pow(1-load, 2))
}

// requestsPerTrial returns the number of requests whose waiting times each trial averages. Waiting
// times are noisier at high utilisation, so the number increases above a load of 0.8 to keep the
// relative error constant.
func (q queue) requestsPerTrial() int {
	return max(1, int(math.Ceil(relativeVariance(q.load)/relativeVariance(0.8)-1e-9)))
}

// measure runs a batch of trials. For each request, it records three values: the time spent in the
// system, the integral of the queue length since the previous arrival, and the inter-arrival time.
func (q queue) measure(seed uint64, values []float64) error {
	w := sim.New(q.world(seed))
	m := &meter{values: values, requestsPerTrial: q.requestsPerTrial(), warmUp: q.warmUp(), now: w.Now}
	switch q.resource {
	case "disk":
		w.AddServer(func(env node.Env) node.Handler { return &syncs{arrivals: q.arrivals(env, m), disk: env.Disk()} })
	case "link":
		w.AddServer(func(node.Env) node.Handler { return &receiver{meter: m} })
		w.AddClient(func(env node.Env) node.Handler { return &sender{q.arrivals(env, m), q.constant} })
	default:
		w.AddServer(func(env node.Env) node.Handler { return &receiver{env: env} })
		w.AddClient(func(env node.Env) node.Handler { return &sender{q.arrivals(env, m), true} })
		w.AddClient(func(node.Env) node.Handler { return silentMachine{} })
		w.Observe(observer(func(e *sim.Event) {
			if e.Machine == 1 {
				m.leaves()
			}
		}), sim.Sent)
	}
	for m.left < m.all() && w.Step() {
	}
	return nil
}

// world returns a simulator configuration in which only the resource under test takes any time.
func (q queue) world(seed uint64) sim.Config {
	config := sim.Config{Seed: seed}
	service := sim.Exponential(serviceTime)
	if q.constant {
		service = sim.Constant(serviceTime)
	}
	switch q.resource {
	case "disk":
		config.Disk.Sync = service
	case "link":
		config.Network.Bandwidth = int64(packetBytes * time.Second / serviceTime)
	default:
		config.CPU.PerMessage = service
	}
	return config
}

// meter collects statistics for a FIFO queue.
type meter struct {
	values           []float64
	requestsPerTrial int // number of requests averaged in each trial
	warmUp           int // number of initial requests to discard
	now              func() time.Duration
	arrivalTimes     []time.Duration // arrival times of the requests still in the queue
	arrived          int
	left             int
	since            time.Duration // time of the last arrival or departure
	area             float64       // integral of the queue length since the last arrival
	lastArrival      time.Duration
}

// all returns the total number of requests to send, including the warm-up.
func (m *meter) all() int { return m.warmUp + len(m.values)/3*m.requestsPerTrial }

// add accumulates a measurement for the given request into its trial's mean. Warm-up requests are
// ignored.
func (m *meter) add(request, column int, time float64) {
	if i := request - m.warmUp; i >= 0 && i < len(m.values)/3*m.requestsPerTrial {
		m.values[3*(i/m.requestsPerTrial)+column] += time / float64(serviceTime) / float64(m.requestsPerTrial)
	}
}

// pass updates the integral of the queue length up to the current time.
func (m *meter) pass() {
	now := m.now()
	m.area += float64(len(m.arrivalTimes)) * float64(now-m.since)
	m.since = now
}

// arrives records the arrival of a request.
func (m *meter) arrives() {
	m.pass()
	m.add(m.arrived, 1, m.area)
	m.add(m.arrived, 2, float64(m.since-m.lastArrival))
	m.arrived++
	m.area, m.lastArrival = 0, m.since
	m.arrivalTimes = append(m.arrivalTimes, m.since)
}

// leaves records the departure of the oldest request.
func (m *meter) leaves() {
	m.pass()
	m.add(m.left, 0, float64(m.since-m.arrivalTimes[0]))
	m.left++
	m.arrivalTimes = append(m.arrivalTimes[:0], m.arrivalTimes[1:]...)
}

// arrivals schedules requests according to a Poisson process.
type arrivals struct {
	silentMachine
	env   node.Env
	meter *meter
	mean  float64 // mean inter-arrival time, in nanoseconds
}

func (q queue) arrivals(env node.Env, m *meter) arrivals {
	return arrivals{env: env, meter: m, mean: float64(serviceTime) / q.load}
}

// Start implements node.Handler.
func (a *arrivals) Start() { a.next() }

func (a *arrivals) next() {
	if a.meter.arrived < a.meter.all() {
		a.env.SetTimer(0, time.Duration(a.env.Rand().ExpFloat64()*a.mean))
	}
}

// sender sends a packet to S1 for each request.
type sender struct {
	arrivals
	constant bool // whether packet sizes are constant rather than exponential
}

// packet is a message whose value is its size in bytes.
type packet int

// packetBytes is the mean packet size. It is large enough that the error from rounding to whole
// bytes is negligible.
const packetBytes = 100_000

// Size implements node.Sizer.
func (p packet) Size() int { return int(p) }

// Timeout implements node.Handler by sending the next request.
func (s *sender) Timeout(node.Timer) {
	size := float64(packetBytes)
	if !s.constant {
		size *= s.env.Rand().ExpFloat64()
	}
	s.meter.arrives()
	s.env.Send(1, packet(size))
	s.next()
}

// receiver is the destination of the requests. If env is set, it forwards each request, so that an
// observer can tell when processing has finished. Otherwise, it records the departure itself.
type receiver struct {
	silentMachine
	env   node.Env
	meter *meter
}

// Receive implements node.Handler.
func (r *receiver) Receive(_ node.ID, m node.Message) {
	if r.env == nil {
		r.meter.leaves()
		return
	}
	r.env.Send(1002, m)
}

// syncs is a machine that issues one disk sync per request.
type syncs struct {
	arrivals
	disk node.Disk
}

// Timeout implements node.Handler by starting the next sync.
func (s *syncs) Timeout(node.Timer) {
	s.meter.arrives()
	s.disk.Sync()
	s.next()
}

// Synced implements node.Handler.
func (s *syncs) Synced(node.Sync, error) { s.meter.leaves() }
