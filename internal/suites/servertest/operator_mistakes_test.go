package servertest

import (
	"fmt"
	"maps"
	"os"
	"path"
	"regexp"
	"slices"
	"strings"
	"time"

	"quorumlab/internal/server"
	"quorumlab/sim"
)

func operatorScenarios() []operatorScenario {
	const year = 365 * 24 * time.Hour
	return slices.Concat([]operatorScenario{
		{name: "folders", work: mixUpFolders},
		{name: "flags", work: mistypeFlags},
		{name: "founding", work: bootstrapWithOldFolder},
		{name: "join", work: replaceServer},
		{name: "majority", work: corruptMajority},
		{name: "snapshot", work: corruptSnapshot},
		{name: "clock-minutes", work: restartWithWrongClock, faults: wrongClock(1, 90*time.Minute)},
		{name: "clock-years", work: restartWithWrongClock, faults: wrongClock(3, -year)},
	}, fileScenarios(), restoreScenarios(), replacementScenarios())
}

// renumbered converts a data directory for use by another server, following the documented procedure.
func renumbered(f files, id int) files {
	changed := make(files)
	for name, content := range f {
		switch dir, file := path.Split(name); {
		case dir == "":
			changed[name] = content
		case !strings.HasPrefix(file, "."):
			changed[fmt.Sprint(id, "/", file)] = content
		}
	}
	return changed
}

// withManifest returns a copy of f with the manifest from other.
func withManifest(f, other files) files {
	f = maps.Clone(f)
	f[manifest] = other[manifest]
	return f
}

const manifest = "quorumlab.json"

func mixUpFolders(o *operator) {
	o.bootstrap(5, 100)
	shorter := o.discardCluster()
	o.bootstrap(200, 100)
	longer := o.discardCluster()
	o.bootstrap(20, 100)
	o.stop(o.members...)
	var backups []files
	for _, m := range o.members {
		backups = append(backups, m.backup())
	}
	o.start(o.members...)
	o.publish(o.members[0], 20, 100)
	time.Sleep(time.Second)

	from := func(folders []files) func(*machine, files) files {
		return func(m *machine, _ files) files { return folders[m.id-1] }
	}
	for _, wrong := range []mistake{
		{name: "the folder of an earlier cluster with a shorter log", folder: from(shorter)},
		{name: "the folder of an earlier cluster with a longer log", folder: from(longer)},
		{name: "the inner folder of an earlier cluster", folder: func(m *machine, right files) files { return withManifest(longer[m.id-1], right) }},
		{name: "the folder of another server", folder: func(m *machine, _ files) files { return backups[m.id%3] }},
		{name: "an old backup", folder: from(backups)},
		{name: "an empty folder", folder: func(*machine, files) files { return nil }},
		{name: "only the manifest", folder: func(_ *machine, right files) files { return withManifest(files{}, right) }},
	} {
		o.try(wrong, pick(o.r, o.members...))
	}
}

func mistypeFlags(o *operator) {
	o.bootstrap(5, 100)
	longer := func(_ *machine, c *server.Config) {
		c.Peers = append(c.Peers, peerFlag(4, 4, peerPort), peerFlag(5, 4, peerPort+1))
	}
	join := func(_ *machine, c *server.Config) { c.Join = true }
	otherProtocol := func(_ *machine, c *server.Config) {
		c.Protocol = map[string]string{"raft": "paxos", "paxos": "raft"}[c.Protocol]
	}
	for _, wrong := range []mistake{
		{name: "longer --peers", flags: longer},
		{name: "longer --peers and a new folder", flags: longer, lost: true},
		{name: "shorter --peers", flags: func(m *machine, c *server.Config) { c.Peers = slices.Delete(c.Peers, m.id%3, m.id%3+1) }},
		{name: "swapped addresses", waits: true, flags: func(m *machine, c *server.Config) {
			a, b := m.id%3+1, (m.id+1)%3+1
			c.Peers[a-1], c.Peers[b-1] = peerFlag(a, b, peerPort), peerFlag(b, a, peerPort)
		}},
		{name: "its own port is wrong", waits: true, flags: func(m *machine, c *server.Config) { c.Peers[m.id-1] = peerFlag(m.id, m.id, peerPort+1) }},
		{name: "wrong --id", flags: func(m *machine, c *server.Config) { c.ID = m.id%3 + 1 }},
		{name: "no --id", flags: func(_ *machine, c *server.Config) { c.ID, c.Peers = 0, nil }},
		{name: "needless --join", flags: join},
		{name: "needless --join and a new folder", flags: join, lost: true},
		{name: "wrong --protocol", flags: otherProtocol},
		{name: "wrong --protocol and a new folder", flags: otherProtocol, lost: true},
	} {
		o.try(wrong, pick(o.r, o.members...))
	}
}

// bootstrapWithOldFolder creates new clusters while S1 still has an earlier cluster's data directory.
// This mistake looks the same as losing two data directories, so the servers wait for a repair.
func bootstrapWithOldFolder(o *operator) {
	first, others := o.members[0], o.members[1:]
	o.bootstrap(50, 100)
	earlier := o.discardCluster()[0]

	o.announce("S1 comes late to a new cluster, with the folder of an earlier one")
	o.start(others...)
	o.awaitLog("A new cluster needs all of its servers")
	first.restore(earlier)
	o.start(first)
	o.awaitLog("too many servers have lost data")
	for _, m := range o.members {
		if m.ready {
			o.fail("Server Explains", "S%d is ready, although the new cluster has not been created", m.id)
		}
	}
	o.stop(first)
	first.restore(nil)
	o.start(first)
	o.device.exists = false
	o.checkServer(first)
	o.discardCluster()

	o.announce("S1 comes first to a new cluster, with the folder of an earlier one")
	first.restore(earlier)
	o.start(o.members...)
	o.awaitLog("too many servers have lost data")
	o.stop(first)
	first.restore(nil)
	o.start(first)
	o.device.exists = false
	o.checkServer(first)
	o.try(mistake{name: "the same folder again", folder: func(*machine, files) files { return earlier }}, first)
}

// replaceServer replaces S3 with S4, after several attempts with incorrect flags.
func replaceServer(o *operator) {
	o.bootstrap(5, 100)
	lost, spare := o.machines[2], o.machines[3]
	lost.stop(true)
	o.members = append(o.without(lost), spare)
	for _, wrong := range []mistake{
		{name: "missing --join", flags: func(_ *machine, c *server.Config) { c.Join = false }},
		{name: "--join with too few --peers", flags: func(_ *machine, c *server.Config) { c.Peers = c.Peers[1:] }},
		{name: "--join with the dead server in --peers", flags: func(_ *machine, c *server.Config) { c.Peers = append(c.Peers, peerFlag(3, 3, peerPort)) }},
		{name: "--join with longer --peers", flags: func(_ *machine, c *server.Config) { c.Peers = append(c.Peers, peerFlag(5, 3, peerPort)) }},
	} {
		o.announce(wrong.name)
		flags := o.flags(spare)
		flags.Join = true
		wrong.flags(spare, &flags)
		spare.start(flags)
		if o.awaitOutcome(spare, false) {
			o.fail("Server Explains", "S4 must not become ready with incorrect flags")
		}
		for _, m := range o.without(spare) {
			o.publish(m, 1, 100)
		}
	}
	flags := o.flags(spare)
	flags.Join = true
	spare.start(flags)
	o.awaitOutcome(spare, false)
	o.checkServer(spare)

	o.announce("the replaced server returns")
	flags = o.flags(lost)
	flags.Peers = server.PeersOn([]string{"s1", "s2", "s3"})
	lost.start(flags)
	time.Sleep(3 * time.Second)
	o.checkServer(o.members[0])
	o.stop(lost)

	o.announce("only the manifest, after a join")
	o.stop(spare)
	right := spare.backup()
	spare.restore(withManifest(files{}, right))
	o.start(spare)
	o.awaitExitError(spare, "replace this server")
	spare.restore(right)
	o.start(spare)
	o.checkServer(spare)
}

// corruptMajority corrupts the data of both S1 and S2. The cluster may become unavailable, but it
// must log the reason.
func corruptMajority(o *operator) {
	o.bootstrap(5, 100)
	earlier := o.discardCluster()
	o.bootstrap(5, 100)
	var backups []files // taken at different times
	for _, m := range o.members[:2] {
		o.stop(m)
		backups = append(backups, m.backup())
		o.start(m)
		o.publish(m, 5, 100)
		time.Sleep(time.Second)
	}
	without := func(f files, part string) files {
		f = maps.Clone(f)
		maps.DeleteFunc(f, func(name string, _ []byte) bool { return strings.Contains(name, part) })
		return f
	}
	for _, c := range []struct {
		name, says string
		folder     func(i int, right files) files
		recipe     bool // the correct data is lost, so restore it from S3
	}{
		{name: "folders of an earlier cluster", says: "its cluster ID is", folder: func(i int, _ files) files { return earlier[i] }},
		{name: "backups of different times", says: "copy that --dir to each of them", folder: func(i int, _ files) files { return backups[i] }},
		{name: "different files are lost", says: "copy that --dir to each of them", recipe: true, folder: func(i int, right files) files {
			return without(right, []string{"/" + o.protocol + ".", map[string]string{"raft": "vote", "paxos": "promise"}[o.protocol]}[i])
		}},
	} {
		o.announce(c.name + ", on S1 and S2")
		time.Sleep(time.Second) // lets S3 catch up
		o.stop(o.members...)
		right := []files{o.members[0].backup(), o.members[1].backup(), o.members[2].backup()}
		for i, m := range o.members[:2] {
			m.restore(c.folder(i, right[i]))
		}
		o.start(o.members[2], o.members[0], o.members[1])
		o.awaitLog(c.says)
		o.stop(o.members...)
		for i, m := range o.members {
			if c.recipe {
				m.restore(renumbered(right[2], m.id))
			} else if i < 2 {
				m.restore(right[i])
			}
		}
		o.start(o.members...)
		o.checkServer(o.members[0])
	}
}

func corruptSnapshot(o *operator) {
	o.pressure = true
	o.bootstrap(snapshotMessages, snapshotMessageLength)
	o.startOnFullDisk(o.members[0])
	o.swapSnapshotFiles(o.members[1])
}

// corruption matches the log messages that report corrupt or unusable data.
var corruption = regexp.MustCompile(`cannot use|cannot load|corrupt`)

func (o *operator) startOnFullDisk(m *machine) {
	o.announce("a start on a full disk")
	o.stop(m)
	m.do(func() {
		filler, err := os.Create("filler")
		must(err)
		defer filler.Close()
		for length := 1 << 20; length > 0; {
			if _, err := filler.Write(make([]byte, length)); err != nil {
				length /= 2
			}
		}
	})
	o.start(m)
	o.awaitLog("free some space")
	if said := m.log.String(); corruption.MatchString(said) {
		o.fail("Server Explains", "S%d reported corruption, although its data is intact: %s", m.id, &m.log)
	}
	m.do(func() { must(os.Remove("filler")) })
	o.start(m)
	o.checkServer(m)
}

// S1's clock is wrong in alternate periods, each of which begins with an election. The winners
// depend on the Go release, so there must be enough periods for S1 to win at least once.
const (
	firstPeriod = 15 * time.Second
	period      = 10 * time.Second
	periods     = 16
)

// wrongClock returns a schedule that skews S1's clock in alternate periods. It can stack multiple
// faults, because a single fault shifts a clock by at most a year.
func wrongClock(faults int, by time.Duration) (all sim.Schedule) {
	for i := 0; i < periods; i += 2 {
		start := firstPeriod + time.Duration(i)*period
		for range faults {
			all = append(all, sim.ClockSkew{Span: sim.Between(start, start+period), Target: "S1", By: sim.Duration(by)})
		}
	}
	return all
}

// restartWithWrongClock keeps all servers down whenever S1's clock changes, and then starts S1
// first, so that it is likely to become leader.
func restartWithWrongClock(o *operator) {
	first := o.members[0]
	o.bootstrap(5, 100)
	o.announce("a wrong clock on S1")
	var led [2]bool     // whether S1 led with a wrong clock, and after it was corrected
	stopAll := func() { // stops S1 last, as leader, so that it has the longest log
		o.makeLeader(first)
		o.stop(o.members[2], o.members[1], first)
	}
	stopAll()
	for i := 0; i < periods && led != [2]bool{true, true}; i++ {
		wait := firstPeriod + time.Duration(i)*period - now()
		if wait < 0 {
			o.fail("Something Is Checked", "the clock changed while S1 was running")
		}
		time.Sleep(wait)
		o.start(o.members...)
		o.awaitOutcome(first, false)
		led[i%2] = led[i%2] || first.ready && first.running.Queue().Leads()
		o.checkSession(o.members[1])
		o.checkSession(first)
		o.publish(first, 1, 100)
		o.checkMessages(first)
		o.awaitLog("check the system clocks")
		stopAll()
	}
	if led == [2]bool{} {
		o.fail("Something Is Checked", "S1 never became leader after its clock changed")
	}
}
