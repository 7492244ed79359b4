// Package programs tests existing Go programs in the simulator: with their goroutines, timers,
// locks, sockets and files, under the faults and checkers of package lab, and reproducibly from a
// seed. This test runs an HTTP server on a bad network:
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
// Plain go test runs it, on Linux. Without the line Faults the server also crashes, and the test
// finds that it forgets its values. To do this, see that:
//
//   - run main packages, with a process for each machine: [Named], [Command]
//   - give each machine its own arguments: [Program.Args]
//   - use a ready-made client for a key-value store over HTTP: [quorumlab/programs/httpkv]
//   - restart or upgrade gracefully: [RollingRestart], [Restart], [Program.UpgradeTo]
//   - find the server's folder, its address and the other servers: [Machine]
//   - choose faults: [Faults], [Crashes], [Partitions]
//   - test a queue, log, lock or register: [Queue], [Log], [Lock], [Register]
//   - check other promises: Step, Check and Invariant in [Cluster], [Deliveries], [Convergence]
//   - assert inside the program: [quorumlab/programs/expect]
//   - say that a failed operation had no effect: [NoEffect]
//   - get pages and plots with -artifacts: import _ "quorumlab/report"
//   - learn what a program may do, and the flags: docs/tools/programs.md
//
// The following sections have details that few tests need.
//
// # Network
//
// Servers have the addresses 10.0.0.1, 10.0.0.2 and so on. Without [Named] programs, their host names are s1, s2
// and so on. The first client is c1, at 10.0.1.1.
//
// If a program exits or is killed, its connections close at once. After a power failure, they are reset when the
// machine is back. Writes block if the peer doesn't read. Closing a connection with unread data resets it. Socket
// options and raw connections work.
//
// # Clocks and disks
//
// No two readings of a clock are equal. The fault clock-drift affects the timers that are set after it begins.
// Silent damage, such as bit-rot, appears after the next power failure. A power failure may also lose what a
// program has written through a memory mapping. A test refuses faults that can't affect a program, such as transfer.
//
// # Goroutines
//
// With odd seeds, goroutines take turns. With even seeds, each has a random priority that rarely changes, which
// finds other bugs.
//
// Seeds 3, 4 and 5, and every eighth one after these, also interrupt goroutines. Seed 4 uses the priorities of PCT
// (Burckhardt et al., 2010), and the other two switch at random. Methods of types such as atomic.Int64 are
// interrupted, but functions such as atomic.AddInt64 are not, nor is the standard library. A replay file records
// the kind of switches in its field switches. A file without that field runs without them.
//
// A loop that polls works, but makes the run slower. A goroutine sleeps for a millisecond after a million calls of
// locks, channels, runtime.Gosched or the clock at one moment, and more often from then on.
//
// # Package variables
//
// Functions share their package variables, so each needs a flag.FlagSet instead of flag.CommandLine. Libraries
// have such variables too: Pebble keeps its file locks in one. Each machine does have its own
// http.DefaultServeMux, http.DefaultTransport and rpc.DefaultServer.
//
// # Servers that never return
//
// The default faults remove a minority of the servers for good only if the test has no Check. The service must then
// recover only if it has shown, earlier in the run, that it works without those servers.
//
// # Building and debugging
//
// A [Command] keeps the GODEBUG defaults of its go.mod, except for asynctimerchan, which virtual time needs to be
// 0. The test prints a note if that makes a difference.
//
// The flag -gcflags is passed on, but without optimisations a seed may produce a different run. In logs, memory
// addresses appear as 0x…, because they differ between runs.
package programs
