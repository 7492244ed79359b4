package sim

import "math"

// The functions in this file return bit-identical results on every processor, matching those of
// package math on amd64. On other processors, package math may use a different algorithm, or the
// compiler may emit fused multiply-add instructions, which round differently. The explicit float64
// conversions prevent such fusing here.

// exp returns e to the power of x. After range reduction, it evaluates a Taylor series for x/16 and
// squares the result four times. The intermediate values are stored minus one to preserve precision
// (Shibata, "Efficient Evaluation Methods of Elementary Functions Suitable for SIMD Computation",
// 2010).
func exp(x float64) float64 {
	const (
		high = 0.69314718055966295651160180568695068359375 // ln 2 = high + low
		low  = 0.28235290563031577122588448175013436025525412068e-12
	)
	if x > 709.78 {
		return math.Inf(1)
	}
	if x < -700 {
		return 0
	}
	power := math.RoundToEven(x * (1 / math.Ln2))
	x = math.FMA(-power, low, math.FMA(-power, high, x)) / 16
	sum := math.FMA(x, 1./40320, 1./5040)
	sum = math.FMA(x, sum, 1./720)
	sum = math.FMA(x, sum, 1./120)
	sum = math.FMA(x, sum, 1./24)
	sum = math.FMA(x, sum, 1./6)
	sum = math.FMA(x, sum, 1./2)
	sum = math.FMA(x, sum, 1)
	x = float64(x * sum)
	x = float64(x * (x + 2))
	x = float64(x * (x + 2))
	x = float64(x * (x + 2))
	return scale(math.FMA(x, x+2, 1), int(power))
}

// scale returns x × 2^power. The value of x must be close to 1.
func scale(x float64, power int) float64 {
	if power > 1023 {
		return math.Ldexp(x, power)
	}
	return x * math.Float64frombits(uint64(power+1023)<<52)
}

// log returns the natural logarithm of a positive number. With x = 2^k (1+f) and s = f/(2+f), the
// result is k ln 2 + 2s plus a correction that is computed from a polynomial in s² (see FreeBSD's
// e_log.c).
func log(x float64) float64 {
	const high, low = 6.93147180369123816490e-01, 1.90821492927058770002e-10 // ln 2 = high + low
	fraction, exponent := math.Frexp(x)
	if fraction < math.Sqrt2/2 {
		fraction, exponent = 2*fraction, exponent-1
	}
	f, k := fraction-1, float64(exponent)
	s := f / (2 + f)
	s2 := float64(s * s)
	s4 := float64(s2 * s2)
	odd := float64(s4*1.479819860511658591e-01) + 1.818357216161805012e-01
	odd = float64(s4*(float64(s4*odd)+2.857142874366239149e-01)) + 6.666666666666735130e-01
	even := float64(s4*(float64(s4*1.531383769920937332e-01)+2.222219843214978396e-01)) + 3.999999999940941908e-01
	rest := float64(s2*odd) + float64(s4*even)
	half := float64(0.5 * f * f)
	return float64(k*high) - ((half - (float64(s*(half+rest)) + float64(k*low))) - f)
}

// cos returns the cosine of an angle between 0 and 2π. It reduces the angle to the range [-π/4,
// π/4] and evaluates a polynomial approximation (see sin.c in Moshier's Cephes library).
func cos(x float64) float64 {
	octant := int(x * (4 / math.Pi))
	octant += octant & 1
	turns := float64(octant)
	// π/4 is split into three terms so that the products are exact.
	x = x - float64(turns*7.85398125648498535156e-1) - float64(turns*3.77489470793079817668e-8) - float64(turns*2.69515142907905952645e-15)
	x2 := float64(x * x)
	var y float64
	if octant&3 == 2 {
		y = x + float64(float64(x*x2)*horner(x2, 1.58962301576546568060e-10, -2.50507477628578072866e-8, 2.75573136213857245213e-6,
			-1.98412698295895385996e-4, 8.33333333332211858878e-3, -1.66666666666666307295e-1))
	} else {
		y = 1 - float64(0.5*x2) + float64(float64(x2*x2)*horner(x2, -1.13585365213876817300e-11, 2.08757008419747316778e-9,
			-2.75573141792967388112e-7, 2.48015872888517045348e-5, -1.38888888888730564116e-3, 4.16666666666665929218e-2))
	}
	if octant == 2 || octant == 4 {
		return -y
	}
	return y
}

// horner evaluates a polynomial of degree five using Horner's method. It is unrolled because the
// loop overhead would exceed the cost of the arithmetic.
func horner(x, c5, c4, c3, c2, c1, c0 float64) float64 {
	sum := float64(c5*x) + c4
	sum = float64(sum*x) + c3
	sum = float64(sum*x) + c2
	sum = float64(sum*x) + c1
	return float64(sum*x) + c0
}

// reciprocalPower returns x to the power of -y, where x is between 0 and 1 and y is positive. It
// uses repeated squaring for the integer part of y, and exp and log for the fractional part.
func reciprocalPower(x, y float64) float64 {
	whole, part := math.Modf(y)
	if part > 0.5 {
		whole, part = whole+1, part-1
	}
	if whole >= 1<<40 {
		return math.Inf(1)
	}
	product, exponent := 1.0, 0
	if part != 0 {
		product = exp(part * log(x))
	}
	square, squareExponent := math.Frexp(x)
	for n := int64(whole); n != 0; n >>= 1 {
		if squareExponent < -1<<12 {
			return math.Inf(1)
		}
		if n&1 == 1 {
			product, exponent = product*square, exponent+squareExponent
		}
		square, squareExponent = square*square, 2*squareExponent
		if square < 0.5 {
			square, squareExponent = 2*square, squareExponent-1
		}
	}
	return math.Ldexp(1/product, -exponent)
}
