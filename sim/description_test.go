package sim

import (
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
)

const describedFaults = `
action,at=1s,target=C1,do=publish+topic+order.new
added,at=5s
bandwidth,start=1s,end=2s,target=one,bytesPerSecond=20000
bandwidth,start=0s,bytesPerSecond=1500000
bare-quorums,start=1s,end=2s,probability=1,types=replicate,quorum=2,within=5ms
bit-rot,at=1s,target=one
clock-drift,start=1s,end=2s,target=one,rate=0.05
clock-jump,at=1s,target=one,by=1s
clock-skew,start=1s,end=2s,target=one,by=-100ms
clock-strobe,start=1s,end=2s,target=one,by=200ms,every=20ms
clog,start=1s,end=2s,from=S1,to=S2
constrained-election,start=1s,end=4s,lag=1s
crash,start=1s,end=2s,target=minority
crash,start=1s,target=one+one+one
crash,start=1s,target=follower+leader+follower
crash,start=1s,target=minority+minority
crash,start=1s,target=leader-minority
crash,start=1s,target=all
crash,start=1s,target=S1+S2
crash,start=1s,target=JP
crash,start=1s,target=pause@500ms
crash-point,start=1s,end=2s,target=S1,after=orders.go:96,call=2,by=kill,length=100ms
disk-errors,start=1s,end=2s,target=one,read=0.01,write=0.01,sync=0.01
disturbance,start=1s,end=2s,target=leader,loss=0.1,duplication=0.1,reordering=0.1,corruption=0.01
disturbance,start=0s,loss=0.2
disturbance,start=0s,loss=0.9999,target=S2
downfall,start=1s,end=4s,by=isolation,after=uniform(0s,5ms),length=300ms,direction=inward,spared=1
drop,at=1s,from=S1,to=S2,nth=2
echo,start=1s,end=2s,target=leader,probability=0.1,delay=uniform(100ms,2s)
expiry,at=1s,target=S1,timer=election%20timer
failed-sync,start=1s,end=2s,target=one
filter,start=1s,end=2s,types=RequestVote+RequestVoteReply,drop=1
filter,start=0s,types=replicate,from=S1,to=S3,drop=0.05
filter,start=0s,to=leader,delay=90s
filter,start=0s,drop=0.5,delay=normal(5ms,1ms)
flapping,start=1s,end=2s,side=one,period=100ms
full-disk,start=1s,end=2s,target=one
heal,at=5s,target=majority+clients
lost-write,start=1s,end=2s,target=one,probability=0.01,settled=true
lying-disk,start=1s,end=2s,target=one
membership,at=1s,members=S1+S2+S4
misdirected-write,start=1s,end=2s,target=one,probability=0.01
one-message,start=1s,end=2s,types=replicate,from=leader,to=followers,nth=2,is=late,after=100ms
one-message,start=0s,from=S1,to=S2,is=lost
one-message,start=0s,from=S1,to=S2,is=repeated,after=1s
partition,start=1s,end=2s,side=leader,other=followers+clients,direction=outward
partition,start=0s,side=leader
partition,start=0s,side=C1,direction=inward
pause,start=1s,end=2s,target=leader
recovery,at=2s,target=S1,of=power
request,at=1s,from=C1,to=S2
restart,start=1s,end=2s,target=all,types=RequestVoteReply,probability=0.1,after=uniform(0s,5ms),length=20ms,rest=100ms
shape,start=1s,end=2s,name=majorities-ring,clients=true
slow-cpu,start=1s,end=2s,target=one,perMessage=exponential(5ms)
slow-disk,start=1s,end=2s,target=one,perSync=exponential(100ms),factor=2
slow-disk,start=0s,target=leader,factor=10
slow-disk,start=0s,target=all,perSync=250us
slow-network,start=1s,end=2s,target=one,latency=20ms
slow-network,start=0s,latency=mixture(lognormal(1ms,0.3),0.01,pareto(20ms,2))
stale-file,start=1s,end=2s,target=one,file=raft-vote-1
stragglers,start=1s,end=2s,probability=0.3,among=3,anyType=true,limit=1000
transfer,at=1s,target=follower
wipe,start=1s,end=2s,target=S3
`

func TestDescriptions(t *testing.T) {
	var table strings.Builder
	var covered []string
	for text := range strings.FieldsSeq(describedFaults) {
		f, err := ParseFault(text)
		require.NoError(t, err, text)
		d := Describe(f)
		assert.Contains(t, d.Long, d.Amount, text)
		assert.Contains(t, d.Long, d.Target, text)
		assert.NotContains(t, d.Short+d.Long, "{", text)
		fmt.Fprintf(&table, "%s\n  short: %s\n  long:  %s, %s\n", text, d.Short, d.Long, d.Time)
		covered = append(covered, f.Kind())
	}
	assert.Equal(t, faultKinds(), slices.Compact(covered), "every kind needs an example")
	requireGolden(t, "descriptions.golden", table.String())
}

func TestDescriptionPreservesUserText(t *testing.T) {
	d := Describe(StaleFile{Target: Leader, File: "{target} one+one 5ms"})
	assert.Equal(t, "updates to file {target} one+one 5ms on the leader are silently lost", d.Long)
}
