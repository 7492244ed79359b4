package sim

import (
	"os"
	"reflect"
	"regexp"
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"quorumlab/internal/text/names"
)

// TestInvalidFaultsNameTheirField spoils each field of each fault in docs/reference/faults.md.
// The reader of schedules needs the field as a value, to find its line and column.
func TestInvalidFaultsNameTheirField(t *testing.T) {
	page, err := os.ReadFile("../docs/reference/faults.md")
	require.NoError(t, err)
	refused := 0
	for _, block := range regexp.MustCompile("(?s)```json\n(.*?)```").FindAllStringSubmatch(string(page), -1) {
		schedule, err := ReadSchedule(strings.NewReader(block[1]))
		require.NoError(t, err)
		for _, f := range schedule {
			for _, field := range reflect.VisibleFields(reflect.TypeOf(f)) {
				if err := withSpoiledField(f, field.Index).validate(); err != nil {
					refused++
					assert.NotEmpty(t, names.FieldOf(err), "%s: use names.Errorf for %q", f.Kind(), err)
				}
			}
		}
	}
	assert.Greater(t, refused, 100)
}

func withSpoiledField(f Fault, index []int) Fault {
	spoiled := reflect.New(reflect.TypeOf(f)).Elem()
	spoiled.Set(reflect.ValueOf(f))
	switch field := spoiled.FieldByIndex(index); {
	case !field.CanSet():
	case field.CanInt():
		field.SetInt(-1)
	case field.CanFloat():
		field.SetFloat(-1)
	case field.Kind() == reflect.String:
		field.SetString("?")
	default:
		field.SetZero()
	}
	return spoiled.Interface().(Fault)
}
