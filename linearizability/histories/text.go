package histories

import (
	"slices"
	"strconv"

	"quorumlab/linearizability"
)

// ToText converts a key-value history for use with the [linearizability.Text] model. Missing values
// become empty strings, and integers become decimal strings, as they do in all models other than
// registers.
func (f *File) ToText() {
	f.History = slices.Clone(f.History)
	for i := range f.History {
		op := &f.History[i]
		switch in := op.Input.(type) {
		case linearizability.Write:
			op.Input = linearizability.Write{Value: asText(in.Value)}
		case linearizability.Read:
			if op.Outcome == linearizability.OutcomeOK {
				op.Output = asText(op.Output)
			}
		}
	}
}

func asText(value any) any {
	switch value := value.(type) {
	case nil:
		return ""
	case int64:
		return strconv.FormatInt(value, 10)
	}
	return value
}
