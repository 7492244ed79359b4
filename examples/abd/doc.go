// Package abd implements a leaderless replicated register. It shows how to test an algorithm with
// weaker guarantees than Raft and Paxos.
//
// The algorithm of Attiya, Bar-Noy and Dolev ("Sharing Memory Robustly in Message-Passing Systems",
// 1995) replicates a register without consensus: there is no leader, and the servers do not agree
// on a command order. Instead, each version of the value has a tag. A write queries a majority for
// the newest tag, and then stores its value on a majority with a higher tag. (This is the
// multi-writer variant by Lynch and Shvartsman, 1997.) A read queries a majority for the newest
// version, and writes that version back to a majority before it responds.
//
// The write-back is what makes the register linearizable. Without it, one reader could see a new
// value that only one server has, and a later reader that queries the other servers could see the
// old value. [NewHasty] omits the write-back, so its test fails:
//
//	go test -tags broken ./examples/abd
//
// The paper assumes that crashed servers never recover. Here, a restarted server has lost its
// value, so it no longer participates. It uses its disk only to record that it has run before.
//
// In the paper, the clients run the algorithm themselves. Here, clients send requests to a server,
// and retry on another server if they receive no response. If two servers executed the same write,
// a different write could take effect between the two executions. Each client's writes are
// therefore handled by one fixed server, and the client must wait while that server is down. The
// tests disable the swarm features that this register cannot tolerate.
package abd
