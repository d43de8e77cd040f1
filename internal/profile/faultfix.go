package profile

import (
	"fmt"
	"math"
	"time"
)

// faultShare is the part of the load by whose end a suggested fix has the faults end. The rest lets the
// system recover under load, as in the profile outage.
const faultShare = 0.6

// offerFaultFixes adds fixes to the problem of the fault at path, which ends after the load. It offers
// none if the file alone is at fault, since then the file should change.
func (v *validator) offerFaultFixes(path string) {
	shortLoad := v.d.overridden("load.duration")
	if !shortLoad && !v.d.overridden(path+".from") && !v.d.overridden(path+".for") {
		return
	}
	var end time.Duration
	for _, f := range v.Faults {
		end = max(end, f.From+f.For)
	}
	if shortLoad {
		v.d.offerFix(v.scaledFaults(faultShare * v.Load.Duration.Seconds() / end.Seconds())...)
	}
	v.d.offerFix(setTo("load.duration", time.Duration(math.Ceil(end.Seconds()/faultShare))*time.Second))
}

// scaledFaults returns the overrides that multiply the times of all faults by factor, except the times
// that are overridden already. They also remove the file's thresholds, which expect the longer faults.
func (v *validator) scaledFaults(factor float64) (sets []Set) {
	step := time.Second
	for _, f := range v.Faults {
		for step > time.Millisecond && factor*float64(f.For) < 2*float64(step) {
			step /= 10
		}
	}
	scale := func(d time.Duration) time.Duration { return time.Duration(factor * float64(d)).Round(step) }
	shortened := false
	for i, f := range v.Faults {
		if path := fmt.Sprintf("faults.%d.from", i); !v.d.overridden(path) && scale(f.From) != f.From {
			sets = append(sets, setTo(path, scale(f.From)))
		}
		if path := fmt.Sprintf("faults.%d.for", i); !v.d.overridden(path) {
			sets = append(sets, setTo(path, scale(f.From+f.For)-scale(f.From))) // rounded ends cannot make faults overlap
			shortened = true
		}
	}
	if shortened && len(v.Thresholds) > 0 && !v.d.overridden("thresholds") {
		sets = append(sets, setTo("thresholds", "[]"))
	}
	return sets
}
