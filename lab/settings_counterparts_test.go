package lab

import (
	"reflect"
	"slices"
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"quorumlab/mq"
	"quorumlab/sim"
)

// rejectionOf returns the error that a setting causes, either immediately or when a run is planned.
func rejectionOf(s Scenario, setting string) error {
	s, err := s.With(setting)
	if err != nil {
		return err
	}
	return Run(s, Raft, 1).Err
}

func TestUnsuitableSettingNamesCounterpart(t *testing.T) {
	for line, want := range map[string]string{
		"steady lease=1s":                 "set reads=lease",
		"steady publish-rate=5":           "set rate",
		"steady consumers=2":              "set clients",
		"steady work-time=1ms":            "set think",
		"steady acks=1":                   "set write-quorum",
		"steady flush=on":                 "set sync",
		"steady partitions=2":             "set faults",
		"steady contract=at-most-once":    "set deduplication",
		"steady delivery-limit=3":         "set retries",
		"queue-simple rate=5":             "set publish-rate",
		"queue-simple clients=2":          "set consumers",
		"queue-simple think=1ms":          "set work-time",
		"queue-simple deduplication=off":  "Contract",
		"queue-simple retries=2":          "DeliveryLimit",
		"queue-simple client-backoff=1s":  "job.Extend",
		"queue-simple DeliveryLimit=3":    "the DeliveryLimit field of mq.QueueOptions",
		"queue-simple poison=0.1":         "the Poison field of lab.Producer",
		"queue-playground lease=1s":       "the queue's Lease option",
		"log-simple rate=5":               "set publish-rate",
		"log-simple min-insync=2":         "set write-quorum",
		"insync-simple clients=2":         "set consumers",
		"insync-simple write-quorum=2":    "set min-insync",
		"insync-simple deduplication=off": "set acks=all",
		"swarm lease=1s":                  "set reads=lease",
		"swarm contract=at-most-once":     "set deduplication",
		"swarm publish-rate=5":            "set rate",
		"queue-swarm rate=5":              "set publish-rate",
		"queue-swarm deduplication=off":   "Contract",
		"queue-swarm retries=2":           "DeliveryLimit",
	} {
		name, setting, _ := strings.Cut(line, " ")
		assert.ErrorContains(t, rejectionOf(namedWith(t, name), setting), want, line)
	}
}

func TestCounterpartsInWrittenScenarios(t *testing.T) {
	orders := Queues{"orders": {}}.Scenario(Producer{Queue: "orders", Rate: 1}, Consumer{Queue: "orders"})
	withField := orders
	withField.Settings.NoDeduplication = true
	assert.ErrorContains(t, Run(withField, Raft, 1).Err, "Contract")
	orders.Set = map[string]string{"deduplication": "off"}
	assert.ErrorContains(t, Run(orders, Raft, 1).Err, "Producer.Reconnect")
	for _, schedule := range []sim.Schedule{nil, {}} {
		s := Scenario{Schedule: schedule, Set: map[string]string{"lease": "1s"}}
		assert.ErrorContains(t, Run(s, Raft, 1).Err, "set reads=lease")
	}
}

// Following the advice must not lead to another error, whatever the scenario.
func TestSuggestedCounterpartsSuitTheScenario(t *testing.T) {
	suggested := make(map[string]bool)
	for _, s := range namedScenarios() {
		for _, setting := range AllSettings() {
			if !slices.ContainsFunc(counterparts, func(c counterpart) bool { return c.of == setting.Name }) {
				continue
			}
			if !s.hasFields() && setting.suits(s.draft(0)) == nil {
				continue
			}
			_, err := s.With(setting.Name + "=" + setting.Examples[0])
			if err == nil {
				continue
			}
			_, advice, found := strings.Cut(err.Error(), "; alternatively, ")
			suggested[setting.Name] = suggested[setting.Name] || found
			if !found || strings.HasPrefix(advice, "set the ") || !strings.HasPrefix(advice, "set ") {
				continue
			}
			other := strings.Fields(advice)[1]
			if i := settingIndex(other); i >= 0 {
				other += "=" + settingsTable[i].Examples[1]
			}
			if _, err := s.With(other); err != nil {
				assert.NotRegexp(t, "this scenario|not supported|not a setting", err.Error(), "%s: %s", s.Name, setting.Name)
			}
		}
	}
	for _, c := range counterparts {
		assert.True(t, suggested[c.of], "no scenario suggests the counterpart of %s", c.of)
	}
}

func TestQueueOptionsAreFields(t *testing.T) {
	types := map[string]reflect.Type{"mq.QueueOptions": reflect.TypeFor[mq.QueueOptions](), "lab.Producer": reflect.TypeFor[Producer]()}
	for _, o := range queueOptions {
		require.Contains(t, types, o.owner)
		_, exists := types[o.owner].FieldByName(o.field)
		assert.True(t, exists, o.field)
		assert.True(t, o.counterpart == "" || settingIndex(o.counterpart) >= 0, o.counterpart)
	}
}
