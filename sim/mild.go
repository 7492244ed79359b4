package sim

import "time"

// isMild reports whether a fault only makes its machines slow. Beyond these limits, it is as good as a
// partition or a crash.
func isMild(a *activeFault) bool {
	const (
		mostLoss       = 0.5
		leastBandwidth = 1000
		mostFactor     = 1000
	)
	switch f := a.fault.(type) {
	case Disturbance:
		return either(f.Loss, f.Corruption) <= mostLoss
	case Filter:
		return f.Drop <= mostLoss && isShort(f.Delay)
	case SlowNetwork:
		return isShort(f.Latency)
	case SlowCPU:
		return isShort(f.PerMessage)
	case SlowDisk:
		return isShort(f.PerSync) && f.Factor <= mostFactor
	case Bandwidth:
		return f.BytesPerSecond >= leastBandwidth
	case ClockDrift:
		return f.Rate >= -0.5 && f.Rate <= 1
	case Echo, ClockSkew:
		return true
	}
	return false
}

func isShort(delay Distribution) bool {
	median, _ := delay.Typical()
	return median <= time.Second
}
