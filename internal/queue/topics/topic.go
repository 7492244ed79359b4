package topics

import (
	"cmp"
	"slices"
	"strings"
)

// topic is a named set of partitions. Records are ordered only within a partition, which lets
// multiple consumers read a topic in parallel.
type topic struct {
	Name       string
	Settings   Settings
	Partitions []*partition
	ID         string `topics:"added"` // see newTopicID
	options           // parsed from Settings; not stored in snapshots
}

func (t *topic) name() string { return t.Name }

// Partition identifies a partition by its topic and index.
type Partition struct {
	Topic string
	Index int32
}

// compare orders partitions by topic, and then by index.
func (p Partition) compare(other Partition) int {
	return cmp.Or(cmp.Compare(p.Topic, other.Topic), cmp.Compare(p.Index, other.Index))
}

// findPartition returns the named partition and its topic, or nil, nil if the partition does not
// exist.
func (m *Machine) findPartition(name Partition) (*topic, *partition) {
	t := m.Topics.get(name.Topic)
	if t == nil || name.Index < 0 || int(name.Index) >= len(t.Partitions) {
		return nil, nil
	}
	return t, t.Partitions[name.Index]
}

func (m *Machine) hasPartition(name Partition) bool {
	_, p := m.findPartition(name)
	return p != nil
}

// Has reports whether a topic exists.
func (m *Machine) Has(topic string) bool { return m.Topics.get(topic) != nil }

// validTopicName reports whether name satisfies Kafka's rules for topic names. Kafka has these
// rules because it uses topic names as directory names.
func validTopicName(name string) bool {
	const (
		maxBytes = 249
		legal    = "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789._-"
	)
	if name == "" || name == "." || name == ".." || len(name) > maxBytes {
		return false
	}
	for _, r := range name {
		if !strings.ContainsRune(legal, r) {
			return false
		}
	}
	return true
}

func unknownTopic(name string) Status {
	return Refuse(UnknownTopicOrPartition, "there is no topic %.300q", name)
}

// checkPartitionLimit returns an error if adding the given number of partitions would exceed
// MaxPartitions.
func (m *Machine) checkPartitionLimit(more int32) Status {
	total := int64(more)
	for _, t := range m.Topics {
		total += int64(len(t.Partitions))
	}
	if total > MaxPartitions {
		return Refuse(InvalidPartitions,
			"all topics together would have %d partitions; the limit is %d", total, MaxPartitions)
	}
	return Status{}
}

// addPartitions adds empty partitions to a topic. A deleted topic may have had the same name, and
// its producers would continue with their old sequence numbers. The new partitions therefore treat
// every producer that predates the last deletion as expired rather than new.
func (m *Machine) addPartitions(t *topic, count int32) {
	for range count {
		t.Partitions = append(t.Partitions, &partition{Forgotten: m.LastAtDeletion})
	}
}

// CreateTopic creates a topic.
type CreateTopic struct {
	Topic        string
	Partitions   int32
	Settings     Settings
	ValidateOnly bool  // validate the request without creating the topic
	Time         int64 // server's wall-clock time, in Unix milliseconds
}

func (c CreateTopic) apply(m *Machine) Status {
	if status := c.check(m); status.failed() || c.ValidateOnly {
		return status
	}
	t := &topic{Name: c.Topic, Settings: c.Settings, options: c.Settings.options()}
	m.addPartitions(t, c.Partitions)
	m.Topics.add(t)
	m.setWallClock(c.Time)
	if m.Upgraded {
		t.ID = m.newTopicID(t.Name)
	}
	if c.Topic == OffsetsTopic {
		for _, g := range m.Groups {
			m.publishOffsets(g, g.Offsets...)
		}
	}
	return Status{}
}

func (c CreateTopic) check(m *Machine) Status {
	switch {
	case m.Has(c.Topic):
		return Refuse(TopicAlreadyExists, "topic %q already exists", c.Topic)
	case c.Partitions < 1:
		return Refuse(InvalidPartitions, "a topic needs at least 1 partition")
	case !validTopicName(c.Topic):
		return Refuse(InvalidTopic,
			"%.300q is not the name of a topic; use 1 to 249 letters, digits, dots, underscores and hyphens", c.Topic)
	}
	if status := m.checkCollision(c.Topic); status.failed() {
		return status
	}
	if status := m.checkSettings(c.Settings); status.failed() {
		return status
	}
	return m.checkPartitionLimit(c.Partitions)
}

// checkCollision rejects a name that differs from an existing topic's only by swapping dots and
// underscores. Kafka does the same, because the two topics would have identical metric names.
func (m *Machine) checkCollision(name string) Status {
	if !m.Upgraded || !strings.ContainsAny(name, "._") {
		return Status{}
	}
	unified := strings.ReplaceAll(name, ".", "_")
	for _, t := range m.Topics {
		if len(t.Name) == len(name) && strings.ReplaceAll(t.Name, ".", "_") == unified {
			return Refuse(InvalidTopic, "topic %q collides with %q; choose another name", name, t.Name)
		}
	}
	return Status{}
}

// DeleteTopic deletes a topic along with its records and all offsets that groups have committed for
// it.
type DeleteTopic struct {
	Topic string
	ID    string `topics:"added"` // if non-empty, must match the topic's ID
}

func (c DeleteTopic) apply(m *Machine) Status {
	t := m.Topics.get(c.Topic)
	if c.ID != "" && (t == nil || t.ID != c.ID) {
		return Refuse(UnknownTopicID, "there is no topic with this ID")
	}
	if t == nil {
		return unknownTopic(c.Topic)
	}
	m.Topics.remove(c.Topic)
	m.LastAtDeletion = m.LastProducer
	for _, g := range m.Groups {
		// Stale offsets would make the group skip the first records of a new topic with the same
		// name.
		m.deleteOffsets(g, func(s storedOffset) bool { return s.Topic == c.Topic })
	}
	m.Env.Deleted(c.Topic)
	m.Env.Changed(TopicWatch(c.Topic))
	return Status{}
}

// GrowTopic increases the number of partitions in a topic. Existing records are not moved, so later
// records with a given key may go to a different partition than earlier records.
type GrowTopic struct {
	Topic        string
	Partitions   int32 // new total number of partitions
	ValidateOnly bool
}

func (c GrowTopic) apply(m *Machine) Status {
	t := m.Topics.get(c.Topic)
	if t == nil {
		return unknownTopic(c.Topic)
	}
	existing := int32(len(t.Partitions))
	if c.Partitions <= existing {
		return Refuse(InvalidPartitions, "topic %q already has %d partitions; ask for more", c.Topic, existing)
	}
	more := c.Partitions - existing
	if status := m.checkPartitionLimit(more); status.failed() || c.ValidateOnly {
		return status
	}
	m.addPartitions(t, more)
	return Status{}
}

// ConfigureTopic changes the settings of a topic.
type ConfigureTopic struct {
	Topic        string
	Set          Settings
	Reset        []string // settings to reset to their defaults
	ResetAll     bool     // reset every setting that is not in Set
	ValidateOnly bool

	// Append and Subtract add elements to and remove elements from list-valued settings.
	Append   Settings `topics:"added"`
	Subtract Settings `topics:"added"`
}

func (c ConfigureTopic) apply(m *Machine) Status {
	t := m.Topics.get(c.Topic)
	if t == nil {
		return unknownTopic(c.Topic)
	}
	settings, status := c.result(t.Settings)
	if !status.failed() {
		status = m.checkSettings(settings)
	}
	if status.failed() || c.ValidateOnly {
		return status
	}
	t.Settings = settings
	t.options = settings.options()
	for _, p := range t.Partitions {
		m.applyRetention(t, p)
		m.scheduleCleaning(t, p)
	}
	return Status{}
}

// result returns the settings that result from applying c to old.
func (c ConfigureTopic) result(old Settings) (Settings, Status) {
	for _, list := range slices.Concat(c.Append, c.Subtract) {
		if !isList(list.Name) {
			return nil, Refuse(InvalidConfig, "%.100q is not a list; use SET or DELETE", list.Name)
		}
		if len(list.Value) > maxListBytes {
			return nil, Refuse(InvalidConfig, "%s has more than %d bytes", list.Name, maxListBytes)
		}
	}
	settings := slices.DeleteFunc(slices.Clone(old), c.replaces)
	settings = append(settings, c.Set...)
	for _, more := range c.Append {
		settings = settings.appended(more)
	}
	for _, less := range c.Subtract {
		settings = settings.subtracted(less)
	}
	return settings, Status{}
}

// replaces reports whether c sets or resets the given setting.
func (c ConfigureTopic) replaces(old Setting) bool {
	return c.ResetAll || c.Set.has(old.Name) || slices.Contains(c.Reset, old.Name)
}

// DescribeTopics describes the named topics, or all topics if All is set. The response is sorted by
// name and lists each topic once.
type DescribeTopics struct {
	query
	All     bool
	Topics  []string
	Details bool `topics:"added"` // include the response fields tagged "added"
}

// TopicState describes a topic.
type TopicState struct {
	Name       string
	Code       Code
	Settings   Settings
	Partitions []Bounds

	ID    string  `topics:"added"`
	Bytes []int64 `topics:"added"` // size of each partition
}

func (c DescribeTopics) apply(m *Machine) []TopicState {
	var responses []TopicState
	if c.All {
		for _, t := range m.Topics {
			responses = append(responses, t.describe())
		}
		return responses
	}
	names := slices.Sorted(slices.Values(c.Topics))
	for _, name := range slices.Compact(names) {
		t := m.Topics.get(name)
		switch {
		case t != nil:
			responses = append(responses, t.describe())
		case validTopicName(name):
			responses = append(responses, TopicState{Name: name, Code: UnknownTopicOrPartition})
		default:
			responses = append(responses, TopicState{Name: name, Code: InvalidTopic})
		}
	}
	return responses
}

func (t *topic) describe() TopicState {
	described := TopicState{Name: t.Name, Settings: t.Settings, ID: t.ID}
	for _, p := range t.Partitions {
		described.Partitions = append(described.Partitions, p.bounds())
		described.Bytes = append(described.Bytes, p.Bytes)
	}
	return described
}
