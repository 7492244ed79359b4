package toolchain

// children lists the standard library patches that let a test under "quorumlab test" start
// simulated child processes. They also intercept the system calls that bypass syscall.Syscall.
var children = []change{
	atStart("child processes in tests", "os/exec_posix.go", "startProcess(name string, argv []string, attr *ProcAttr) (p *Process, err error)",
		"if LabStart != nil { return labStart(name, argv, attr) }"),
	atStart("child processes in tests", linuxCalls, "Getppid() (ppid int)", "if LabParent != 0 { return LabParent }"),
	atStart("child processes in tests", linuxCalls, "Getpgid(pid int) (pgid int, err error)", "if LabParent != 0 && pid > 1<<22 { return pid, nil }"),
	atStart("sockets in tests", linuxCalls, "getsockname(fd int, rsa *RawSockaddrAny, addrlen *_Socklen) (err error)", inspects),
	atStart("sockets in tests", linuxCalls, "getpeername(fd int, rsa *RawSockaddrAny, addrlen *_Socklen) (err error)", inspects),
	atStart("sockets in tests", "net/dnsclient_unix.go",
		"(r *Resolver) tryOneName(ctx context.Context, cfg *dnsConfig, name string, qtype dnsmessage.Type) (dnsmessage.Parser, string, error)",
		`labRefuse("asks a name server for " + name)`),
	atStart("sockets in tests", "net/unixsock.go", "(c *UnixConn) ReadMsgUnix(b, oob []byte) (n, oobn, flags int, addr *UnixAddr, err error)",
		`labRefuse("calls ReadMsgUnix")`),
	atStart("sockets in tests", "net/unixsock.go", "(c *UnixConn) WriteMsgUnix(b, oob []byte, addr *UnixAddr) (n, oobn int, err error)",
		`labRefuse("calls WriteMsgUnix")`),
	atStart("sockets in tests", "net/unixsock_posix.go", "(c *UnixConn) readFrom(b []byte) (int, *UnixAddr, error)",
		`labRefuse("calls ReadFrom on a Unix socket")`),
}

const (
	linuxCalls = "syscall/zsyscall_linux_ARCH.go"
	inspects   = "if LabInspect != nil { LabInspect(fd) }"
)
