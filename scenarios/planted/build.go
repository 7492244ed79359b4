package planted

import (
	"context"
	"errors"
	"fmt"
	"os/exec"

	"quorumlab"
	"quorumlab/internal/tools/patched"
)

// Unpack returns the root of a copy of Quorumlab's source, for use with [Bug.Build]. The source is
// embedded in the binary, so this works wherever the binary is installed. If the directory in which
// the binary was built still contains the same source, Unpack returns that directory to take
// advantage of the Go build cache. Otherwise, it extracts the source into dir. To clean up, remove
// dir, never root. Unpack returns an error if the go command is not installed.
func Unpack(dir string) (root string, err error) {
	if _, err := exec.LookPath("go"); err != nil {
		return "", errors.New("planting a bug requires the go command, which was not found in PATH; install it from https://go.dev/dl")
	}
	return quorumlab.Unpack(dir)
}

// Build compiles the quorumlab command from the source in root with the bug applied, without
// modifying the source. It writes the binary and any temporary files to dir, and returns the path
// of the binary.
func (b Bug) Build(ctx context.Context, root, dir string) (program string, err error) {
	changed, err := b.Apply(root)
	if err != nil {
		return "", err
	}
	files := patched.Files(changed)
	if err := files.RequireSource(); err != nil {
		return "", fmt.Errorf("%s: %w", b.Name, err)
	}
	// Embed the bug's name in the binary. The name is quoted because it comes from a file name,
	// which may contain any character.
	files["cmd/quorumlab/planted_name.go"] = fmt.Appendf(nil, "package main\n\nfunc init() { plantedBug = %q }\n", b.Name)
	program, err = files.Build(ctx, root, "cmd/quorumlab", dir)
	if err != nil && ctx.Err() == nil {
		return "", fmt.Errorf("%s: %w", b.Name, err)
	}
	return program, err
}

// Command is like exec.CommandContext, but interrupts the process when ctx is done, so that it can
// stop its child processes and remove its temporary files. The process is killed if it does not
// exit in time.
func Command(ctx context.Context, program string, arguments ...string) *exec.Cmd {
	return patched.Command(ctx, program, arguments...)
}
