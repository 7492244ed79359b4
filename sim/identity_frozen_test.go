package sim

import (
	"testing"

	"github.com/stretchr/testify/require"
)

// inherited is a user-defined fault that inherits its String method.
type inherited struct{ Fault }

// extended is a user-defined fault whose description includes that of the embedded fault.
type extended struct{ Partition }

func (f extended) String() string { return "cable cut: " + f.Partition.String() }

// overridden is a user-defined fault with an unrelated description.
type overridden struct{ *Wipe }

func (f overridden) String() string { return "fire in " + string(f.Target) + ", " + f.Span.String() }

// TestIdentityOfEveryKind checks the identity hash of every kind of fault, covering each variant of
// the text that is hashed. Never update the expected values, because a different identity changes
// every run that contains the fault.
func TestIdentityOfEveryKind(t *testing.T) {
	span, open, at := Between(ms, 1500*ms), Between(ms, 0), At(2*ms)
	delay, mixed := Constant(ms), Mixture(Uniform(ms, 3*ms), 0.01, Pareto(ms, 1.5))
	tests := []struct {
		want  uint64
		fault Fault
	}{
		{0xb545b1f03502eb59, Crash{Span: span, Target: All}},
		{0x666afb0b3d42beb3, Crash{Span: open, Target: AnyOne}},
		{0x8e9cc78c694ad7bf, Pause{Span: span, Target: Leader}},
		{0x47cb736f2b8fa3b2, SlowCPU{Span: span, Target: All, PerMessage: delay}},
		{0xa1bba99f67182b57, Wipe{Span: span, Target: AnyOne}},
		{0x0235c68a8e39c005, CrashPoint{Span: span, Target: All, By: ByKill, After: "a.go:1", Call: 2, Length: 5}},
		{0x105268ebb1527764, Downfall{Span: span, By: ByCrash, After: delay, Length: mixed}},
		{0xc18b53b4a45aab01, Downfall{Span: span, By: ByPause, Length: delay}},
		{0x3be70f1e501906a3, Downfall{Span: span, By: ByIsolation, Length: delay}},
		{0x56971814c7e8a886, Downfall{Span: span, By: ByIsolation, Length: delay, Spared: 2, Direction: Inward}},
		{0xdeb43d74ad9c6573, Restart{Span: span, Target: All, Probability: 0.1, Length: delay}},
		{0x072679231c92b4da, Restart{Span: span, Target: "S1", Types: "Vote", Probability: 1, After: mixed, Length: delay, Rest: 5}},
		{0x221d2a996051767c, ClockSkew{Span: span, Target: All, By: -5}},
		{0x4959d05a1b08fbfa, ClockDrift{Span: span, Target: All, Rate: 0.05}},
		{0x76d84450b7364f54, ClockStrobe{Span: span, Target: All, By: 5, Every: 7}},
		{0x652c329d16573069, ClockJump{Instant: at, Target: All, By: 5}},
		{0x510a56008b51fba5, Partition{Span: span, Side: AnyOne}},
		{0xc994e3fc10f8f7df, Partition{Span: span, Side: "S1", Other: All, Direction: Outward}},
		{0x2a0e5ddd64cd77c3, Partition{Span: span, Side: "S1", Other: "S2", Direction: Inward}},
		{0x803774d9cb869af8, Flapping{Partition: Partition{Span: span, Side: AnyOne}, Period: 5}},
		{0x05e5dec7b938752b, Flapping{Partition: Partition{Span: open, Side: "S1", Other: "S2", Direction: Outward}, Period: 5}},
		{0x2629fec5dca10c53, Shape{Span: span, Name: Bridge}},
		{0x701a06ada16447c7, Shape{Span: span, Name: Halves, Clients: true}},
		{0x65293d23a2c0a360, ConstrainedElection{Span: span, Lag: 5}},
		{0x07d43bd1c72bb388, ConstrainedElection{Span: span, Lag: 5, Clients: true}},
		{0x437ed9e74b267e00, Disturbance{Span: span, Loss: 0.1, Duplication: 0.2, Reordering: 0.3}},
		{0x93c5e596e19a964f, Disturbance{Span: span, Target: All, Corruption: 1e-7}},
		{0x8d06f8d5ee4039db, SlowNetwork{Span: span, Latency: Normal(2*ms, ms)}},
		{0x6b32b5ef9eb5bafd, SlowNetwork{Span: span, Target: AnyOne, Latency: LogNormal(ms, 0.5)}},
		{0x2119e2b4b880a11b, SlowNetwork{Span: span, Latency: Exponential(ms)}},
		{0xb648f8599147d798, Bandwidth{Span: span, BytesPerSecond: 1000}},
		{0x87db517da44a1a3d, Bandwidth{Span: span, Target: "S1", BytesPerSecond: 1}},
		{0xfdcad508151b0a62, Clog{Span: span, From: AnyOne, To: All}},
		{0x06273b447661f385, Filter{Span: span, Drop: 1}},
		{0xdc55b89fbc58d563, Filter{Span: span, Types: "Vote", From: All, Delay: delay}},
		{0x34c8fb7edde8c43a, Filter{Span: span, From: "S1", To: AnyOne, Drop: 0.5, Delay: delay}},
		{0x840c5b8baa1f1273, Echo{Span: span, Probability: 0.1, Delay: delay}},
		{0xa412ec1dc1d05933, Echo{Span: span, Target: All, Probability: 1, Delay: mixed}},
		{0x55a15d4e48b2ccfe, BareQuorums{Span: span, Probability: 0.5}},
		{0x1753a4816430f04e, BareQuorums{Span: span, Probability: 1, Quorum: 1}},
		{0x4e3c8180e5abc3ff, BareQuorums{Span: span, Probability: 1, Types: "Vote", Quorum: 2}},
		{0x8eb7d25c51bbd6db, BareQuorums{Span: span, Probability: 1, Quorum: 3, Within: 5}},
		{0xba4e4c16c6f08140, Stragglers{Span: span, Probability: 0.5}},
		{0x7a6d9fd4213f04b0, Stragglers{Span: span, Probability: 1, Among: 3, AnyType: true, Limit: 7}},
		{0xc370c8437ba99d0c, OneMessage{Span: span, From: AnyOne, To: All, Is: Lost}},
		{0x6d136f7b83878ac0, OneMessage{Span: span, Types: "Vote", From: "S1", To: "S2", Nth: 1, Is: Late, After: 5}},
		{0x0b112638d933752a, OneMessage{Span: span, From: "S1", To: "S2", Nth: 2, Is: Repeated, After: 5}},
		{0x48d4de849ce0e121, SlowDisk{Span: span, Target: All, PerSync: delay}},
		{0xd605b28adb27f2ff, SlowDisk{Span: span, Target: "S1", Factor: 2}},
		{0xf1e3ede79332f027, FullDisk{Span: span, Target: All}},
		{0xb5e5d3326509b9f9, DiskErrors{Span: span, Target: All, Read: 0.1, Write: 0.2, Sync: 0.3}},
		{0x47cb267d450871e7, FailedSync{Span: span, Target: All}},
		{0x80554db429f01ba2, LyingDisk{Span: span, Target: All}},
		{0xc7a044b9209b7232, LostWrite{Span: span, Target: All, Probability: 0.1}},
		{0xceefc268d06fcec2, LostWrite{Span: span, Target: "S1", Probability: 1, Settled: true}},
		{0x4448311f7fcf73f0, MisdirectedWrite{Span: span, Target: All, Probability: 0.1}},
		{0xa4b9b604ae26f5dc, MisdirectedWrite{Span: span, Target: "S1", Probability: 1, Settled: true}},
		{0x3299762b44b4da4c, StaleFile{Span: span, Target: All, File: "vote"}},
		{0xf7e9b40e699b191c, BitRot{Instant: at, Target: All}},
		{0xafd46cd940e80a7a, BitRot{Instant: at, Target: "S1", File: "log", Settled: true}},
		{0x077028d9b31ee571, Heal{Instant: at, Target: All}},
		{0x4f3a7adf5b652bcb, Recovery{Instant: at, Target: All, Of: PartPower}},
		{0x692db7fdafba0e74, Recovery{Instant: at, Target: "S1", Of: PartDisk}},
		{0x30f7405de5e24645, Recovery{Instant: at, Target: "S1", Of: PartClock}},
		{0xf7f13826bb416012, Recovery{Instant: at, Target: "S1", Of: PartLinks}},
		{0x39865e94a4e3204a, Recovery{Instant: at, Target: "S1", Of: PartLinks, To: All}},
		{0xd0ea5e00976cca76, Expiry{Instant: at, Target: AnyOne}},
		{0x1e79c7a5e65ee59b, Expiry{Instant: at, Target: "C1"}},
		{0x845d2f6b6b62f28f, Expiry{Instant: at, Target: "C1", Timer: "retry timer"}},
		{0xe78b10b010071479, Request{Instant: at, From: "C1"}},
		{0xa77ce8423efa9f84, Request{Instant: at, From: "C1", To: AnyOne}},
		{0x6d4fcc384f9ce055, Drop{Instant: at, From: AnyOne, To: All, Nth: 2}},
		{0x4538e66c32048e22, Action{Instant: at, Target: "C1", Do: "publish+topic+key"}},
		{0x2115c18a6105d448, Added{Instant: at}},
		{0x879c99389a41aeed, Transfer{Instant: at, Target: AnyOne}},
		{0xe29be103ddb27a05, Membership{Instant: at, Members: "S1+S2+S4"}},

		// User-defined faults that build on a built-in fault.
		{0xb5698469a1cf8dd1, &Crash{Span: span, Target: All}},
		{0x759fb620123478a5, inherited{inherited{Flapping{Partition: Partition{Span: span, Side: "S1"}, Period: 5}}}},
		{0x5198548302f3ba3b, &extended{Partition{Span: span, Side: "S1"}}},
		{0x973a492f1a234e45, overridden{&Wipe{Span: span, Target: All}}},
	}
	pinned := make(map[string]bool)
	for _, test := range tests {
		require.Equal(t, test.want, identity(test.fault), "%#v", test.fault)
		pinned[test.fault.Kind()] = true
		if isBuiltIn(test.fault) {
			require.Equal(t, hashedText(test.fault), hashedText(inherited{test.fault}), "%#v", test.fault)
		}
	}
	for _, kind := range faultKinds() {
		require.True(t, pinned[kind], "add a %s fault to this test", kind)
	}
}
