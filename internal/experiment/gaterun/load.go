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

// These remedies say how to change the load of both sides. %s stands for the setting.
const (
	raiseBaseLoad     = "both sides run the base's load, so until a larger one is merged, add --set %s"
	raiseBaselineLoad = "accept a new baseline with %s"
)

// ampleMessages is the size of a suggested load. It leaves room for messages that are shed or not confirmed.
const ampleMessages = validate.MinSamples * 6 / 5

// checkLoadSize returns an error if every run would have too few samples for its percentiles, so that the
// gate could not pass. remedy is one of the constants above.
func checkLoadSize(load *profile.Load, files traffic.Files, remedy string) error {
	setting := fmt.Sprintf("load.backlog=%d", ampleMessages)
	maxMessages := load.TotalBacklog()
	switch {
	case load.Closed(): // the broker's speed decides
		return nil
	case !load.BacklogOnly(): // a backlog then counts as warm-up
		shape, err := files.Shape(load)
		if err != nil {
			return nil //nolint:nilerr // the run reports it
		}
		maxMessages = maxMeasured(load, shape)
		setting = largerLoad(load, shape)
	}
	if maxMessages >= validate.MinSamples {
		return nil
	}
	return exit.Invalid(fmt.Errorf("%w: a run measures at most %s, and needs %d; %s",
		errSmallLoad, result.Plural(int(maxMessages), "message"), validate.MinSamples, fmt.Sprintf(remedy, setting)))
}

// maxMeasured returns an upper bound for the arrivals after the warm-up.
func maxMeasured(load *profile.Load, shape arrival.Shape) int64 {
	schedule, err := arrival.FromShape(shape, load.Arrivals, 0)
	if err != nil {
		return math.MaxInt64 // the run reports it
	}
	if load.Arrivals == arrival.Poisson { // only their total is fixed
		return schedule.Total()
	}
	return schedule.Total() - int64(shape.Integral(load.Warmup))
}

// largerLoad returns the setting that gives a load ampleMessages. It keeps the rate, which the service
// may not be able to exceed.
func largerLoad(load *profile.Load, shape arrival.Shape) string {
	measured := shape.Integral(shape.Span()) - shape.Integral(load.Warmup)
	if len(traffic.FileNames(&profile.Profile{Load: *load})) > 0 || measured <= 0 { // a replay does not grow with the duration
		return fmt.Sprintf("load.shape=SHAPE, for a shape with %d arrivals within load.duration", ampleMessages)
	}
	seconds := math.Ceil(load.Duration.Seconds() * ampleMessages / measured)
	return fmt.Sprintf("load.duration=%v", time.Duration(seconds)*time.Second)
}
