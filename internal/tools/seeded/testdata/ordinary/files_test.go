//go:build go1.26

package ordinary

import (
	"errors"
	"fmt"
	"io"
	"log"
	"os"
	"strings"
	"sync"
	"sync/atomic"
	"syscall"
	"testing"
	"time"
)

func newFile(t *testing.T, text string) *os.File {
	f, err := os.Create(t.TempDir() + "/file")
	check(t, err)
	t.Cleanup(func() { f.Close() })
	_, err = f.WriteString(text)
	check(t, err)
	return f
}

func content(f *os.File) string {
	text, _ := os.ReadFile(f.Name())
	return string(text)
}

func TestSharedFile(t *testing.T) {
	f := newFile(t, "")
	logger := log.New(f, "", 0)
	together(func(int) {
		f.WriteString("line\n")
		logger.Print("line")
	})
	if content(f) != strings.Repeat("line\n", 8) {
		t.Fatal(content(f))
	}
}

func TestReplacesByRename(t *testing.T) {
	f := newFile(t, "whole")
	together(func(id int) {
		own := fmt.Sprint(f.Name(), id)
		os.WriteFile(own, []byte("whole"), 0o644)
		os.Rename(own, f.Name())
		if content(f) != "whole" {
			t.Error("half a file")
		}
	})
}

func TestTimeOfModification(t *testing.T) {
	f := newFile(t, "old")
	before, err := f.Stat()
	check(t, err)
	time.Sleep(30 * time.Millisecond)
	f.WriteString("new")
	after, err := f.Stat()
	check(t, err)
	if after.ModTime().Sub(before.ModTime()) < 10*time.Millisecond || time.Since(after.ModTime()).Abs() > time.Minute {
		t.Fatal(before.ModTime(), after.ModTime())
	}
}

func TestTimeOfFolder(t *testing.T) {
	info, err := os.Stat(t.TempDir())
	check(t, err)
	if time.Since(info.ModTime()).Abs() > time.Minute {
		t.Fatal(info.ModTime())
	}
}

func TestWrongUpdateBySystemCalls(t *testing.T) {
	f := newFile(t, "\x00")
	fd := int(f.Fd())
	together(func(int) {
		count := make([]byte, 1)
		for range 25 {
			syscall.Pread(fd, count, 0)
			count[0]++
			syscall.Pwrite(fd, count, 0)
		}
	})
	if content(f)[0] != 100 {
		t.Fatal("an update is lost")
	}
}

func TestWrongUpdateOfFile(t *testing.T) {
	f := newFile(t, "")
	together(func(int) { os.WriteFile(f.Name(), []byte(content(f)+"x"), 0o644) })
	if content(f) != "xxxx" {
		t.Fatal("an update is lost")
	}
}

func TestWrongReplacementInPlace(t *testing.T) {
	f := newFile(t, "whole")
	together(func(int) {
		os.WriteFile(f.Name(), []byte("whole"), 0o644)
		if content(f) != "whole" {
			t.Error("half a file")
		}
	})
}

func TestWrongSharedOffset(t *testing.T) {
	f := newFile(t, "\x00\x01\x02\x03")
	together(func(id int) {
		b := make([]byte, 1)
		for range 50 {
			f.Seek(int64(id), io.SeekStart)
			f.Read(b)
			if int(b[0]) != id {
				t.Error("another record")
			}
		}
	})
}

func TestWrongCheckBeforeCreation(t *testing.T) {
	root, err := os.OpenRoot(t.TempDir())
	check(t, err)
	defer root.Close()
	var owners atomic.Int32
	together(func(int) {
		if _, err := root.Stat("lock"); err != nil {
			root.WriteFile("lock", nil, 0o644)
			owners.Add(1)
		}
	})
	if owners.Load() != 1 {
		t.Fatal("several owners")
	}
}

func newPipe(t *testing.T) (r, w *os.File) {
	r, w, err := os.Pipe()
	check(t, err)
	t.Cleanup(func() {
		r.Close()
		w.Close()
	})
	return r, w
}

func TestCapturesOutput(t *testing.T) {
	r, w := newPipe(t)
	stdout := os.Stdout
	os.Stdout = w
	var all []byte
	var reader sync.WaitGroup
	reader.Go(func() { all, _ = io.ReadAll(r) })
	for i := range 3 {
		time.Sleep(time.Millisecond)
		fmt.Print(i)
	}
	os.Stdout = stdout
	w.Close()
	reader.Wait()
	if string(all) != "012" {
		t.Fatal(all)
	}
}

func TestFillsPipe(t *testing.T) {
	const size = 200_000
	r, w := newPipe(t)
	go func() {
		together(func(int) { w.Write(make([]byte, size)) })
		w.Close()
	}()
	time.Sleep(time.Millisecond)
	if n, err := io.Copy(io.Discard, r); n != 4*size {
		t.Fatal(n, err)
	}
}

func TestInterruptsPipe(t *testing.T) {
	r, _ := newPipe(t)
	r.SetDeadline(time.Now().Add(2 * time.Millisecond))
	if _, err := io.ReadAll(r); !errors.Is(err, os.ErrDeadlineExceeded) {
		t.Fatal(err)
	}
	r.SetDeadline(time.Time{})
	time.AfterFunc(time.Millisecond, func() { r.Close() })
	if _, err := io.ReadAll(r); !errors.Is(err, os.ErrClosed) {
		t.Fatal(err)
	}
}

func TestWrongReadOfPipe(t *testing.T) {
	r, w := newPipe(t)
	go func() {
		for range 20 {
			w.WriteString("x")
		}
	}()
	if n, _ := r.Read(make([]byte, 20)); n != 20 {
		t.Fatal("half a message")
	}
}
