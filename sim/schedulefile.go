package sim

import (
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"reflect"
	"strings"

	"quorumlab/internal/text/names"
	"quorumlab/internal/text/strictjson"
	"quorumlab/internal/text/userfile"
)

// scheduleVersion is the version of the schedule file format.
const scheduleVersion = 1

// maxScheduleBytes is the maximum size of a schedule file. It is enough for a hundred
// thousand faults.
const maxScheduleBytes = 16 << 20

// ReadSchedule reads and validates a schedule in JSON format. Unknown, missing and duplicate fields
// are rejected. Errors include the line and column, the number of the fault (starting at 1) and the
// invalid field.
func ReadSchedule(r io.Reader) (Schedule, error) {
	source, err := userfile.ReadAll(r, maxScheduleBytes)
	if err != nil {
		return nil, fmt.Errorf("schedule: %w", err)
	}
	schedule, err := parseSchedule(source)
	if line, column := strictjson.Position(source, err); line > 0 {
		err = fmt.Errorf("line %d, column %d: %w", line, column, err)
	}
	if err != nil {
		return nil, fmt.Errorf("schedule: %w", err)
	}
	return schedule, nil
}

func parseSchedule(source []byte) (Schedule, error) {
	value, err := strictjson.Parse(source)
	switch {
	case errors.Is(err, strictjson.ErrTruncated):
		return nil, fmt.Errorf("the file %w", err)
	case errors.Is(err, strictjson.ErrTrailing):
		return nil, fmt.Errorf("%w of the schedule", err)
	case err != nil:
		return nil, err
	}
	file, err := value.Members()
	if err != nil {
		return nil, err
	}
	var version, faults *strictjson.Member
	for i, m := range file {
		switch m.Name {
		case "version":
			version = &file[i]
		case "faults":
			faults = &file[i]
		default:
			return nil, strictjson.Errorf(m.At, "unknown field %q; want version, faults", m.Name)
		}
	}
	if err := checkVersion(version); err != nil {
		return nil, err
	}
	if faults == nil {
		return nil, errors.New("faults: missing")
	}
	return parseFaults(faults.Value)
}

func checkVersion(m *strictjson.Member) error {
	if m == nil {
		return errors.New("version: missing")
	}
	var version int
	if err := json.Unmarshal(m.Value.Text, &version); err != nil {
		return strictjson.Errorf(m.At, "version: %.40s is not an integer", m.Value.Text)
	}
	if version != scheduleVersion {
		return strictjson.Errorf(m.At, "version: %d is not supported; want %d", version, scheduleVersion)
	}
	return nil
}

func parseFaults(list strictjson.Value) (Schedule, error) {
	items, err := list.Items()
	if err != nil {
		return nil, fmt.Errorf("faults: %w", err)
	}
	schedule := Schedule{}
	for _, value := range items {
		f, kind, err := parseFault(value)
		if err != nil {
			return nil, strictjson.Errorf(value.At, "fault %d%s: %w", len(schedule)+1, kind, err)
		}
		schedule = append(schedule, f)
	}
	if i, err := schedule.validateTogether(); err != nil {
		return nil, strictjson.Errorf(items[i].At, "fault %d (%s): %w", i+1, schedule[i].Kind(), err)
	}
	return schedule, nil
}

// parseFault parses and validates a single fault. If the fault's kind is valid, shown contains the
// kind in parentheses, for use in error messages.
func parseFault(source strictjson.Value) (f Fault, shown string, err error) {
	fields, err := source.Members()
	if err != nil {
		return nil, "", err
	}
	kind, own, err := splitKind(fields)
	if err != nil {
		return nil, "", err
	}
	fault := reflect.New(kinds[kind])
	if err = decodeFields(own, fault.Interface()); err == nil {
		f = fault.Elem().Interface().(Fault)
		err = atField(own, f.validate())
	}
	return f, " (" + kind + ")", err
}

// splitKind separates the kind of a fault from its other fields.
func splitKind(fields []strictjson.Member) (kind string, own []strictjson.Member, err error) {
	for _, m := range fields {
		if m.Name != "kind" {
			own = append(own, m)
			continue
		}
		if json.Unmarshal(m.Value.Text, &kind) != nil || kind == "" {
			return "", nil, strictjson.Errorf(m.At, "kind: %.40s is not the name of a fault kind", m.Value.Text)
		}
		kind = strings.ToLower(kind)
		if kinds[kind] == nil {
			return "", nil, strictjson.Errorf(m.At, "kind: %q is unknown; %s", kind, names.Suggest(kind, faultKinds()))
		}
	}
	if kind == "" {
		return "", nil, errors.New("kind: missing")
	}
	return kind, own, nil
}

// atField annotates a validation error with the file position of the field that it refers to.
func atField(fields []strictjson.Member, err error) error {
	if err == nil {
		return nil
	}
	name := names.FieldOf(err)
	for _, m := range fields {
		if m.Name == name {
			return strictjson.Errorf(m.At, "%w", err)
		}
	}
	return err
}
