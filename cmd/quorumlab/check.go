package main

import (
	"encoding/json"
	"errors"
	"fmt"
	"time"

	"github.com/spf13/cobra"

	"quorumlab/internal/text/names"
	"quorumlab/internal/tools/check"
	"quorumlab/linearizability"
)

// checkFlags holds the flags of the check command.
type checkFlags struct {
	check.Options
	json bool
}

// longFile is the value used for [check.Options.LongFile]. It is a variable so that tests can
// override it.
var longFile int64 = 16 << 20

func newCheck() *cobra.Command {
	var f checkFlags
	c := &cobra.Command{
		Use:   "check FILE",
		Short: "Check whether a history is linearizable, or keeps another promise",
		Long: `Read a history, which is what the clients of a program saw, and check whether it
is linearizable or keeps a weaker promise. The first line of the result has the
verdict and the promise. With - instead of FILE, check reads the standard input.
It detects these formats, also if compressed with gzip:

  JSON Lines         one operation per line, see below
  JSON               the same objects in an array, or over several lines
  CSV                the same fields as columns, with a header
  calls and returns  two objects per operation: one with "kind":"call", one with
                     "kind":"return", both with a "time"
  Jepsen, Maelstrom  history.edn, history.txt, or the same maps as JSON; faults
                     of the nemesis appear in the pictures of --out
  Porcupine          operations or events as JSON, or a page with their picture

A line of JSON Lines is one operation:

  {"client":1,"op":"write","in":"a","call":3,"return":5,"outcome":"ok"}

  client        a number or a name
  op            an operation of the model, see below
  key           optional; each key is checked separately
  in, out       the argument and the answer; null is an empty answer
  call, return  times; leave out an unknown return
  outcome       ok, failed or unknown

Values are never converted: 1 and "1" are different. Times may be numbers,
durations like 1.5ms, or dates like 2006-01-02T15:04:05.123Z. If the file has
other names for operations, say what they mean: --operations 0=read,1=write.

--model is needed only if the operations fit several models. These are the
models and their operations:

  register, kv  read, write, cas, delete
  text          the same as kv, but without cas, and with append
  counter       add, read; incr is an add that returns the new value
  queue         enqueue, dequeue, drain
  leased-queue  enqueue, receive, acknowledge, expire
  log           send, poll; offsets have no gaps
  set           insert, remove, contains; or add, and read of all elements
  versioned-kv  get and put with a version, in the pages of MIT 6.5840
  lock          acquire, release ("in" is the owner)
  total-queue   enqueue, dequeue; ignores the order, and checks only that no
                message is lost or made up. Drain the queue at the end: a
                message that is still in it counts as lost
  list-append   transactions that append to lists and read them
  rw-register   transactions that write and read registers
  bank          read, transfer; the total of all accounts must not change
  etcd          the operations of a robustness report; FILE is its folder, or a
                file operations.json with all clients

These models promise less. The names of Maelstrom's workloads work too.

  eventual-set      add or broadcast, read; nothing is lost or made up
  eventual-counter  add, read; final reads return the sum
  unique-ids        generate; no two answers are equal
  echo              echo; the answer is the input
  kafka             send, poll, assign, subscribe; offsets may have gaps, but no
                    consumer skips or repeats a record, and none is lost

"go doc quorumlab/linearizability.ReadHistory" describes the format in full.

If all written values differ, checking is fast at any length. Otherwise it needs
a search, which can take very long: after --timeout, or with more than 2 GiB of
memory, the verdict is unknown. Explaining a violation can take as long again.

--checker porcupine lets Porcupine search, even if the fast checker can decide.
--checker both compares their verdicts. There, Porcupine has a budget in steps,
and the fast checker decides alone beyond it.

--initial gives the state before the first operation: a value for register, kv
and lock, a number for counters, a list for queues and sets, the first offset
for log. '{"a":1,"b":2}' gives each key its own. It can also be in the first
line of the file: {"initial":1} or {"initial":1,"key":"a"}.

If a violation would be correct with an initial state, check suggests --initial.
It doesn't if a bug could explain the value too: a failed operation that took
effect, one that took effect twice, a write to another key, or a later write.
In a page of Porcupine, all keys begin with '' if a read returns that. They
begin with 0 if a read returns 0 and the page shows a valid history.

--consistency sequential keeps only the order of each client's operations.
Transactions must be strict-serializable, or satisfy the level that you choose:
snapshot-isolation, read-committed, or another one that Jepsen knows. Anomalies
also have the names of Jepsen, and --out draws the shortest cycles. A
transaction is a list of steps, as in Jepsen's history.edn:

  {"client":1,"op":"txn","in":[["append","x",1],["r","x",null]],
   "out":[["append","x",1],["r","x",[1]]],"call":3,"return":5,"outcome":"ok"}

--annotations FILE adds faults and leaders to the page and picture of --out.
Each line is an event in the time of the history. The end is optional. Use the
lane "leaders" for changes of leader.

  {"lane":"faults","description":"crash of S1","start":2,"end":6}

` + exitCodes,
		Example: `  quorumlab check history.jsonl --model kv
  quorumlab check store/latest/history.edn --out out
  quorumlab check history.jsonl --model queue --out out
  quorumlab check history.jsonl --model register --consistency sequential
  quorumlab check history.jsonl --model total-queue --json
  quorumlab check store/latest/history.edn --consistency snapshot-isolation`,
		Args: func(c *cobra.Command, arguments []string) error {
			if len(arguments) != 1 {
				return fmt.Errorf("check takes one file, but got %d; name a history, or - for the standard input", len(arguments))
			}
			return nil
		},
		RunE: func(c *cobra.Command, arguments []string) error { return f.run(c, arguments[0]) },
	}
	c.ValidArgsFunction = files("jsonl", "json", "edn", "txt", "csv", "html", "gz")
	flags := c.Flags()
	flags.StringVar(&f.Model, "model", "", "what the service promises: a `MODEL` from the list above")
	flags.StringVar(&f.Consistency, "consistency", "linearizable", "the `LEVEL` to check: linearizable, sequential, or an isolation level of transactions")
	flags.StringVar((*string)(&f.Checker), "checker", "fast", "`NAME` of the checker of linearizability: fast, porcupine, or both")
	flags.DurationVar(&f.Timeout, "timeout", 60*time.Second, "maximum time for a search")
	flags.StringVar(&f.Annotations, "annotations", "", "`FILE` with faults and leaders to show in the pictures of --out")
	flags.StringVar(&f.Out, "out", "", "write the operations that prove a violation to `DIR`, as text, page and picture")
	flags.StringToStringVar(&f.Operations, "operations", nil, "`NAMES` of operations in the file and what they mean, such as 0=read,1=write")
	flags.Lookup("operations").DefValue = "" // otherwise the help shows the default as []
	flags.StringVar(&f.Initial, "initial", "", "`STATE` before the first operation, as JSON")
	flags.BoolVar(&f.json, "json", false, "print one JSON object")
	return c
}

func (f *checkFlags) run(c *cobra.Command, file string) error {
	f.HasInitial = c.Flags().Changed("initial")
	f.LongFile = longFile
	f.Stdin = c.InOrStdin()
	f.HasConsistency = c.Flags().Changed("consistency")
	f.Note = func(text string) { fmt.Fprintf(c.ErrOrStderr(), "quorumlab: %s\n", text) }
	f.Working = func(what string) func() { return showActivity(c.ErrOrStderr(), what) }
	r, err := check.File(file, f.Options)
	switch {
	case errors.Is(err, linearizability.ErrCertificate):
		f.Note(err.Error())
		return verdictError(exitUnknown)
	case err != nil:
		return err
	case f.json:
		err = json.NewEncoder(c.OutOrStdout()).Encode(r)
	default:
		_, err = fmt.Fprintf(c.OutOrStdout(), "%s(%s; checked in %.3f s%s)\n", r.Text, describeSize(r), r.Seconds, f.describeCheckers(r))
		if len(r.Written) > 0 {
			fmt.Fprintf(c.OutOrStdout(), "To see it, open %s\n", r.Written[0])
		}
	}
	return errors.Join(err, exitWith(r.Outcome))
}

// describeCheckers returns a phrase that names the checkers that produced the verdict. It returns
// "" unless the user requested Porcupine.
func (f *checkFlags) describeCheckers(r *check.Result) string {
	switch {
	case r.Agreed:
		return " by Porcupine and the fast checker"
	case r.OverBudget:
		return " by the fast checker alone, because Porcupine ran out of steps"
	case f.Checker != linearizability.CheckerFast && r.Judge == linearizability.JudgePorcupine.String():
		return " by Porcupine"
	}
	return ""
}

// describeSize formats the number of operations or transactions that were checked.
func describeSize(r *check.Result) string {
	size := names.Count(r.Operations, r.Unit)
	if r.Unknown > 0 {
		size += fmt.Sprintf(", %d with an unknown outcome", r.Unknown)
	}
	return size
}
