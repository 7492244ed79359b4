// Package stalls stages situations in which Raft or Paxos could stop serving requests, or stop
// bringing a follower up to date, although a majority is connected. It contains only tests.
package stalls
