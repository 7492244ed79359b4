package sim

import (
	"bytes"
	"math"
	"reflect"
	"runtime"
	"slices"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"quorumlab/internal/testing/testflags"
)

// TestDistributionQuantiles compares a large sample with the distribution's quantile function.
// Each quantile must be within five standard deviations of its expected rank.
func TestDistributionQuantiles(t *testing.T) {
	testflags.OnlySlow(t)
	normalQuantile := func(p float64) float64 { return math.Sqrt2 * math.Erfinv(2*p-1) }
	tests := []struct {
		of       Distribution
		quantile func(p float64) float64 // in milliseconds
	}{
		{Uniform(2*ms, 6*ms), func(p float64) float64 { return 2 + 4*p }},
		{Normal(10*ms, 2*ms), func(p float64) float64 { return 10 + 2*normalQuantile(p) }},
		{LogNormal(3*ms, 0.5), func(p float64) float64 { return 3 * math.Exp(0.5*normalQuantile(p)) }},
		{Exponential(4 * ms), func(p float64) float64 { return -4 * math.Log(1-p) }},
		{Pareto(2*ms, 1.5), func(p float64) float64 { return 2 * math.Pow(1-p, -1/1.5) }},
		{Mixture(Uniform(0, ms), 0.2, Uniform(ms, 5*ms)), func(p float64) float64 {
			if p < 0.8 {
				return p / 0.8
			}
			return 1 + 4*(p-0.8)/0.2
		}},
	}
	for _, test := range tests {
		t.Run(test.of.String(), func(t *testing.T) {
			const n = 20_000
			samples := sampled(test.of, n)
			for _, p := range []float64{0.01, 0.1, 0.25, 0.5, 0.75, 0.9, 0.99, 0.999} {
				limit := time.Duration(test.quantile(p) * float64(ms))
				below, _ := slices.BinarySearch(samples, limit)
				requireRate(t, p, below, n)
			}
		})
	}
}

func TestDistributionMeans(t *testing.T) {
	testflags.OnlySlow(t)
	tests := []struct {
		of   Distribution
		mean float64 // in milliseconds
	}{
		{Distribution{}, 0},
		{Constant(7 * ms), 7},
		{Uniform(2*ms, 6*ms), 4},
		{Uniform(2*ms, 2*ms), 2},
		{Normal(10*ms, 2*ms), 10},
		{Normal(10*ms, 0), 10},
		{LogNormal(3*ms, 0.5), 3 * math.Exp(0.5*0.5/2)},
		{LogNormal(3*ms, 0), 3},
		{Exponential(4 * ms), 4},
		{Pareto(2*ms, 3), 3},
		{Mixture(Constant(2*ms), 0.25, Exponential(6*ms)), 3},
	}
	for _, test := range tests {
		t.Run(test.of.String(), func(t *testing.T) {
			const n = 20_000
			var sum float64
			for _, s := range sampled(test.of, n) {
				sum += s.Seconds() * 1000
			}
			require.InEpsilon(t, 1+test.mean, 1+sum/n, 0.02)
		})
	}
}

// sampled returns samples in ascending order.
func sampled(d Distribution, n int) []time.Duration {
	s := streamOf(1, 2, 3)
	samples := make([]time.Duration, n)
	for i := range samples {
		samples[i] = d.sample(&s)
	}
	slices.Sort(samples)
	return samples
}

// TestDistributionBounds checks that samples are never negative and never overflow,
// whatever the parameters.
func TestDistributionBounds(t *testing.T) {
	const year = 365 * 24 * time.Hour
	tests := []struct {
		of        Distribution
		low, high time.Duration
	}{
		{Constant(5 * ms), 5 * ms, 5 * ms},
		{Uniform(5*ms, 6*ms), 5 * ms, 6 * ms},
		{Normal(ms, 10*ms), 0, year},
		{LogNormal(5*ms, 10), 0, year},
		{LogNormal(0, 1e9), 0, year},
		{Exponential(0), 0, 0},
		{Pareto(5*ms, 0.001), 5 * ms, year},
		{Mixture(Constant(ms), 0.5, Pareto(5*ms, 0.001)), ms, year},
		{Constant(math.MaxInt64), year, year},
		{Uniform(math.MaxInt64-1, math.MaxInt64), year, year},
		{Normal(math.MaxInt64, math.MaxInt64), 0, year},
		{Exponential(math.MaxInt64), 0, year},
	}
	for _, test := range tests {
		t.Run(test.of.String(), func(t *testing.T) {
			require.NoError(t, test.of.Validate())
			samples := sampled(test.of, 5000)
			require.GreaterOrEqual(t, samples[0], test.low)
			require.LessOrEqual(t, samples[len(samples)-1], test.high)
		})
	}
	require.Zero(t, sampled(Normal(ms, 10*ms), 5000)[0], "samples must be clamped to zero")
	require.Equal(t, year, sampled(Pareto(5*ms, 0.001), 5000)[4999], "samples must be capped at a year")
}

func TestDistributionValidate(t *testing.T) {
	tests := []struct {
		of   Distribution
		want string // substring of the error message
	}{
		{Constant(-1), "constant(-1ns): parameters must be finite and non-negative"},
		{Uniform(-ms, ms), "non-negative"},
		{Uniform(2*ms, ms), "uniform(2ms,1ms): the upper bound is less than the lower bound"},
		{Normal(ms, -1), "non-negative"},
		{LogNormal(ms, -0.5), "non-negative"},
		{LogNormal(ms, math.NaN()), "finite"},
		{LogNormal(ms, math.Inf(1)), "finite"},
		{Exponential(-ms), "non-negative"},
		{Pareto(0, 1), "minimum and alpha must be positive"},
		{Pareto(ms, 0), "pareto(1ms,0): minimum and alpha must be positive"},
		{Pareto(ms, math.Inf(1)), "finite"},
		{Mixture(Constant(ms), 1.5, Constant(ms)), "tail probability: 1.5 is not a probability between 0 and 1"},
		{Mixture(Constant(ms), math.NaN(), Constant(ms)), "tail probability: NaN is not a probability"},
		{Mixture(Uniform(2*ms, ms), 0.1, Constant(ms)), "uniform(2ms,1ms): the upper bound"},
		{Mixture(Constant(ms), 0.1, Pareto(0, 1)), "pareto(0s,1): minimum and alpha"},
	}
	for _, test := range tests {
		require.ErrorContains(t, test.of.Validate(), test.want)
	}
	require.NoError(t, Distribution{}.Validate())
	require.NoError(t, Uniform(ms, ms).Validate())
	require.NoError(t, Pareto(ms, 0.5).Validate())
}

func TestDistributionString(t *testing.T) {
	tests := map[string]Distribution{
		"constant(0s)":        {},
		"constant(1.5ms)":     Constant(1500 * us),
		"uniform(1ms,2ms)":    Uniform(ms, 2*ms),
		"normal(5ms,1ms)":     Normal(5*ms, ms),
		"lognormal(1ms,0.25)": LogNormal(ms, 0.25),
		"exponential(10ms)":   Exponential(10 * ms),
		"pareto(1ms,1.5)":     Pareto(ms, 1.5),
		"lognormal(1ms,0)":    LogNormal(ms, 0),
		"mixture(uniform(1ms,2ms),0.001,pareto(100ms,1.1))": Mixture(Uniform(ms, 2*ms), 0.001, Pareto(100*ms, 1.1)),
	}
	for want, d := range tests {
		require.Equal(t, want, d.String())
		var read Distribution
		require.NoError(t, read.UnmarshalText([]byte(want)))
		require.True(t, d == read, want)
	}
	require.Equal(t, Constant(ms), Mixture(Constant(ms), 0, Constant(2*ms)), "a mixture with a tail probability of zero must equal its body")
}

// TestRandomNumbersPerSample checks how many random numbers each distribution consumes for
// one sample.
func TestRandomNumbersPerSample(t *testing.T) {
	tests := []struct {
		of    Distribution
		draws int
	}{
		{Constant(ms), 0}, {Uniform(0, ms), 1}, {Normal(ms, ms), 2},
		{LogNormal(ms, 1), 2}, {Exponential(ms), 1}, {Pareto(ms, 1), 1},
		{Mixture(Constant(ms), 1, Normal(ms, ms)), 3}, {Mixture(Uniform(0, ms), 1e-12, Normal(ms, ms)), 2},
	}
	for _, test := range tests {
		s, want := stream(1), stream(1)
		test.of.sample(&s)
		for range test.draws {
			want.Uint64()
		}
		require.Equal(t, want, s, test.of.String())
	}
}

func TestNestedMixturePanics(t *testing.T) {
	mixture := Mixture(Constant(ms), 0.1, Constant(2*ms))
	require.Panics(t, func() { Mixture(mixture, 0.1, Constant(ms)) })
	require.Panics(t, func() { Mixture(Constant(ms), 0.1, mixture) })
}

// TestMixturePreservesSamplesOutsideTail checks that adding a tail to a distribution changes only
// the samples that the tail replaces.
func TestMixturePreservesSamplesOutsideTail(t *testing.T) {
	body, mixed, replaced := Exponential(ms), Mixture(Exponential(ms), 0.1, Constant(time.Hour)), 0
	const n = 10_000
	for seed := range uint64(n) {
		s, again := streamOf(seed), streamOf(seed)
		if sample := mixed.sample(&s); sample == time.Hour {
			replaced++
		} else {
			require.Equal(t, body.sample(&again), sample)
		}
	}
	requireRate(t, 0.1, replaced, n)
}

func TestDistributionRejectsInvalidText(t *testing.T) {
	tests := map[string]string{
		"":                                      "is not a distribution such as",
		"soon":                                  "is not a distribution such as",
		"uniform(1ms":                           "is not a distribution such as",
		"uniform(1ms)":                          "want constant(d), uniform(d,d)",
		"gamma(1ms,2)":                          "want constant(d)",
		"uniform(1ms,2)":                        `missing unit in duration "2"`,
		"pareto(1ms,2ms)":                       `parsing "2ms"`,
		"uniform(2ms,1ms)":                      "the upper bound is less than the lower bound",
		"mixture(1ms,0.1)":                      "is not a mixture such as",
		"mixture(1ms,0.1,2ms":                   "is not a mixture such as",
		"mixture(1ms,2ms,3ms)":                  `"2ms" in "mixture(1ms,2ms,3ms)" is not a number`,
		"mixture(1ms,2,3ms)":                    "tail probability: 2 is not a probability",
		"mixture(1ms,0.1,soon)":                 "is not a distribution such as",
		"mixture(soon,0.1,1ms)":                 "is not a distribution such as",
		"mixture(1ms,0.1,mixture(1ms,0.1,1ms))": "or mixture(m,x,m)",
	}
	for text, want := range tests {
		require.ErrorContains(t, new(Distribution).UnmarshalText([]byte(text)), want, text)
	}
}

// FuzzDistribution checks that every accepted input parses to a valid distribution that
// survives a round trip through String.
func FuzzDistribution(f *testing.F) {
	for _, seed := range []string{"1ms", "constant(0)", "uniform(1ms, 2ms)", "normal(5ms,1ms)", "lognormal(1ms,0)", "exponential(1h)",
		"pareto(1ms,1.5)", "mixture(uniform(0s,1ms),1e-3,pareto(1s,2))", "constant(2562047h47m16.854775807s)", "mixture(,,)", "uniform((,))"} {
		f.Add(seed)
	}
	f.Fuzz(func(t *testing.T, text string) {
		var d, again Distribution
		if d.UnmarshalText([]byte(text)) != nil {
			return
		}
		require.NoError(t, d.Validate())
		require.NoError(t, again.UnmarshalText([]byte(d.String())), d.String())
		require.Equal(t, d, again)
	})
}

func TestMedianAndP99AgreeWithSamples(t *testing.T) {
	for _, d := range []Distribution{Constant(ms), Uniform(ms, 3*ms), Normal(5*ms, ms), LogNormal(ms, 0.5), Exponential(ms), Pareto(ms, 3)} {
		var s stream
		samples := make([]time.Duration, 20_000)
		for i := range samples {
			samples[i] = d.sample(&s)
		}
		slices.Sort(samples)
		median, p99 := d.Typical()
		require.InEpsilon(t, samples[10_000], median, 0.05, "%v", d)
		require.InEpsilon(t, samples[19_800], p99, 0.05, "%v", d)
	}
}

// TestMathFunctionsArePortable checks that the package's math functions return the same bits on
// every architecture, by comparing hashes of many results with hashes recorded on amd64.
func TestMathFunctionsArePortable(t *testing.T) {
	s := stream(1)
	var hashes [4]fingerprint
	for range 100_000 {
		u := s.float()
		for i, y := range []float64{exp(40 * (u - 0.5)), log(1 - u), cos(2 * math.Pi * u), reciprocalPower(1-u, 5*s.float())} {
			hashes[i].mix(0, 0, math.Float64bits(y))
		}
	}
	assert.Equal(t, [4]fingerprint{0x21b25788423bdffa, 0xf8f12bc4aeb9f70b, 0x3e04e57d2a2a2787, 0x377b4db1b6f003ed}, hashes)
}

// TestMathFunctionsMatchStandardLibrary compares the package's math functions with package math.
// They implement the algorithms that package math uses on amd64, so on that architecture they must
// match exactly.
func TestMathFunctionsMatchStandardLibrary(t *testing.T) {
	s := stream(2)
	same := func(want, got float64) {
		t.Helper()
		require.InEpsilon(t, want, got, 1e-14)
	}
	if runtime.GOARCH == "amd64" {
		same = func(want, got float64) {
			t.Helper()
			if want != got { // require.Equal would dominate the running time
				t.Fatalf("got %v, want %v", got, want)
			}
		}
	}
	for range testflags.Amount(20_000, 200_000) {
		u, v := s.float(), s.float()
		same(math.Exp(100*(u-0.5)), exp(100*(u-0.5)))
		same(math.Log(1-u/2), log(1-u/2))
		same(math.Log(u+1e-9), log(u+1e-9))
		same(math.Cos(2*math.Pi*u), cos(2*math.Pi*u))
		same(math.Pow(1-u, -20*v), reciprocalPower(1-u, 20*v))
	}
	assert.Equal(t, math.Inf(1), exp(1e9))
	assert.Zero(t, exp(-1e9))
	assert.Equal(t, math.Inf(1), reciprocalPower(0.1, 1e300))
	assert.Equal(t, 1.0, reciprocalPower(1, 0.3))
}

func BenchmarkLogNormal(b *testing.B) {
	d, s := LogNormal(ms, 0.3), stream(1)
	for b.Loop() {
		d.sample(&s)
	}
}

// A zero delay must survive saving, whether it is explicit or omitted, and both forms must produce
// the same run.
func TestZeroDelayInFaultsRoundTrips(t *testing.T) {
	fields := 0
	for _, example := range faultsOfEveryKind(t) {
		for _, field := range fieldsOf(reflect.TypeOf(example)) {
			if _, ok := field.of(example).(Distribution); !ok {
				continue
			}
			fields++
			with := func(d Distribution) Fault {
				return editCopy(example, func(v reflect.Value) { v.FieldByIndex(field.index).Set(reflect.ValueOf(d)) })
			}
			omitted, explicit := with(Distribution{}), with(Constant(0))
			require.Equal(t, identity(omitted), identity(explicit), omitted)
			require.Equal(t, omitted.String(), explicit.String())
			require.Equal(t, omitted.validate(), explicit.validate())
			if omitted.validate() != nil {
				continue
			}
			for _, f := range []Fault{omitted, explicit} {
				parsed, err := ParseFault(FaultText(f))
				require.NoError(t, err)
				require.Equal(t, f, parsed)
				saved, err := Schedule{f}.MarshalJSON()
				require.NoError(t, err)
				read, err := ReadSchedule(bytes.NewReader(saved))
				require.NoError(t, err)
				require.Equal(t, Schedule{f}, read)
			}
		}
	}
	require.Positive(t, fields)
}
