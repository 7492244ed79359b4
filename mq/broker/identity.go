package broker

import (
	"crypto/rand"
	"encoding/json"
	"errors"
	"fmt"
	"path/filepath"
	"slices"

	"quorumlab/internal/server/upgrade"
	"quorumlab/internal/system/folder"
	"quorumlab/internal/wal"
	"quorumlab/mq"
	"quorumlab/node"
	"quorumlab/rsm"
)

// The name of a cluster comes from its addresses, so an earlier cluster may have had the same. Its ID is
// random. The first leader draws it, and the others adopt it from their peers' greetings (peers.go). A
// cluster of an older release gets its ID once it has reached upgrade.Release04.

// credentials say to which cluster a server's data belongs.
type credentials struct {
	ID string `json:"id,omitempty"` // of the cluster; empty until the server has learned it
	// Format is the level of the server's folder. No older release opens it any more.
	Format upgrade.Level `json:"format"`
	// Level is the Format that all members have reached.
	Level upgrade.Level `json:"level"`
	// Legacy means that a member of the cluster has had release 0.2 or 0.3.
	Legacy bool `json:"legacy,omitempty"`
}

// isCurrent reports whether the cluster needs no upgrade.
func (c credentials) isCurrent() bool { return c.ID != "" && c.Level == upgrade.Current }

// savedIdentity says to which cluster a folder belongs, and which files belong to it.
type savedIdentity struct {
	credentials
	Writers []incarnation `json:"writers,omitempty"` // see labels.go
}

func (s *savedIdentity) isValid() bool { return s.Format > 0 }

// identityFiles are two copies of savedIdentity. Releases 0.2 and 0.3 ignore them.
var identityFiles = []string{"identity-1", "identity-2"}

// loadCredentials reads the credentials, or makes those of a new folder or of an older release.
func (m *member) loadCredentials(files []string) error {
	var recordedID string
	if m.config.Folder != nil {
		recordedID = m.config.Folder.ClusterID()
	}
	copies := m.readIdentities(files)
	switch i := slices.IndexFunc(copies, func(c savedIdentity) bool { return c.ID == recordedID }); {
	case recordedID != "" && i >= 0:
		m.credentials = copies[i].credentials
	case len(copies) > 0:
		m.credentials = copies[0].credentials // it is written first
	case m.isEmpty() && m.config.Folder == nil:
		m.credentials = credentials{Format: upgrade.Current}
	case m.isEmpty() && m.config.Folder.Format() >= upgrade.Release04:
		m.credentials = credentials{Format: m.config.Folder.Format()}
	default:
		m.credentials = credentials{Format: upgrade.Release03, Legacy: true}
	}
	c := m.credentials
	if recordedID != "" && c.Format < upgrade.Release04 && !m.isEmpty() {
		return fmt.Errorf("the files %s are lost, or the data is from an older release or another cluster", identityFiles)
	}
	if m.config.Folder != nil { // it is raised first
		c.Format = max(c.Format, m.config.Folder.Format())
	}
	if c.ID == "" && recordedID != "" {
		c.ID, c.Level = recordedID, max(c.Level, upgrade.Release04)
	}
	if slices.Contains(files, clockFile) {
		c.Level = max(c.Level, upgrade.Release03)
	}
	m.upgrading = !m.isEmpty() && !c.isCurrent()
	if err := m.beginIncarnation(files, copies, c.Format); err != nil {
		return err
	}
	return m.saveCredentials(c)
}

// beginIncarnation checks that the files belong to the folder, and lets this process add more.
func (m *member) beginIncarnation(files []string, copies []savedIdentity, format upgrade.Level) error {
	var known []incarnation
	for _, c := range copies {
		if c.ID == m.credentials.ID {
			known = append(known, c.Writers...)
		}
	}
	if f := m.config.Folder; f != nil && m.credentials.Level >= upgrade.Release05 && f.Format() < upgrade.Release05 {
		// A backup of release 0.2 or 0.3 was copied over the folder. It has no identity files to replace these.
		known = slices.DeleteFunc(known, func(i incarnation) bool { return i == unlabelled })
	}
	writers, err := m.disk.checkLabels(files, known)
	if err != nil {
		return err
	}
	m.incarnation = incarnation(m.env.Rand().Uint64() | 1)
	m.writers = append(writers, m.incarnation)
	if format < upgrade.Release05 && !slices.Contains(writers, unlabelled) {
		m.writers = append(m.writers, unlabelled)
	}
	slices.Sort(known)
	m.formerWriters = slices.DeleteFunc(slices.Compact(known), func(i incarnation) bool { return slices.Contains(m.writers, i) })
	return nil
}

// forgetFormerWriters waits until the server works. Before that, the operator may put missing files back.
func (m *member) forgetFormerWriters() {
	if len(m.formerWriters) > 0 && !m.Damaged() && m.machine.current {
		m.formerWriters = nil
		_ = m.saveCredentials(m.credentials) // the old files stay valid, and the log reports a failing disk
	}
}

// readIdentities returns the copies that can be read.
func (m *member) readIdentities(files []string) (copies []savedIdentity) {
	for _, file := range identityFiles {
		var c savedIdentity
		if !m.readCopy(files, file, &c) {
			continue
		}
		if c.Writers == nil { // release 0.4 has written it
			c.Writers = []incarnation{unlabelled}
		}
		copies = append(copies, c)
	}
	return copies
}

// readCopy decodes a file in JSON, and logs if it is damaged or has the fields of another file.
func (m *member) readCopy(files []string, file string, value interface{ isValid() bool }) (ok bool) {
	content, err := wal.ReadFile(m.disk, file)
	ok = err == nil && json.Unmarshal(content, value) == nil && value.isValid()
	if !ok && slices.Contains(files, file) {
		m.log.Error("one of two copies is damaged or missing", "file", file)
	}
	return ok
}

// updateCredentials changes the credentials. If it can't save them, the server exits.
func (m *member) updateCredentials(c credentials) {
	if c == m.credentials || m.exited {
		return
	}
	before := m.credentials
	if err := m.saveCredentials(c); err != nil {
		m.exited = true
		m.env.Exit(err)
		return
	}
	if m.upgrading && !before.isCurrent() && c.isCurrent() {
		m.log.Info("the upgrade is complete", "cluster", c.ID)
	}
	if c.Level > before.Level {
		m.proposeID()
	}
	m.proposeHistory()
}

// saveCredentials makes credentials durable before any peer hears of them. That is rare, so it may wait
// for the disk. The surrounding folder gets a new format first, because it is what older releases check.
// It gets the ID last, because loadCredentials then expects the files.
func (m *member) saveCredentials(c credentials) error {
	if err := m.recordInDataDir(c.Format, ""); err != nil {
		return err
	}
	content, err := json.Marshal(savedIdentity{c, slices.Concat(m.writers, m.formerWriters)})
	if err != nil {
		return err
	}
	for _, file := range identityFiles {
		if err := folder.WriteFile(filepath.Join(m.config.Dir, file), wal.WithChecksum(content)); err != nil {
			return err
		}
	}
	m.useCredentials(c)
	return nil
}

func (m *member) recordInDataDir(format upgrade.Level, id string) error {
	if m.config.Folder == nil {
		return nil
	}
	return m.config.Folder.Record(format, id)
}

func (m *member) useCredentials(c credentials) {
	m.credentials = c
	m.publishLevel(c.Level)
	m.machine.reported = c.Level >= upgrade.Release04
	if c.Format >= upgrade.Release04 {
		m.disk.UseCheckedLists()
	}
	if c.Format >= upgrade.Release05 {
		m.disk.writer = m.incarnation
	}
	m.greet()
}

// recordID writes the cluster's ID into the surrounding folder, once the server has met a leader. Before
// that, its own folder may be the wrong one.
func (m *member) recordID() {
	if m.idRecorded || m.credentials.ID == "" || m.leader == 0 {
		return
	}
	m.idRecorded = true
	if err := m.recordInDataDir(m.credentials.Format, m.credentials.ID); err != nil {
		m.env.Exit(err)
	}
}

// clusterIDSession is the session in which leaders propose an ID. All use it with the same sequence number. So only
// the first proposal is applied, and every other one gets its answer. The sessions of members are odd.
const clusterIDSession rsm.ClientID = 2

// idValue is the name of a value that exists only during that proposal.
const idValue = "cluster-id"

// proposeID lets a leader propose an ID if the cluster needs one.
func (m *member) proposeID() {
	c := m.credentials
	if c.ID != "" || m.leader != m.env.ID() || c.Legacy && c.Level < upgrade.Release04 {
		return
	}
	m.env.Send(m.leader, rsm.Request{Client: clusterIDSession, Sequence: 1, Command: mq.Encode(idProposal(rand.Text()))})
}

// idProposal returns commands that leave the queue as it is. The second one is answered with the ID.
func idProposal(id string) (commands mq.Batch) {
	commands.Add(mq.SetValue{Name: idValue, Value: []byte(id)})
	commands.Add(mq.FindValues{Filter: idValue})
	commands.Add(mq.SetValue{Name: idValue})
	return commands
}

// receiveID handles the answer to proposeID.
func (m *member) receiveID(r rsm.Reply) {
	if r.Status != rsm.OK || m.credentials.ID != "" {
		return
	}
	var found mq.FoundValues
	responses, err := idProposal("").Result(r.Result)
	if err == nil && len(responses) > 1 {
		found, err = mq.FindValues{}.Result(responses[1])
	}
	if err != nil || len(found.Values) != 1 {
		m.env.Exit(errors.Join(errors.New("the proposal of the cluster's ID has a wrong answer"), err))
		return
	}
	c := m.credentials
	c.ID = string(found.Values[0].Value)
	if !c.Legacy {
		c.Level = max(c.Level, m.foundersFormat())
	}
	m.updateCredentials(c)
}

// foundersFormat returns the lowest format of the servers that have come to a new cluster so far.
func (m *member) foundersFormat() upgrade.Level {
	format := m.credentials.Format
	for _, p := range m.peers {
		format = min(format, p.Format)
	}
	return max(format, upgrade.Release04) // which an ID needs
}

// adopt takes over what a peer of the same cluster knows about it.
func (m *member) adopt(id node.ID) {
	p := m.peers[id]
	if p == nil || p.adopted {
		return
	}
	p.adopted = true
	c := m.credentials
	if c.ID == "" {
		c.ID = p.ID
	}
	c.Level = max(c.Level, p.Level)
	c.Legacy = c.Legacy || p.Legacy
	m.updateCredentials(c)
	m.checkUpgrade()
}
