package gaterun

import (
	"errors"
	"fmt"
	"math"
	"time"

	"spillway/internal/profile"
	"spillway/internal/result"
	"spillway/internal/result/exit"
	"spillway/internal/traffic"
	"spillway/internal/validate"
	"spillway/loadgen/arrival"
)

var errSmallLoad = errors.New("the load is too small to judge")

// How to change the load of both sides. %s stands for the setting.
const (
	raiseBaseLoad     = "both sides run the base's load, so until a larger one is merged, add --set %s"
	raiseBaselineLoad = "accept a new baseline with %s"
)

// ampleMessages is the size of a suggested load. It leaves room for messages that are shed or not confirmed.
const ampleMessages = validate.MinSamples * 6 / 5

// checkLoadSize returns an error if every run would be invalid for too few samples, so that the gate
// could not pass. remedy is one of the constants above.
func checkLoadSize(l *profile.Load, files traffic.Files, remedy string) error {
	setting := fmt.Sprintf("load.backlog=%d", ampleMessages)
	most := l.Backlog
	switch {
	case l.Closed(): // the broker's speed decides
		return nil
	case !l.BacklogOnly(): // a backlog then counts as warm-up
		shape, err := files.Shape(l)
		if err != nil {
			return nil //nolint:nilerr // the run reports it
		}
		most = maxMeasured(l, shape)
		setting = largerLoad(l, shape)
	}
	if most >= validate.MinSamples {
		return nil
	}
	return exit.Invalid(fmt.Errorf("%w: a run measures at most %s, and needs %d; %s",
		errSmallLoad, result.Plural(int(most), "message"), validate.MinSamples, fmt.Sprintf(remedy, setting)))
}

// maxMeasured returns an upper bound for the arrivals after the warm-up.
func maxMeasured(l *profile.Load, shape arrival.Shape) int64 {
	schedule, err := arrival.FromShape(shape, l.Arrivals, 0)
	if err != nil {
		return math.MaxInt64 // the run reports it
	}
	if l.Arrivals == arrival.Poisson { // only their total is fixed
		return schedule.Total()
	}
	return schedule.Total() - int64(shape.Integral(l.Warmup))
}

// largerLoad returns the setting that gives a load ampleMessages. It keeps the rate, which the service
// may not be able to exceed.
func largerLoad(l *profile.Load, shape arrival.Shape) string {
	measured := shape.Integral(shape.Span()) - shape.Integral(l.Warmup)
	if len(traffic.FileNames(&profile.Profile{Load: *l})) > 0 || measured <= 0 { // a replay does not grow with the duration
		return fmt.Sprintf("load.shape=SHAPE, for a shape with %d arrivals within load.duration", ampleMessages)
	}
	seconds := math.Ceil(l.Duration.Seconds() * ampleMessages / measured)
	return fmt.Sprintf("load.duration=%v", time.Duration(seconds)*time.Second)
}
