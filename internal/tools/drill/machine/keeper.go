package machine

import (
	"encoding/json"
	"io"
	"os"
	"os/exec"
)

// keeper holds the state of the process that supervises one server.
type keeper struct {
	Config
	links  *links
	disk   *disk     // nil unless Config.Forgetful is set
	server *exec.Cmd // nil while the server is down
	ended  chan struct{}
}

// Keep is the main function of the process that supervises one server. It executes the commands
// sent by a [Machine], such as start and kill, until its input is closed. The calling process must
// do nothing else.
func Keep(orders io.Reader, responses io.Writer) error {
	in, out := json.NewDecoder(orders), json.NewEncoder(responses)
	k := keeper{links: newLinks()}
	if err := in.Decode(&k.Config); err != nil {
		return err
	}
	surviveSignals()
	defer k.close()
	for s, err := (Status{}), k.prepare(); ; {
		if err != nil {
			s.Error = err.Error()
		}
		var r request
		if out.Encode(s) != nil || in.Decode(&r) != nil {
			return nil
		}
		s, err = k.do(r)
	}
}

func (k *keeper) prepare() (err error) {
	if err := os.MkdirAll(k.Data(), 0o700); err != nil {
		return err
	}
	if err := enter(k.Isolation); err != nil || k.Isolation == Shared {
		return err
	}
	if k.Forgetful {
		if k.disk, err = newDisk(k.Config); err != nil {
			return err
		}
	}
	return k.links.open(k.Config)
}

func (k *keeper) do(r request) (s Status, err error) {
	select {
	case <-k.ended:
		s.Ended = k.server.ProcessState.String()
		s.Succeeded = k.server.ProcessState.Success()
	default:
	}
	switch r.Order {
	case Start:
		err = k.start()
	case Kill:
		k.kill()
	case Pause, Resume:
		signalAll(k.server.Process, r.Order)
	case Cut:
		k.links.cut(r.Peers)
	case Sync:
		k.disk.sync()
	case Stall:
		k.disk.beginStall()
	case CutPower:
		k.kill()
		s.Forgotten, err = k.disk.losePower()
	}
	s.Relayed, s.Writes = k.links.traffic(), k.disk.written()
	return s, err
}

func (k *keeper) start() error {
	log, err := os.OpenFile(k.Log(), os.O_CREATE|os.O_APPEND|os.O_WRONLY, 0o600)
	if err != nil {
		return err
	}
	defer log.Close() // The server has its own file descriptor.
	server := exec.Command(k.Command[0], k.Command[1:]...)
	server.Dir = k.Data()
	if k.disk != nil {
		// Change directory in a shell, after the exec. Go may block all threads while it starts a
		// process, so the child would deadlock if it accessed our FUSE file system before then.
		server = exec.Command("/bin/sh", append([]string{"-c", `cd "$0" && exec "$@"`, k.Data()}, k.Command...)...)
	}
	server.Env = append(server.Environ(), k.Env...)
	server.Stdout = log
	server.Stderr = log
	server.SysProcAttr = serverAttributes()
	if _, err := server.StdinPipe(); err != nil { // The pipe stays open until the keeper exits.
		return err
	}
	if err := server.Start(); err != nil {
		return err
	}
	ended := make(chan struct{})
	k.server, k.ended = server, ended
	go func() {
		_ = server.Wait() // The result is available in ProcessState.
		close(ended)
	}()
	return nil
}

// kill kills the server and all of its descendants, and waits for them to exit.
func (k *keeper) kill() {
	if k.server == nil {
		return
	}
	signalAll(k.server.Process, Kill)
	k.disk.failSyncs()
	<-k.ended
	for reapOrphan() {
		signalAll(k.server.Process, Kill)
	}
	k.server, k.ended = nil, nil
}

func (k *keeper) close() {
	k.kill()
	k.disk.close()
	if !k.KeepFiles {
		// This may fail while other servers are writing, but the last supervisor to exit will
		// succeed.
		_ = os.RemoveAll(k.Root)
	}
}
