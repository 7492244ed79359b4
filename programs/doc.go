// Package programs tests existing Go programs in the simulator. Programs keep their goroutines,
// timers, locks, sockets and files, but run under the faults and checkers of package lab, and every
// run can be reproduced from its seed. This test runs an HTTP server on an unreliable network:
//
//	func TestMyStore(t *testing.T) {
//		programs.Test(t, programs.Cluster{
//			Servers: 1,
//			Faults:  programs.Partitions,
//			Main: func(*programs.Machine) error {
//				var values sync.Map
//				return http.ListenAndServe(":80", http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
//					if value := r.FormValue("put"); value != "" {
//						values.Store(r.URL.Path, value)
//					} else if value, ok := values.Load(r.URL.Path); ok {
//						json.NewEncoder(w).Encode(value)
//					}
//				}))
//			},
//			Client: func(*programs.Machine) func(programs.Operation) (any, error) {
//				return func(o programs.Operation) (answer any, err error) {
//					form := url.Values{}
//					if write, ok := o.Input.(linearizability.Write); ok {
//						form.Set("put", write.Value.(string))
//					}
//					response, err := http.PostForm("http://s1/"+o.Key, form)
//					if err != nil {
//						return nil, err
//					}
//					defer response.Body.Close()
//					if response.ContentLength > 0 {
//						err = json.NewDecoder(response.Body).Decode(&answer)
//					}
//					return answer, err
//				}
//			},
//		})
//	}
//
// Run the test with plain go test, on Linux. If you remove the Faults line, the server also
// crashes, and the test detects that it loses its values. For other tasks, see the following:
//
//   - run main packages, with a process for each machine: [Named], [Command]
//   - pass different arguments to each machine: [Program.Args]
//   - use a ready-made client for an HTTP key-value store: [quorumlab/programs/httpkv]
//   - restart or upgrade gracefully: [RollingRestart], [Restart], [Program.UpgradeTo]
//   - find a server's data directory, address and peers: [Machine]
//   - choose faults: [Faults], [Crashes], [Partitions]
//   - test a queue, log, lock or register: [Queue], [Log], [Lock], [Register]
//   - check other guarantees: Step, Check and Invariant in [Cluster], [Deliveries], [Convergence]
//   - add assertions to the program: [quorumlab/programs/expect]
//   - report that a failed operation had no effect: [NoEffect]
//   - generate HTML reports and plots with -artifacts: import _ "quorumlab/report"
//   - look up the restrictions on programs, and the flags: docs/tools/programs.md
//
// The remaining sections cover details that most tests can ignore.
//
// # Network
//
// Servers have the addresses 10.0.0.1, 10.0.0.2 and so on. Unless they run [Named] programs, their
// host names are s1, s2 and so on. The first client is c1, at 10.0.1.1.
//
// If a program exits or is killed, its connections close immediately. After a power failure, they
// are reset only once the machine has restarted. Writes block if the peer does not read, and
// closing a connection with unread data resets it. Socket options and raw connections are
// supported.
//
// # Clocks and disks
//
// Consecutive readings of a clock are never equal. The clock-drift fault affects only timers that
// are set after the fault begins. Silent corruption, such as bit-rot, becomes visible after the
// next power failure. A power failure may also lose data that a program wrote through a memory
// mapping. A test rejects faults that cannot affect a program, such as transfer.
//
// # Goroutines
//
// With odd seeds, goroutines take turns. With even seeds, each goroutine has a random priority that
// rarely changes, which exposes different bugs.
//
// Seeds that are 3, 4 or 5 modulo 8 also preempt goroutines. Seeds that are 4 modulo 8 use PCT
// scheduling (Burckhardt et al., 2010), and the others switch goroutines at random. A goroutine can
// be preempted when it calls a method of a type such as atomic.Int64, but not when it calls a
// function such as atomic.AddInt64, and never inside the standard library. A replay file records
// the preemption strategy in its "switches" field, and a file without that field runs without
// preemption.
//
// Polling loops work, but slow the run down. If a goroutine makes a million calls to locks,
// channels, runtime.Gosched or the clock without virtual time advancing, it is put to sleep for a
// millisecond, and more frequently from then on.
//
// # Package variables
//
// Programs that are functions share their package variables, so each program needs a separate
// flag.FlagSet instead of flag.CommandLine. This also applies to libraries: Pebble, for example,
// tracks its file locks in a package variable. However, each machine has a private
// http.DefaultServeMux, http.DefaultTransport and rpc.DefaultServer.
//
// # Servers that never return
//
// The default faults may permanently crash a minority of the servers, but only if the test has no
// Check function. The service is then required to recover only if it has shown, earlier in the run,
// that it works without those servers.
//
// # Building and debugging
//
// A [Command] keeps the GODEBUG defaults of its go.mod.
//
// The -gcflags flag is passed on to the build, but disabling optimisations may change the run that
// a seed produces. Memory addresses in logs are shown as 0x…, because they differ between runs.
//
// Every 25th seed runs twice to check determinism. If the two runs differ, the test reports the
// first differing action and the code that performed it. Maps whose keys contain pointers, channels
// or interfaces, including sync.Map, iterate in a reproducible order.
//
// # Recovery of steps
//
// If no [Cluster.Step] call succeeds after the Settle period, the test repeats the run with 30 more
// seconds, and then without faults. It reports a violation if steps succeed only in the fault-free
// run, so increase Settle for a service that needs longer to recover.
package programs
