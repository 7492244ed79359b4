package trace_test

import (
	"fmt"

	"quorumlab/trace"
)

func Example() {
	world := trace.New(trace.Raft)
	for _, command := range []string{"cluster n=3", "timeout server=1", "deliver max=3"} {
		results, err := world.Do(command)
		if err != nil {
			fmt.Println(err)
			return
		}
		fmt.Print(results)
	}
	fmt.Println("next:", world.View().Messages[0].Do)
	// Output:
	// ok
	//   S1 became candidate of term 1
	// S1 -> S2 RequestVote(term=1 last=0/0)
	// S1 -> S3 RequestVote(term=1 last=0/0)
	// S2 -> S1 RequestVoteReply(term=1 granted=true)
	//   S1 became leader of term 1
	// next: deliver from=3 to=1
}

func ExampleProtocol_Usage() {
	fmt.Print(trace.Raft.Usage())
	// Output:
	// cluster n=3 [machines=4]                       starts servers 1 to n; other machines can be added later
	// cluster n=3 prevote                            servers ask whether they could win before they run for election
	// cluster n=3 checkquorum                        leaders that don't hear from a majority step down
	// cluster n=3 reads=index|lease                  reads don't go through the log
	// cluster n=3 snapshot=NUMBER                    servers take a snapshot after this number of entries
	// cluster n=3 skipnoop                           a new leader appends no entry of its own, as in Figure 2
	// log server=1 term=3 [vote=2] entries=(1,1,3)   replaces what a server's disk holds, and restarts it
	// timeout server=1                               its election timer fires
	// heartbeat server=1                             its heartbeat timer fires
	// check server=1                                 its quorum timer fires
	// fire server=1 timer=NAME                       another timer fires, given its name or number
	// request server=1 [value=A]                     a client's request arrives
	// read server=1                                  a client's read-only request arrives
	// change server=1 servers=(1,2,3)                a request to change the members arrives
	// force server=1 servers=(1,2,3)                 the same without checking whether it is allowed, to show the consequences
	// transfer server=1 to=2                         a request to transfer the leadership arrives
	// deliver [max=2] [only=(1,2)]                   messages and their answers arrive, oldest first; at most max, or only among these servers
	// deliver from=1 to=2 [nth=2]                    one message arrives, the oldest or nth from S1 to S2
	// deliver from=1 to=2 upto=4                     the same, as if the leader had sent no entry after this index
	// deliver from=1 to=2 term=3 entries=(1,1,3)     a late message of a former leader arrives in a typed state
	// duplicate from=1 to=2 [nth=2]                  the same, and the message stays under way
	// drop                                           all messages under way are lost
	// drop from=1 to=2 [nth=2]                       one message is lost
	// wait ms=200                                    all clocks advance; no timer fires
	// cut servers=(1,2)                              only these servers are cut off from the others
	// heal                                           no server is cut off any more
	// crash server=1                                 a server restarts at once, with what its disk holds
	// stop server=1                                  a server crashes and stays down
	// start server=1                                 a stopped server restarts
	// state                                          prints one line for each server
	// find leader[=2] [elections=1]                  who can be elected, or can this server? Who refuses, and why?
	// find index=3 lost=2 [elections=2]              can the entry of term 2 at this index be lost?
	// find index=3 [committed=2] [elections=2]       which entry can be committed there, or can that of term 2?
	// find logs[=(1,1-1-2,-)] [states=200000]        can the current logs arise in a new cluster, or these from now on?
}
