package study

import (
	"bytes"
	"encoding/binary"
	"encoding/json"
	"errors"
	"fmt"
	"maps"
	"math"
	"slices"

	"quorumlab/internal/system/shard"
	"quorumlab/lab"
)

// A shard's results file contains one JSON object per line: a shardHeader, followed by a savedRun
// for each completed run. Metric definitions can change between builds, so runs from different
// builds are never mixed. Any build can merge the files, but only the build that wrote a file can
// append to it.

// PartFormat identifies a study's shard file. It is stored in the format field of the first line.
const PartFormat = "quorumlab study"

// File format versions. Only studies with groups use groupsVersion, so that earlier releases reject
// these files rather than find no latencies in them.
const (
	shardVersion  = 2
	groupsVersion = 3
)

type shardHeader struct {
	Format  string  `json:"format"`
	Version int     `json:"version"`
	Program string  `json:"program"`
	Request Request `json:"study"`
	Shard   int     `json:"shard"`
	Shards  int     `json:"shards"`
}

// matches returns an error unless both headers come from the same build and the same study.
func (h shardHeader) matches(other shardHeader) error {
	switch {
	case h.Program != other.Program:
		return errors.New("the file was written by a different build; use the same build of quorumlab for every shard")
	case h.Request.Command() != other.Request.Command() || h.Shards != other.Shards:
		return fmt.Errorf("the file belongs to a different study: %s, with %d shards", h.Request.Command(), h.Shards)
	}
	return nil
}

// outcomes maps each run number to its outcome, or to nil if the run failed.
type outcomes map[int]*outcome

type savedRun struct {
	Run    int  `json:"run"`
	Failed bool `json:"failed,omitempty"`

	// These fields use a binary encoding, because JSON cannot represent NaN or infinity.
	Values     []byte `json:"values,omitempty"`
	Latencies  []byte `json:"latencies,omitempty"`
	ExactBelow uint64 `json:"exactBelow,omitempty"`

	Unfinished         int          `json:"unfinished,omitempty"`
	Fingerprint        uint64       `json:"fingerprint,omitempty"`
	Settings           lab.Settings `json:"settings,omitzero"`
	Options            savedOptions `json:"options,omitzero"`
	HasLeader          bool         `json:"hasLeader,omitempty"`
	TooSlow            bool         `json:"tooSlow,omitempty"`
	MissesLeader       bool         `json:"missesLeader,omitempty"`
	HasLateFault       bool         `json:"hasLateFault,omitempty"`
	DropsMessages      bool         `json:"dropsMessages,omitempty"`
	UnmarkedHeartbeats bool         `json:"unmarkedHeartbeats,omitempty"`

	Groups map[string]savedRun `json:"groups,omitempty"`

	details
}

// isValid reports whether a run loaded from a file is consistent enough to be used in a table.
func (r savedRun) isValid() bool {
	for _, group := range r.Groups {
		if group.Failed || len(group.Values) != len(r.Values) || !group.isValid() {
			return false
		}
	}
	return r.Run >= 0 && (r.Timeline == nil || r.Timeline.isValid())
}

func saveRun(number int, o *outcome) savedRun {
	if o == nil {
		return savedRun{Run: number, Failed: true}
	}
	groups := make(map[string]savedRun)
	for name, group := range o.groups {
		groups[name] = saveRun(number, group)
	}
	return savedRun{
		Run:                number,
		Groups:             groups,
		Values:             pack(o.values),
		Latencies:          pack(o.latencies.sorted),
		ExactBelow:         math.Float64bits(o.latencies.exactBelow),
		Unfinished:         o.latencies.unfinished,
		Fingerprint:        o.fingerprint,
		Settings:           o.settings,
		Options:            saveOptions(o.settings),
		HasLeader:          o.hasLeader,
		TooSlow:            o.tooSlow,
		MissesLeader:       o.missesLeader,
		HasLateFault:       o.hasLateFault,
		DropsMessages:      o.dropsMessages,
		UnmarkedHeartbeats: o.unmarkedHeartbeats,
		details:            o.details,
	}
}

func (r savedRun) outcome() *outcome {
	if r.Failed {
		return nil
	}
	var groups map[string]*outcome
	if len(r.Groups) > 0 {
		groups = make(map[string]*outcome)
	}
	for name, group := range r.Groups {
		groups[name] = group.outcome()
	}
	return &outcome{
		groups:             groups,
		values:             unpack(r.Values),
		latencies:          latencies{sorted: unpack(r.Latencies), exactBelow: math.Float64frombits(r.ExactBelow), unfinished: r.Unfinished},
		fingerprint:        r.Fingerprint,
		settings:           r.Options.addTo(r.Settings),
		hasLeader:          r.HasLeader,
		tooSlow:            r.TooSlow,
		missesLeader:       r.MissesLeader,
		hasLateFault:       r.HasLateFault,
		dropsMessages:      r.DropsMessages,
		unmarkedHeartbeats: r.UnmarkedHeartbeats,
		details:            r.details,
	}
}

// packed is a slice of numbers that is encoded in JSON as a single base64 string.
type packed []float64

// MarshalJSON implements json.Marshaler.
func (p packed) MarshalJSON() ([]byte, error) { return json.Marshal(pack(p)) }

// UnmarshalJSON implements json.Unmarshaler.
func (p *packed) UnmarshalJSON(text []byte) error {
	var b []byte
	err := json.Unmarshal(text, &b)
	*p = unpack(b)
	return err
}

func pack(numbers []float64) (b []byte) {
	for _, n := range numbers {
		b = binary.BigEndian.AppendUint64(b, math.Float64bits(n))
	}
	return b
}

func unpack(b []byte) (numbers []float64) {
	for ; len(b) >= 8; b = b[8:] {
		numbers = append(numbers, math.Float64frombits(binary.BigEndian.Uint64(b)))
	}
	return numbers
}

var errNotShardFile = fmt.Errorf("not a study results file: want %q in the format field", PartFormat)

// shardReader accumulates the lines of a shard file. A run appears twice if it failed and was
// retried, in which case the later line wins.
type shardReader struct {
	head  shardHeader
	saved outcomes
}

func (r *shardReader) readLine(line []byte) error {
	if r.head.Format == "" {
		return r.readHead(line)
	}
	run := savedRun{Run: -1}
	if err := json.Unmarshal(line, &run); err != nil {
		return err
	}
	if !run.isValid() {
		return errors.New("invalid run record for this shard")
	}
	r.saved[run.Run] = run.outcome()
	return nil
}

func (r *shardReader) readHead(line []byte) error {
	head := &r.head
	if err := json.Unmarshal(line, head); err != nil || head.Format != PartFormat {
		return errNotShardFile
	}
	if head.Version < 1 || head.Version > groupsVersion || !(shard.Shard{Number: head.Shard, Count: head.Shards}).Valid() {
		return fmt.Errorf("version %d with shard %d/%d is not supported", head.Version, head.Shard, head.Shards)
	}
	r.saved = outcomes{}
	return nil
}

// readShard parses the contents of a shard file. The result whole is the total length of its
// complete lines.
func readShard(text []byte) (head shardHeader, saved outcomes, whole int64, err error) {
	var r shardReader
	whole, err = shard.ReadLines(bytes.NewReader(text), r.readLine)
	if err == nil && whole == 0 {
		err = errNotShardFile
	}
	return r.head, r.saved, whole, err
}

// readShards reads and merges the shard files of a single study.
func readShards(paths []string) (first shardHeader, all outcomes, files shard.Files, err error) {
	all = outcomes{}
	files = shard.NewFiles()
	err = files.Read(paths, PartFormat, func(r shard.Results) error {
		head, saved, _, err := readShard(r.Text)
		if err != nil {
			return err
		}
		if first.Format == "" {
			first = head
		}
		if err := head.matches(first); err != nil {
			return err
		}
		if !r.Joined {
			files.Set(head.Shard, r.Path)
		}
		return all.add(saved)
	})
	return first, all, files, err
}

// add merges in the outcomes from another file. A run that appears in both is counted once, and a
// failure always takes precedence.
func (o outcomes) add(more outcomes) error {
	for _, number := range slices.Sorted(maps.Keys(more)) {
		next := more[number]
		switch earlier, known := o[number]; {
		case !known || next == nil:
			o[number] = next
		case earlier != nil && earlier.fingerprint != next.fingerprint:
			return fmt.Errorf("run %d has a different result in another file: %w", number, ErrNotDeterministic)
		}
	}
	return nil
}

// openShard creates a shard's results file, or opens an existing file and returns the outcomes that
// it already contains.
func openShard(part Part) (*shard.Journal, outcomes, error) {
	want := shardHeader{PartFormat, shardVersion, part.Program, part.Request, part.Shard.Number, part.Shard.Count}
	if part.Request.GroupBy != "" {
		want.Version = groupsVersion
	}
	var earlier shardReader
	journal, err := shard.OpenJournal(part.Path, want, func(line []byte) error {
		if err := earlier.readLine(line); err != nil {
			return fmt.Errorf("%w; choose a new file", err)
		}
		return nil
	})
	if err != nil {
		return nil, nil, err
	}
	if err := want.checkContinues(earlier.head); err != nil {
		return nil, nil, errors.Join(fmt.Errorf("%w; choose a new file", err), journal.Close())
	}
	if err := journal.Begin(); err != nil {
		return nil, nil, errors.Join(err, journal.Close())
	}
	return journal, earlier.saved, nil
}

// checkContinues returns an error unless the shard described by h may append to a file with the
// earlier header.
func (h shardHeader) checkContinues(earlier shardHeader) error {
	if earlier.Format == "" { // the file is new
		return nil
	}
	if err := earlier.matches(h); err != nil {
		return err
	}
	if earlier.Shard != h.Shard {
		return fmt.Errorf("the file belongs to shard %d", earlier.Shard)
	}
	return nil
}
