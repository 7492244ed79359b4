package queue

import (
	"slices"

	"quorumlab/mq"
	"quorumlab/sim"
)

// worker runs a receiver's handler for one incarnation of the machine, from boot until the next
// crash.
type worker struct {
	*receiver
	tasks     []*task // in delivery order
	publishes publishes
	visits    []visit
	heldSlots []heldSlot
	traps     map[*sim.Trap]*trapCount
	frozen    bool // the machine has crashed, or is about to crash or pause
	crashed   bool
	stopped   bool // the coroutines have been stopped
}

func newWorker(r *receiver) *worker {
	w := &worker{receiver: r, traps: make(map[*sim.Trap]*trapCount)}
	h := r.driver.handlers
	for _, earlier := range h.workers {
		if earlier.number == r.number {
			earlier.stopTasks()
		}
	}
	h.workers = append(h.workers, w)
	w.publishes = newPublishes(r, len(h.workers))
	return w
}

// add queues a task for a delivery. Handlers run only from the work timer, so they never re-enter
// the client library from one of its callbacks.
func (w *worker) add(d mq.Delivery) {
	m := w.driver.messageOf(string(d.Body))
	w.driver.handlers.jobs++
	output := new(jobOutput)
	m.jobs = append(m.jobs, output)
	w.tasks = append(w.tasks, &task{
		worker: w, jobOutput: output, id: w.driver.handlers.jobs, delivery: d, message: m, stored: m.copyOf(w.Queue, d),
		received: w.driver.Now(), leaseEnds: w.driver.Now() + w.lease(),
		isRepetition: m.isRepetition || d.Attempt > 1 || len(m.copies) > 1,
	})
	w.driver.noteHandlerActivity()
	w.env.SetTimer(workTimer, 0)
}

// answered passes the result of a settlement to the task that is waiting for it.
func (w *worker) answered(l mq.Lease, err error) {
	for _, t := range w.tasks {
		if t.delivery.Lease == l && t.settling {
			t.settling = false
			t.answer = err
			t.wakeUp()
		}
	}
}

// wakeUp schedules the task to resume immediately, even if the machine's clock jumps backwards.
func (t *task) wakeUp() {
	t.due = immediately
	t.env.SetTimer(workTimer, 0)
}

// proceed runs the tasks that are due, and sets the timer for the next task.
func (w *worker) proceed() {
	next := untilResponse
	for i := 0; i < len(w.tasks) && !w.frozen && !w.driver.handlers.halted && (i == 0 || !w.Serial); {
		t := w.tasks[i]
		if t.resume == nil {
			t.begin()
		}
		if t.due > w.env.Now() {
			next = min(next, t.due)
			i++
			continue
		}
		w.driver.noteHandlerActivity()
		_, waits := t.resume()
		if !waits {
			w.tasks = slices.Delete(w.tasks, i, i+1)
			t.finish()
		}
	}
	switch {
	case w.stopped, w.driver.handlers.halted:
	case w.frozen:
		w.env.SetTimer(workTimer, 1) // keep a timer running, in case the pending crash or pause never happens
	case slices.ContainsFunc(w.tasks, func(t *task) bool { return t.due == immediately }):
		w.env.SetTimer(workTimer, 0)
	case next != untilResponse:
		w.env.SetTimer(workTimer, next-w.env.Now())
	}
}

// crash records that the machine has crashed. It may be called from within a task, so the
// coroutines are stopped later, by stopTasks.
func (w *worker) crash() {
	w.frozen = true
	w.crashed = true
	if w.driver.handlers.halted {
		return
	}
	for _, t := range w.tasks {
		t.recordCrash()
	}
}

func (w *worker) stopTasks() {
	w.frozen = true
	w.stopped = true
	for _, t := range w.tasks {
		if t.stop != nil {
			t.stop()
		}
	}
}
