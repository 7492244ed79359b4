package sim

import (
	"fmt"
	"slices"

	"quorumlab/internal/text/names"
)

// FullDisk makes the targets' disks run out of space. Every attempt to append to or replace a file
// fails with node.ErrNoSpace and has no effect, regardless of its size. Files can still be
// truncated and removed, but doing so frees no space. No data is lost.
type FullDisk struct {
	Span
	Target Target `json:"target"`
}

// Kind implements Fault.
func (FullDisk) Kind() string { return "full-disk" }

func (FullDisk) traits() Traits { return Traits{Affects: PartDisk} }

// Label implements Fault.
func (f FullDisk) Label() string { return diskLabel(f.Target, "full") }

// diskLabel returns the label of a fault that puts the target's disks into a state such as "full".
func diskLabel(t Target, state string) string {
	if t == All {
		return "all disks " + state
	}
	return fmt.Sprintf("%s disk on %s", state, t)
}

func (f FullDisk) String() string {
	return fmt.Sprintf("full disk on %s, %v", f.Target.phrase(), f.Span)
}

func (f FullDisk) validate() error {
	return allValid(f.Span.validate(), f.Target.validate("target"))
}

func (f FullDisk) begin(w *World, s *stream) effect {
	return onMachines(w.resolve(f.Target, s), func(c *machineCondition) { c.disk.full = true })
}

// DiskErrors makes disk reads, writes and syncs fail with node.ErrIO, with a separate probability
// for each kind of operation. A failed write may have no effect, may take full effect or, if it is
// an append, may be partially written. After a failed sync, the data remains pending, so a later
// sync can still make it durable; see [FailedSync] for a sync failure that discards the data.
// DiskErrors never loses data that is acknowledged only after a successful sync.
type DiskErrors struct {
	Span
	Target Target  `json:"target"`
	Read   float64 `json:"read,omitempty"`
	Write  float64 `json:"write,omitempty"`
	Sync   float64 `json:"sync,omitempty"`
}

// Kind implements Fault.
func (DiskErrors) Kind() string { return "disk-errors" }

func (DiskErrors) traits() Traits { return Traits{Affects: PartDisk} }

// Label implements Fault.
func (f DiskErrors) Label() string { return fmt.Sprintf("disk errors on %s", f.Target) }

func (f DiskErrors) String() string {
	return fmt.Sprintf("disk errors on %s with probability %g per read, %g per write and %g per sync, %v",
		f.Target.phrase(), f.Read, f.Write, f.Sync, f.Span)
}

func (f DiskErrors) validate() error {
	return allValid(f.Span.validate(), f.Target.validate("target"),
		probability("read", f.Read), probability("write", f.Write), probability("sync", f.Sync))
}

func (f DiskErrors) begin(w *World, s *stream) effect {
	return onMachines(w.resolve(f.Target, s), func(c *machineCondition) {
		c.disk.readError = either(c.disk.readError, f.Read)
		c.disk.writeError = either(c.disk.writeError, f.Write)
		c.disk.syncError = either(c.disk.syncError, f.Sync)
	})
}

// FailedSync makes syncs fail with node.ErrIO and marks their data as written, even though it never
// reached the disk. It applies to every sync that completes while the fault is active. Reads still
// return the data, but no later sync writes it, and a crash loses it. Many file systems behave this
// way (Rebello et al., "Can Applications Recover from fsync Failures?", USENIX ATC 2020).
//
// Data that is acknowledged only after a successful sync is safe, unless the process retries a
// failed sync and assumes that the earlier data is now durable. A process makes this assumption
// implicitly if it reads its predecessor's data at startup and does not rewrite it.
type FailedSync struct {
	Span
	Target Target `json:"target"`
}

// Kind implements Fault.
func (FailedSync) Kind() string { return "failed-sync" }

func (FailedSync) traits() Traits { return Traits{Affects: PartDisk} }

// Label implements Fault.
func (f FailedSync) Label() string { return fmt.Sprintf("failed syncs on %s", f.Target) }

func (f FailedSync) String() string {
	return fmt.Sprintf("syncs on %s fail and lose their data, %v", f.Target.phrase(), f.Span)
}

func (f FailedSync) validate() error {
	return allValid(f.Span.validate(), f.Target.validate("target"))
}

func (f FailedSync) begin(w *World, s *stream) effect {
	return onMachines(w.resolve(f.Target, s), func(c *machineCondition) { c.disk.syncForgets = true })
}

// LyingDisk makes syncs report success without making any data durable. It models a device that
// buffers writes in a volatile cache and ignores flush commands, and applies to every sync that
// completes while the fault is active. Sync durations are unchanged. The data remains pending until
// the first sync that completes after the fault has ended, and a crash before then preserves only
// an arbitrary subset of it.
//
// LyingDisk can destroy acknowledged data on every affected machine that crashes.
type LyingDisk struct {
	Span
	Target Target `json:"target"`
}

// Kind implements Fault.
func (LyingDisk) Kind() string { return "lying-disk" }

func (LyingDisk) traits() Traits { return Traits{Affects: PartDisk, Lies: true} }

// Label implements Fault.
func (f LyingDisk) Label() string { return fmt.Sprintf("lying disk on %s", f.Target) }

func (f LyingDisk) String() string {
	return fmt.Sprintf("syncs on %s report success without writing, %v", f.Target.phrase(), f.Span)
}

func (f LyingDisk) validate() error {
	return allValid(f.Span.validate(), f.Target.validate("target"))
}

func (f LyingDisk) begin(w *World, s *stream) effect {
	return onMachines(w.resolve(f.Target, s), func(c *machineCondition) { c.disk.syncLies = true })
}

// LostWrite makes disks silently lose each sector with the given probability during a sync that
// reports success. The file has the correct length, but a lost sector keeps its previous contents,
// or reads as zeros if it is new. The loss becomes visible only when the machine reboots after a
// crash.
//
// LostWrite can destroy acknowledged data on every machine that it affects.
type LostWrite struct {
	Span
	Target      Target  `json:"target"`
	Probability float64 `json:"probability"`
	// Settled restricts the corruption to settled data. A sector becomes settled once the process
	// has learned that the sector is durable, has then appended more data to the same file, and
	// that data has become durable too. If the machine crashes before then, the sector is intact.
	// Files that are only ever replaced are never corrupted.
	//
	// This distinction matters because a log can detect corruption in the middle, where valid data
	// follows, but cannot distinguish corruption at the end from a write that was interrupted by a
	// crash. A protocol that repairs corrupt data from other servers can therefore tolerate only
	// the loss of settled data.
	Settled bool `json:"settled,omitempty"`
}

// Kind implements Fault.
func (LostWrite) Kind() string { return "lost-write" }

func (f LostWrite) traits() Traits {
	return Traits{Affects: PartDisk, Damages: true, OnlyHandlers: f.Settled}
}

// Label implements Fault.
func (f LostWrite) Label() string { return fmt.Sprintf("lost writes on %s", f.Target) }

func (f LostWrite) String() string {
	return fmt.Sprintf("lost writes on %s with probability %g per sector%s, %v",
		f.Target.phrase(), f.Probability, onlySettled(f.Settled), f.Span)
}

func (f LostWrite) validate() error {
	return allValid(f.Span.validate(), f.Target.validate("target"), probability("probability", f.Probability))
}

func (f LostWrite) begin(w *World, s *stream) effect {
	return onMachines(w.resolve(f.Target, s), func(c *machineCondition) {
		p := &c.disk.lostWrite
		if f.Settled {
			p = &c.disk.lostWriteLater
		}
		*p = either(*p, f.Probability)
	})
}

// MisdirectedWrite makes disks silently write each sector to the wrong location with the given
// probability during a sync that reports success. The data overwrites a random other sector on the
// device, in the same file or a different one, and the intended sector is left as it would be by a
// [LostWrite]. Both effects become visible only when the machine reboots after a crash.
//
// MisdirectedWrite can destroy acknowledged data on every machine that it affects, including data
// that has been durable for a long time.
type MisdirectedWrite struct {
	Span
	Target      Target  `json:"target"`
	Probability float64 `json:"probability"`
	// Settled restricts the corruption to settled data, as defined at [LostWrite.Settled]. The
	// restriction applies to both the intended sector and the overwritten sector.
	Settled bool `json:"settled,omitempty"`
}

// Kind implements Fault.
func (MisdirectedWrite) Kind() string { return "misdirected-write" }

func (f MisdirectedWrite) traits() Traits {
	return Traits{Affects: PartDisk, Damages: true, OnlyHandlers: f.Settled}
}

// Label implements Fault.
func (f MisdirectedWrite) Label() string {
	return fmt.Sprintf("misdirected writes on %s", f.Target)
}

func (f MisdirectedWrite) String() string {
	return fmt.Sprintf("misdirected writes on %s with probability %g per sector%s, %v",
		f.Target.phrase(), f.Probability, onlySettled(f.Settled), f.Span)
}

func (f MisdirectedWrite) validate() error {
	return allValid(f.Span.validate(), f.Target.validate("target"), probability("probability", f.Probability))
}

func (f MisdirectedWrite) begin(w *World, s *stream) effect {
	return onMachines(w.resolve(f.Target, s), func(c *machineCondition) {
		p := &c.disk.misdirected
		if f.Settled {
			p = &c.disk.misdirectedLater
		}
		*p = either(*p, f.Probability)
	})
}

// StaleFile makes disks silently discard each new version of a file that is replaced as a whole.
// The sync succeeds, but the disk keeps the old version, whose checksum is still valid. The loss
// becomes visible only when the machine reboots after a crash.
//
// StaleFile can destroy acknowledged data on every machine that it affects. To tolerate it, store
// two copies of the file with version numbers, so that one copy is always up to date.
type StaleFile struct {
	Span
	Target Target `json:"target"`
	File   string `json:"file"`
}

// Kind implements Fault.
func (StaleFile) Kind() string { return "stale-file" }

func (StaleFile) traits() Traits { return Traits{Affects: PartDisk, Damages: true} }

// Label implements Fault.
func (f StaleFile) Label() string { return fmt.Sprintf("stale file on %s", f.Target) }

func (f StaleFile) String() string {
	return fmt.Sprintf("updates to file %s on %s are silently lost, %v", f.File, f.Target.phrase(), f.Span)
}

func (f StaleFile) validate() error {
	err := allValid(f.Span.validate(), f.Target.validate("target"))
	if err == nil && f.File == "" {
		err = names.Errorf("file", "missing")
	}
	return err
}

func (f StaleFile) begin(w *World, s *stream) effect {
	return onMachines(w.resolve(f.Target, s), func(c *machineCondition) {
		c.disk.stale = append(slices.Clip(c.disk.stale), f.File)
	})
}

// BitRot flips one random bit of durable data on each target's disk. It has no effect on a disk
// without durable data. The corruption becomes visible only when the machine reboots after a crash.
// Until then, the process reads from the operating system's cache, and rewriting the data repairs
// it.
//
// BitRot can destroy acknowledged data on every machine that it affects.
type BitRot struct {
	Instant
	Target Target `json:"target"`
	File   string `json:"file,omitempty"` // name of the file to corrupt; if empty, any file
	// Settled restricts the corruption to settled data, as defined at [LostWrite.Settled].
	Settled bool `json:"settled,omitempty"`
}

// Kind implements Fault.
func (BitRot) Kind() string { return "bit-rot" }

func (f BitRot) traits() Traits {
	return Traits{Affects: PartDisk, Damages: true, OnlyHandlers: f.Settled}
}

// Label implements Fault.
func (f BitRot) Label() string { return fmt.Sprintf("bit rot on %s", f.Target) }

func (f BitRot) String() string {
	file := ""
	if f.File != "" {
		file = " in file " + f.File
	}
	return fmt.Sprintf("bit rot%s on %s%s, %v", file, f.Target.phrase(), onlySettled(f.Settled), f.Instant)
}

func (f BitRot) validate() error {
	return allValid(f.Instant.validate(), f.Target.validate("target"))
}

func (f BitRot) begin(w *World, s *stream) effect {
	targets := w.resolve(f.Target, s)
	seed := s.Uint64()
	for _, m := range w.reached() {
		if targets.has(m) && !m.healed {
			random := streamOf(seed, uint64(m.id))
			before := w.stats.DiskDamage
			m.disk.rot(f.File, f.Settled, &random)
			if w.stats.DiskDamage > before || w.driver != nil { // package programs simulates a separate file system
				w.beginning.hit(m)
			}
			m.rots, m.rotFile = m.rots+1, f.File
		}
	}
	return effect{}
}

// Wipe crashes machines and erases their disks. When the fault ends, each machine boots with no
// data, like a replacement server that reuses the old server's name.
//
// If a protocol treats the replacement as the original server, the original's votes and promises
// are lost. Only some protocols and settings can tolerate this.
type Wipe struct {
	Span
	Target Target `json:"target"`
}

// Kind implements Fault.
func (Wipe) Kind() string { return "wipe" }

func (f Wipe) traits() Traits { return Traits{Affects: PartPower, Stops: f.Target, Wipes: true} }

// Label implements Fault.
func (f Wipe) Label() string { return fmt.Sprintf("%s wiped", f.Target) }

func (f Wipe) String() string {
	return fmt.Sprintf("crash and disk wipe of %s, %v", f.Target.phrase(), f.Span)
}

func (f Wipe) validate() error {
	return allValid(f.Span.validate(), f.Target.validate("target"))
}

func (f Wipe) begin(w *World, s *stream) effect {
	return onMachines(w.resolve(f.Target, s), func(c *machineCondition) {
		c.down = true
		c.disk.wiped = true
	})
}
