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

// longFile is the history file size, in bytes, from which the check command first tries its
// low-memory readers. It is a variable so that tests can override it.
var longFile int64 = 16 << 20

func newCheck() *cobra.Command {
	var f checkFlags
	c := &cobra.Command{
		Use:   "check FILE",
		Short: "Check a history for linearizability or another consistency model",
		Long: `Read a history, which is a record of the operations that a system's clients
performed, and check it for linearizability or a weaker consistency model. The
first line of the output states the verdict and the property that was checked.
If FILE is -, the history is read from standard input.

These formats are detected automatically, and may be compressed with gzip:

  JSON Lines         one operation per line, as described below
  JSON               the same objects in an array, or spanning multiple lines
  CSV                the same fields as columns, with a header row
  calls and returns  two objects per operation, with "kind":"call" and
                     "kind":"return", each with a "time"
  Jepsen, Maelstrom  history.edn, history.txt, or the same maps as JSON; nemesis
                     faults appear in the diagrams that --out writes
  Porcupine          operations or events as JSON, or an HTML visualisation

In JSON Lines, each line describes one operation:

  {"client":1,"op":"write","in":"a","call":3,"return":5,"outcome":"ok"}

  client        a number or a name
  op            one of the model's operations, listed below
  key           optional; each key is checked separately
  in, out       the argument and the response; null is an empty response
  call, return  timestamps; omit return if it is unknown
  outcome       ok, failed or unknown

Values are never converted, so 1 and "1" are different. Timestamps may be
numbers, durations such as 1.5ms, or dates such as 2006-01-02T15:04:05.123Z. If
the file uses other operation names, map them with --operations 0=read,1=write.

--model is required only if the operations match more than one model. The models
and their operations are:

  register, kv  read, write, cas, delete
  text          like kv, but with append instead of cas
  counter       add, read; incr is an add that returns the new value
  queue         enqueue, dequeue, drain
  leased-queue  enqueue, receive, acknowledge, expire
  log           send, poll; offsets must be contiguous
  set           insert, remove, contains; or add, with reads of the whole set
  versioned-kv  get and put with a version, as in MIT 6.5840's visualisations
  lock          acquire, release ("in" is the owner)
  total-queue   enqueue, dequeue; ignores order, and checks only for lost or
                unexpected messages. Drain the queue at the end, because any
                message that remains in it is reported as lost
  list-append   transactions that append to and read lists
  rw-register   transactions that write and read registers
  bank          read, transfer; the total of all accounts must not change
  etcd          an etcd robustness report; FILE is the report directory, or an
                operations.json file that covers all clients

The following models check weaker guarantees. Maelstrom's workload names are
also accepted.

  eventual-set      add or broadcast, read; no lost or unexpected elements
  eventual-counter  add, read; the final reads must return the sum
  unique-ids        generate; all responses must be distinct
  echo              echo; the response must equal the input
  kafka             send, poll, assign, subscribe; offsets may have gaps, but no
                    record may be lost, or be skipped or repeated by a consumer

For the full format, run "go doc quorumlab/linearizability.ReadHistory".

If all written values are distinct, checking is fast for a history of any
length. Otherwise it requires a search, which can be very slow. If the search
exceeds --timeout or 2 GiB of memory, the verdict is unknown. Explaining a
violation can take the same amount of time again.

--checker porcupine uses Porcupine even if the fast checker could decide.
--checker both runs both checkers and compares their verdicts. If Porcupine's
search reaches a step limit, it only verifies the fast checker's order.

--initial specifies the state before the first operation: a value for register,
kv and lock, a number for counters, a list for queues and sets, or the first
offset for log. Use '{"a":1,"b":2}' to set each key separately. The state can
also be the first line of the file: {"initial":1} or {"initial":1,"key":"a"}.

If an initial state would make an invalid history valid, the output suggests
--initial. The hint is omitted if a bug could also explain the value: a failed
operation that took effect, an operation that took effect twice, a write to
another key, or a later write.

In a Porcupine visualisation, every key starts as '' if any read returns ''.
Every key starts as 0 if any read returns 0 and the page shows a valid history.

--consistency sequential preserves only the order of each client's operations.

Transactions are checked for strict serializability unless you choose another
level, such as snapshot-isolation, read-committed, or any other level that
Jepsen defines. Anomalies are reported under Jepsen's names, and --out draws the
shortest cycles. A transaction is a list of steps, as in Jepsen's history.edn:

  {"client":1,"op":"txn","in":[["append","x",1],["r","x",null]],
   "out":[["append","x",1],["r","x",[1]]],"call":3,"return":5,"outcome":"ok"}

--annotations FILE adds faults and leaders to the page and diagram that --out
writes. Each line is an event, timed in the same unit as the history. The "end"
field is optional. Use the "leaders" lane for leader changes.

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
				return fmt.Errorf("check takes one file, but got %d; specify a history file, or - for standard input", len(arguments))
			}
			return nil
		},
		RunE: func(c *cobra.Command, arguments []string) error { return f.run(c, arguments[0]) },
	}
	c.ValidArgsFunction = files("jsonl", "json", "edn", "txt", "csv", "html", "gz")
	flags := c.Flags()
	flags.StringVar(&f.Model, "model", "", "`MODEL` to check against, from the list above (default: detected)")
	flags.StringVar(&f.Consistency, "consistency", "linearizable", "consistency `LEVEL`: linearizable, sequential, or a transaction isolation level")
	flags.StringVar((*string)(&f.Checker), "checker", "fast", "`NAME` of the linearizability checker: fast, porcupine or both")
	flags.DurationVar(&f.Timeout, "timeout", 60*time.Second, "time limit for a search")
	flags.StringVar(&f.Annotations, "annotations", "", "show the faults and leaders from `FILE` in the diagrams")
	flags.StringVar(&f.Out, "out", "", "write a slide of the history, and a report on any violation, to `DIR`")
	flags.StringToStringVar(&f.Operations, "operations", nil, "map the file's operation `NAMES` to the model's, such as 0=read,1=write")
	flags.Lookup("operations").DefValue = "" // otherwise the help shows the default as []
	flags.StringVar(&f.Initial, "initial", "", "initial `STATE`, as JSON")
	flags.BoolVar(&f.json, "json", false, "print the result as JSON")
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
			fmt.Fprintf(c.OutOrStdout(), "For details, open %s\n", r.Written[0])
		}
	}
	return errors.Join(err, exitWith(r.Outcome))
}

// describeCheckers returns a phrase that names the checkers that produced the verdict. It returns
// "" unless the user requested Porcupine.
func (f *checkFlags) describeCheckers(r *check.Result) string {
	switch {
	case r.Agreed && r.OverBudget:
		return " by the fast checker, whose order Porcupine verified"
	case r.Agreed:
		return " by Porcupine and the fast checker"
	case r.OverBudget && r.Judge != linearizability.JudgePorcupine.String():
		return " by the fast checker alone, because Porcupine reached its step limit"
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
