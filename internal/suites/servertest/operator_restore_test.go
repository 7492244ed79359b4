package servertest

import (
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"quorumlab/mq"
	"quorumlab/mq/broker"
)

func restoreScenarios() []operatorScenario {
	return []operatorScenario{
		{name: "restore", work: mixUpBackups, bothProtocols: true},
		{name: "foreign-log", work: copyForeignLog, bothProtocols: true},
		{name: "leftovers", work: copyBackupOverFolders},
		{name: "moving", work: moveCluster},
		{name: "two-mistakes", work: func(o *operator) { o.makePairsOfMistakes(4) }},
		{name: "many-mistakes", work: func(o *operator) { o.makePairsOfMistakes(16) }, exhaustive: true},
		{name: "three-backups", work: restoreThreeBackups, bothProtocols: true},
	}
}

// backup holds the data directories of all servers, and the messages that they may deliver.
type backup struct {
	folders  []files
	messages map[*message]bool
}

// backUp stops all servers, copies their data directories and restarts them.
func (o *operator) backUp() backup {
	o.stop(o.members...)
	b := backup{messages: make(map[*message]bool)}
	for _, m := range o.members {
		b.folders = append(b.folders, m.backup())
	}
	for _, sent := range o.messages {
		b.messages[sent] = sent.forbidden == ""
	}
	o.start(o.members...)
	return b
}

// restore restores all servers from a backup.
func (o *operator) restore(b backup) {
	o.stop(o.members...)
	for i, m := range o.members {
		m.restore(b.folders[i])
	}
	for _, sent := range o.messages {
		sent.forbidden = ""
		if !b.messages[sent] {
			sent.forbidden = "it is not in the backup that was restored"
		}
	}
	o.start(o.members...)
}

// work publishes messages, and waits for the servers to record each other's log lengths.
func (o *operator) work(messages int) {
	o.publish(pick(o.r, o.members...), messages, 100)
	time.Sleep(time.Second)
}

// copiedOver returns the result of copying source over f, as cp -r would.
func copiedOver(f, source files) files {
	mixed := make(files)
	maps.Copy(mixed, f)
	maps.Copy(mixed, source)
	return mixed
}

// movedAside returns the result of running "mv data/1 data/1.old" on f.
func movedAside(f files) files {
	moved := make(files)
	for name, content := range f {
		moved[strings.Replace(name, "/", ".old/", 1)] = content
	}
	return moved
}

// awaitExitError checks that a server exits with an error that contains text.
func (o *operator) awaitExitError(m *machine, text string) {
	if o.awaitOutcome(m, false) {
		o.checkServer(m)
		o.fail("Server Explains", "S%d became ready instead of exiting", m.id)
	}
	if !strings.Contains(m.exitErr.Error(), text) {
		o.fail("Server Explains", "the error from S%d does not contain %q: %v", m.id, text, m.exitErr)
	}
}

// mixUpBackups restores the cluster, and later gives one server a backup that predates the restore.
func mixUpBackups(o *operator) {
	first, second, wrong := o.members[0], o.members[1], o.members[2]
	o.bootstrap(5, 100)
	monday := o.backUp()
	o.work(60) // makes the next backup's log longer than any log written after the restore
	tuesday := o.backUp()
	o.pressure = true
	o.stop(o.members...)
	o.start(o.members...)
	for _, m := range o.members {
		o.makeLeader(m)
		o.work(1)
	}
	wednesday := o.backUp() // a server restored from this backup would win any election and then send its snapshot
	o.pressure = false
	o.restore(monday)
	o.work(5)
	o.try(mistake{name: "a backup from before the restore", folder: func(*machine, files) files { return tuesday.folders[2] }}, wrong)

	o.announce("such a backup starts first, and meets only one server")
	o.stop(o.members...)
	wrong.restore(wednesday.folders[2])
	o.start(wrong, first)
	o.awaitLog("so that the majority can decide")
	if wrong.ready || first.ready || first.exitErr != nil {
		o.fail("Server Explains", "S1 and S3 must both wait")
	}
	o.checkReplicaIsHidden(wrong)
	o.start(second)
	o.awaitExitError(wrong, "mv data/3 data/3.old")
	refused := wrong.backup()
	wrong.restore(movedAside(refused))
	o.start(wrong)
	o.checkServer(wrong)

	o.announce("the server that was refused had the right data")
	for i, m := range o.members {
		wednesday.folders[i] = renumbered(refused, m.id)
	}
	o.restore(wednesday)
	o.checkServer(first)
}

// checkReplicaIsHidden checks that a server is running, but exposes no data to the HTTP API.
func (o *operator) checkReplicaIsHidden(m *machine) {
	if m.exitErr != nil {
		o.fail("Server Explains", "S%d exited, although no majority can repair it: %v", m.id, m.exitErr)
	}
	var err error
	m.do(func() { err = m.running.Queue().Inspect(func(*mq.Machine, broker.Status) {}) })
	if err == nil {
		o.fail("Server Explains", "S%d exposes data that no majority has confirmed", m.id)
	}
}

// restoreThreeBackups gives two servers divergent histories, and the third their common prefix.
// The third server has lost data, so it must not decide which history is correct.
func restoreThreeBackups(o *operator) {
	right, behind, wrong := o.members[0], o.members[1], o.members[2]
	o.bootstrap(5, 100)
	monday := o.backUp()
	o.work(20)
	tuesday := o.backUp()
	o.restore(monday)
	o.work(5)
	o.announce("two servers get different backups")
	o.stop(o.members...)
	behind.restore(monday.folders[1])
	wrong.restore(tuesday.folders[2])
	o.start(behind, wrong)
	time.Sleep(3 * time.Second)
	o.start(right)
	time.Sleep(10 * time.Second)
	o.checkReplicaIsHidden(right)
	o.checkReplicaIsHidden(wrong)
	o.awaitLog("choose the correct data directory")

	o.stop(o.members...)
	kept := right.backup()
	for _, m := range o.members {
		m.restore(renumbered(kept, m.id))
	}
	o.start(o.members...)
	o.checkServer(wrong)
}

// copyForeignLog gives a server another cluster's log. Both clusters are new, so their files are
// otherwise compatible.
func copyForeignLog(o *operator) {
	o.bootstrap(30, 100)
	foreign := o.discardCluster()
	o.bootstrap(5, 100)
	m := pick(o.r, o.members...)
	o.announce("the log file of another cluster")
	o.stop(o.members...)
	file := o.protocol + ".000001"
	name := fmt.Sprint(m.id, "/", file)
	mixed := copiedOver(m.backup(), files{name: foreign[m.id-1][name]})
	m.restore(mixed)
	o.start(o.members...)
	o.awaitExitError(m, file)
	if !maps.EqualFunc(mixed, m.backup(), slices.Equal) {
		o.fail("No Loss", "S%d modified the data directory that it rejected", m.id)
	}
	m.restore(movedAside(mixed))
	o.start(m)
	o.checkServer(m)
}

// copyBackupOverFolders restores all servers without first deleting their data directories.
func copyBackupOverFolders(o *operator) {
	o.bootstrap(5, 100)
	saved := o.backUp()
	for _, pressure := range []bool{false, true} {
		o.announce(fmt.Sprint("a backup is copied over the folders; snapshots: ", pressure))
		o.pressure = pressure
		o.restore(saved)
		o.work(5)
		mixed := backup{messages: saved.messages}
		for i, later := range o.backUp().folders {
			mixed.folders = append(mixed.folders, copiedOver(later, saved.folders[i]))
		}
		o.restore(mixed)
		for _, m := range o.members {
			o.awaitExitError(m, o.protocol+".0000")
		}
	}
	o.restore(saved)
	o.checkServer(o.members[0])
}

// moveCluster creates a cluster on fresh volumes, and restores it at different addresses.
func moveCluster(o *operator) {
	for _, m := range o.members {
		m.restore(files{"lost+found/#12": nil})
	}
	o.bootstrap(5, 100)
	saved := o.backUp()
	o.announce("all addresses are new")
	o.peerPort++
	o.restore(saved)
	o.checkServer(o.members[0])

	o.announce("a server of the moved cluster loses its whole folder")
	m := o.members[1]
	o.stop(m)
	m.restore(nil)
	o.start(m)
	o.awaitExitError(m, "copy only "+manifest)
	m.restore(withManifest(files{}, saved.folders[0]))
	o.start(m)
	o.checkServer(m)
}

// makePairsOfMistakes chooses random pairs of mistakes. The operator either makes both on the same
// data directory, or makes the second just after fixing the first. Between pairs, the cluster
// is sometimes restored from a random backup.
func (o *operator) makePairsOfMistakes(pairs int) {
	o.bootstrap(20, 100)
	folders := [][]files{o.discardCluster()}
	o.bootstrap(5, 100)
	var backups []backup
	anyBackup := func(m *machine) files { return pick(o.r, folders...)[m.id-1] }
	mistakes := o.mistakesWith(anyBackup)
	for i := range pairs {
		o.pressure = o.r.IntN(2) == 0
		backups = append(backups, o.backUp())
		folders = append(folders, backups[i].folders)
		if i%2 == 1 {
			o.announce("the cluster is restored")
			o.restore(pick(o.r, backups[:i]...))
		}
		o.work(1 + o.r.IntN(20))
		first, second := pick(o.r, mistakes...), pick(o.r, mistakes...)
		if o.r.IntN(2) == 0 {
			o.try(first, pick(o.r, o.members...))
			o.try(second, pick(o.r, o.members...))
			continue
		}
		both := func(m *machine, right files) files { return second.folder(m, first.folder(m, right)) }
		o.try(mistake{name: first.name + ", and " + second.name, folder: both}, pick(o.r, o.members...))
	}
}

func (o *operator) mistakesWith(anyBackup func(*machine) files) []mistake {
	return []mistake{
		{name: "any backup", folder: func(m *machine, _ files) files { return anyBackup(m) }},
		{name: "the inner folder of any backup", folder: func(m *machine, f files) files { return withManifest(anyBackup(m), f) }},
		{name: "any backup is copied over the folder", folder: func(m *machine, f files) files { return copiedOver(f, anyBackup(m)) }},
		{name: "one file of any backup", folder: func(m *machine, f files) files {
			source := anyBackup(m)
			name := pick(o.r, source.names()...)
			fmt.Println("file:", name)
			return copiedOver(f, files{name: source[name]})
		}},
		{name: "one file is harmed", folder: func(_ *machine, f files) files {
			f = maps.Clone(f)
			name, h := pick(o.r, f.names()...), pick(o.r, fileFaults()...)
			fmt.Println("file:", name, h.name)
			h.fileFault(o, f, name, sources{})
			return f
		}},
	}
}
