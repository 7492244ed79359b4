package toolchain

// commands lists the runtime patches that let a main package run on a simulated machine, and that
// hand panics and coverage data over to the simulator.
var commands = []change{
	replaceText("main packages run on a machine", "runtime/proc.go", "\tlast := lastmoduledatap //", "\tlabRunCommand()\n\tlast := lastmoduledatap //"),
	replaceText("panics end the run", "runtime/panic.go", "\tpreprintpanics(&p)\n", "\tif getg().machine != 0 && labOnPanic != nil {\n\t\tlabOnPanic(p.arg)\n\t}\n\tpreprintpanics(&p)\n"),
	insert("let the simulator write coverage data", "internal/coverage/cfile/hooks.go", "func InitHook(istest bool) {\n", "\tif labWrites {\n\t\treturn\n\t}\n"),
}

// signals simulates signals separately for each machine. Programs can neither receive nor send real
// signals.
var signals = []change{
	replaceText("disable real signals", "os/signal/signal_unix.go", "watchSignalLoop = loop", "_ = loop"),
	replaceText("disable real signals", "os/signal/signal.go", "\tsignalWaitUntilIdle()\n", ""),
	replaceText("disable real signals", "os/signal/signal_unix.go", "\tsignal_enable(uint32(sig))\n", ""),
	replaceText("disable real signals", "os/signal/signal_unix.go", "\tsignal_disable(uint32(sig))\n", "\tdelete(labIgnored, labSignal{labMachine(), sig})\n"),
	replaceText("disable real signals", "os/signal/signal_unix.go", "\tsignal_ignore(uint32(sig))\n", "\tlabIgnored[labSignal{labMachine(), sig}] = true\n"),
	replaceText("per-machine signals", "os/signal/signal_unix.go", "return signal_ignored(uint32(sig))", "return labIgnored[labSignal{labMachine(), sig}]"),
	insert("per-machine signals", "os/signal/signal.go", "type handler struct {\n", "\tmachine int32\n"),
	replaceText("per-machine signals", "os/signal/signal.go", "h = new(handler)", "h = labHandler(c)"),
	replaceText("per-machine signals", "os/signal/signal.go", "if h.want(n) {\n\t\t\t\thandlers.ref[n]--", "if h.want(n) && h.machine == labMachine() {\n\t\t\t\thandlers.ref[n]--"),
	insert("signals that a program sends to itself", "os/exec_unix.go", "func findProcess(pid int) (p *Process, err error) {\n",
		"\tif syscall.LabKill != nil {\n\t\treturn newPIDProcess(pid), nil\n\t}\n"),
	insert("signals that a program sends to itself", "syscall/zsyscall_linux_ARCH.go", "func Kill(pid int, sig Signal) (err error) {\n",
		"\tif LabKill != nil && labMachine() != 0 {\n\t\treturn LabKill(pid, sig)\n\t}\n"),
	insert("simulated process ID", "syscall/zsyscall_linux_ARCH.go", "func Getpid() (pid int) {\n", "\tif labMachine() != 0 {\n\t\treturn labPid()\n\t}\n"),
}
