package workermodel

import (
	"cmp"
	"errors"
	"fmt"
	"slices"
	"strconv"
	"strings"
	"time"

	"spillway/internal/model"
	"spillway/internal/model/queueing"
	"spillway/internal/model/sim"
	"spillway/internal/profile"
	"spillway/internal/result"
)

var errOwnService = errors.New("a service of your own, whose profile is not simulated; plan it with --rate, --outage or --backlog, from its runs alone")

// Calibration holds the performance of a broker and a database, as measured by earlier runs.
type Calibration struct {
	Database sim.Times     // time from the end of a handler's work to COMMIT, in the fastest run
	Confirm  time.Duration // median confirm latency, in the fastest run
	Stalls   sim.Stalls    // pauses of broker and database, over all runs
	Ceiling  float64       // messages per second at which the broker or the database was saturated; 0 if no run saturated either
	Curve    *queueing.USL // throughput by number of handlers; nil if the runs have too few different numbers of handlers
	MaxRate  float64       // highest throughput of any run, in messages per second
	Spread   float64       // (longest - shortest) / shortest of the runs' mean database times
	Hardware string        // description of the measured machine and servers
	Inbox    string        // inbox.strategy of the runs
	Used     []string      // ids of the runs
	Excluded []string      // excluded runs, with the reasons
	Size     int           // body size of the first run, in bytes

	unstalled           sim.Times          // Database without the stalled commits; empty if no stalls were recorded
	stallLogSpan        time.Duration      // total time covered by the latency logs that Stalls comes from
	queues              int                // queues that share these servers; 0 means one
	CeilingIsLowerBound bool               // Ceiling is the highest measured rate, and the real limit may be higher; see cappedAtMaxRate
	brokerDelay         time.Duration      // part of Confirm that is due to network.broker_delay
	databaseDelay       time.Duration      // part of Database that is due to network.database_delay
	MeasuredProfile     *profile.Profile   // profile of the run that Database comes from
	MaxConnections      int                // the database's max_connections; 0 if unknown
	Throughputs         []model.Throughput // one per run
	curveWorkTime       float64            // mean handler work time in the runs behind Curve, in seconds
}

// commitTimes returns the distribution of database times, excluding stalls.
func (c *Calibration) commitTimes() sim.Times {
	if len(c.unstalled) > 0 {
		return c.unstalled
	}
	return c.Database
}

// Calibrate builds a Calibration from results. It excludes runs that are invalid, lack a metric, or
// ran on different hardware than the first, and lists them in Excluded. A run of a user's service
// is an error. Errors wrap ErrNoMetric or ErrNoRun.
func Calibrate(runs []model.Run) (*Calibration, error) {
	c := &Calibration{}
	var means []float64
	var missing error
	for _, r := range runs {
		id := r.Result.Run.ID
		if r.Profile.Service.Configured() {
			return nil, fmt.Errorf("%w: run %s measured %w", model.ErrNoRun, id, errOwnService)
		}

		if why := c.exclusionReason(r); why != "" {
			c.Excluded = append(c.Excluded, id+": "+why)
			continue
		}

		mean, err := c.addRun(r)
		if errors.Is(err, model.ErrNoMetric) {
			missing = fmt.Errorf("result %s %w", id, err)
			c.Excluded = append(c.Excluded, id+" "+err.Error())
			continue
		}

		if err != nil {
			return nil, fmt.Errorf("result %s: %w", id, err)
		}

		means = append(means, mean)
		c.Used = append(c.Used, id)
	}

	if len(c.Used) == 0 {
		return nil, cmp.Or(missing, fmt.Errorf("%w: %s", model.ErrNoRun, strings.Join(c.Excluded, "; ")))
	}

	c.Spread = (slices.Max(means) - slices.Min(means)) / slices.Min(means)
	c.summariseStalls()
	c.findCeiling()
	return c, nil
}

// exclusionReason returns why r cannot be combined with the runs already added, or "" if it can.
func (c *Calibration) exclusionReason(r model.Run) string {
	hardware := model.HardwareOf(r.Result)
	switch {
	case slices.Contains(c.Used, r.Result.Run.ID):
		return "it is a duplicate, and counts once"
	case r.Result.Verdict == result.Invalid:
		return "its measurement is invalid"
	case r.Result.LacksPercentiles():
		return model.TooFewSamples
	case len(c.Used) == 0:
		return ""
	case hardware != c.Hardware:
		return fmt.Sprintf("it ran on other hardware or servers (%s)", hardware)
	case r.Profile.Inbox.Strategy != c.Inbox:
		return fmt.Sprintf("its inbox.strategy is %s, but that of the first run is %s", r.Profile.Inbox.Strategy, c.Inbox)
	default:
		return ""
	}
}

// addRun adds one run and returns its handlers' mean database time in seconds. It adjusts the run's
// times to the network delays of the first run, so that all runs are comparable.
func (c *Calibration) addRun(r model.Run) (mean float64, err error) {
	if r.Result.Latency.Service == nil || r.Result.Latency.Confirm == nil {
		return 0, fmt.Errorf("%w: latency_seconds.service and latency_seconds.confirm", model.ErrNoMetric)
	}

	database, err := databaseTimes(r)
	if err != nil {
		return 0, err
	}
	if err := c.addStalls(r, database); err != nil {
		return 0, err
	}

	if len(c.Used) == 0 {
		c.Hardware = model.HardwareOf(r.Result)
		c.Inbox = r.Profile.Inbox.Strategy
		c.Size = r.Profile.Load.Size
		c.brokerDelay = effectiveDelay(r.Profile.Network.BrokerDelay)
		c.databaseDelay = databaseDelayOf(r.Profile)
		c.MaxConnections, _ = strconv.Atoi(r.Result.Environment.Postgres.Settings["max_connections"]) // 0 if it is missing
	}

	database = shiftTimes(database, c.databaseDelay-databaseDelayOf(r.Profile))
	if c.Database == nil || database.Mean() < c.Database.Mean() {
		c.Database = database
		c.MeasuredProfile = r.Profile
	}

	confirm := max(model.MinCallTime, usualConfirm(r)+c.brokerDelay-effectiveDelay(r.Profile.Network.BrokerDelay))
	c.Confirm = min(cmp.Or(c.Confirm, confirm), confirm)
	t := model.ThroughputOf(r)
	c.Throughputs = append(c.Throughputs, t)
	c.MaxRate = max(c.MaxRate, t.Rate)
	return database.Mean().Seconds(), nil
}

// ForNetwork returns the calibration adjusted to the network delays of p.
func (c *Calibration) ForNetwork(p *profile.Profile) *Calibration {
	databaseChange := databaseDelayOf(p) - c.databaseDelay
	brokerChange := effectiveDelay(p.Network.BrokerDelay) - c.brokerDelay
	if databaseChange == 0 && brokerChange == 0 {
		return c
	}

	out := *c
	out.databaseDelay = c.databaseDelay + databaseChange
	out.brokerDelay = c.brokerDelay + brokerChange
	out.Curve = nil // it was measured with the other delays
	out.Database = shiftTimes(c.Database, databaseChange)
	out.unstalled = shiftTimes(c.unstalled, databaseChange)
	out.Confirm = max(model.MinCallTime, c.Confirm+brokerChange)
	return &out
}

// usualConfirm returns the time that the broker takes for one message. A backlog is published at once, so its confirms mostly
// wait for each other, and only the fastest shows that time.
func usualConfirm(r model.Run) time.Duration {
	confirms := r.Result.Latency.Confirm
	load := &r.Profile.Load
	if areOfBacklog := load.TotalBacklog() > 0 && float64(confirms.Count) > 2*load.Rate*load.Duration.Seconds(); areOfBacklog {
		return model.Seconds(confirms.Min)
	}
	return model.Seconds(confirms.P50)
}

// brokerLatency returns the confirm latency without the network delay.
func (c *Calibration) brokerLatency() time.Duration {
	return max(model.MinCallTime, c.Confirm-c.brokerDelay)
}

// slowedBy returns the calibration with the servers slowed by a factor. Network delays are unchanged.
func (c *Calibration) slowedBy(by float64) *Calibration {
	out := *c
	out.Ceiling /= by

	if c.Curve != nil {
		curve := *c.Curve
		curve.Single /= by
		out.Curve = &curve
	}

	networkCorrection := -scaleDuration(c.databaseDelay, by-1)
	out.Database = shiftTimes(c.Database.Scaled(by), networkCorrection)
	out.unstalled = shiftTimes(c.unstalled.Scaled(by), networkCorrection)
	out.Confirm = scaleDuration(c.brokerLatency(), by) + c.brokerDelay
	out.Stalls = c.Stalls.Scaled(by)
	return &out
}

// sharedBy returns the calibration for one of several queues that share the servers, and so their
// ceiling, equally.
func (c *Calibration) sharedBy(queues int) *Calibration {
	out := *c
	out.Ceiling /= float64(queues)
	out.queues = max(1, c.queues) * queues
	return &out
}
