package plan

import (
	"cmp"
	"errors"
	"fmt"
	"math"
	"slices"
	"strconv"
	"strings"
	"time"

	"spillway/internal/analysis/plan/queueing"
	"spillway/internal/analysis/plan/sim"
	"spillway/internal/profile"
	"spillway/internal/result"
)

// Errors of Calibrate. Both mean that there is nothing to plan from.
var (
	// ErrNoMetric is returned for a result without a measure that a plan is made of.
	ErrNoMetric = errors.New("has no samples of a measure that a plan needs")
	// ErrNoRun is returned when no result is left whose measurement can be trusted.
	ErrNoRun = errors.New("no result to plan from")

	errOtherBroker = errors.New("NATS JetStream, and plans know how RabbitMQ brings retries back; `spillway search` finds the load and the outage that a broker bears")
	errOwnService  = errors.New("a service of your own, which is not simulated; plan it with --rate or --backlog, from its runs alone")
)

// Run is a result with the profile that it ran.
type Run struct {
	Result  *result.Result
	Profile *profile.Profile
}

// Calibration is what results say of a broker and a database.
type Calibration struct {
	Database sim.Times     // from the end of a handler's own work to the COMMIT, at the calmest load
	Confirm  time.Duration // median from a publish to its confirm, the same
	Stalls   sim.Stalls    // of broker and database, in all runs
	Ceiling  float64       // effects per second of a saturated broker or database; 0 if no run saturated one
	Curve    *queueing.USL // the same by handlers, if there are runs with enough different numbers of them
	Seen     float64       // most effects per second in any run
	Spread   float64       // by how much a handler's time in the database differed between runs, as a share of the shortest
	Hardware string        // on which all this was measured
	Inbox    string        // inbox.strategy of the runs
	Used     []string      // ids of the runs
	LeftOut  []string      // why others were not used
	Size     int           // bytes of a body in the first of the runs

	between        sim.Times        // Database between stalls; empty where none are known
	logged         time.Duration    // for how long stalls were recorded
	queues         int              // that share these servers; 0 is one
	atLeast        bool             // Ceiling is what was seen, and the limit may be higher; see asSeen
	brokerDelay    time.Duration    // the part of Confirm that is network.broker_delay
	distance       time.Duration    // the part of Database that is network.database_delay
	measured       *profile.Profile // of the run that Database is from
	maxConnections int              // of the database; 0 is unknown
	throughputs    []throughput     // of each run
	curveWork      float64          // own work of the handlers of Curve, seconds
}

// commits returns how long the database takes between its stalls.
func (c *Calibration) commits() sim.Times {
	if len(c.between) > 0 {
		return c.between
	}
	return c.Database
}

// Calibrate reads what a plan needs from results. It leaves out, and names, those that are invalid, lack a measure, or ran on other
// hardware than the first. A run of a user's service is an error. Errors wrap ErrNoMetric or ErrNoRun.
func Calibrate(runs []Run) (*Calibration, error) {
	c := &Calibration{}
	var means []float64
	var lacking error
	for _, r := range runs {
		id := r.Result.Run.ID
		if r.Profile.Service.Given() {
			return nil, fmt.Errorf("%w: run %s measured %w", ErrNoRun, id, errOwnService)
		}
		if r.Profile.Broker != profile.BrokerRabbitMQ {
			return nil, fmt.Errorf("%w: run %s was on %w", ErrNoRun, id, errOtherBroker)
		}
		if why := c.unlike(r); why != "" {
			c.LeftOut = append(c.LeftOut, id+": "+why)
			continue
		}
		mean, err := c.add(r)
		if errors.Is(err, ErrNoMetric) {
			lacking = fmt.Errorf("result %s %w", id, err)
			c.LeftOut = append(c.LeftOut, id+" "+err.Error())
			continue
		}
		if err != nil {
			return nil, fmt.Errorf("result %s: %w", id, err)
		}
		means = append(means, mean)
		c.Used = append(c.Used, id)
	}
	if len(c.Used) == 0 {
		return nil, cmp.Or(lacking, fmt.Errorf("%w: %s", ErrNoRun, strings.Join(c.LeftOut, "; ")))
	}
	c.Spread = (slices.Max(means) - slices.Min(means)) / slices.Min(means)
	c.countStalls()
	c.findCeiling()
	return c, nil
}

// unlike says why a run cannot stand beside those that are used already; "" when it can.
func (c *Calibration) unlike(r Run) string {
	hardware := hardwareOf(r.Result)
	switch {
	case slices.Contains(c.Used, r.Result.Run.ID):
		return "it is there more than once, and counts once"
	case r.Result.Verdict == result.Invalid:
		return "its measurement is invalid"
	case len(c.Used) == 0:
		return ""
	case hardware != c.Hardware:
		return fmt.Sprintf("it ran on other hardware or servers (%s)", hardware)
	case r.Profile.Inbox.Strategy != c.Inbox:
		return fmt.Sprintf("its inbox.strategy is %s, that of the first %s", r.Profile.Inbox.Strategy, c.Inbox)
	default:
		return ""
	}
}

// memoryStep is how coarsely machines are told apart by their memory: the kernel keeps a little more or less of it to itself.
const memoryStep = 1 << 30

// hardwareOf names what results have to have in common for their times to be those of one system.
func hardwareOf(r *result.Result) string {
	e := &r.Environment
	place := "servers elsewhere"
	if e.Colocated {
		place = "servers on the same machine"
	}
	memory := math.Round(float64(e.Host.MemoryBytes) / memoryStep)
	return fmt.Sprintf("%s, %d CPUs, %.0f GiB, %s %s, PostgreSQL %s, %s", e.Host.OS, e.Host.CPUs, memory,
		e.Broker.Product, release(e.Broker.Version, 2), release(e.Postgres.Version, 1), place)
}

// release returns the first parts of a version: what follows mends defects.
func release(version string, parts int) string {
	all := strings.Split(version, ".")
	return strings.Join(all[:min(parts, len(all))], ".")
}

// add takes in one run, and returns the mean time of its handlers in the database, in seconds. Times are kept for the network of the first run.
func (c *Calibration) add(r Run) (mean float64, err error) {
	if r.Result.Latency.Service == nil || r.Result.Latency.Confirm == nil {
		return 0, fmt.Errorf("%w: latency_seconds.service and latency_seconds.confirm", ErrNoMetric)
	}
	database, err := databaseTimes(r)
	if err != nil {
		return 0, err
	}
	if err := c.addStalls(r, database); err != nil {
		return 0, err
	}
	if len(c.Used) == 0 {
		c.Hardware, c.Inbox, c.Size = hardwareOf(r.Result), r.Profile.Inbox.Strategy, r.Profile.Load.Size
		c.brokerDelay, c.distance = delayed(r.Profile.Network.BrokerDelay), databaseDistance(r.Profile)
		c.maxConnections, _ = strconv.Atoi(r.Result.Environment.Postgres.Settings["max_connections"]) // 0 if it is missing
	}
	database = shifted(database, c.distance-databaseDistance(r.Profile))
	if c.Database == nil || database.Mean() < c.Database.Mean() {
		c.Database, c.measured = database, r.Profile
	}
	confirm := max(shortest, seconds(r.Result.Latency.Confirm.P50)+c.brokerDelay-delayed(r.Profile.Network.BrokerDelay))
	c.Confirm = min(cmp.Or(c.Confirm, confirm), confirm)
	t := throughputOf(r)
	c.throughputs, c.Seen = append(c.throughputs, t), max(c.Seen, t.rate)
	return database.Mean().Seconds(), nil
}

// at returns the calibration for the network delays of a profile.
func (c *Calibration) at(p *profile.Profile) *Calibration {
	further, broker := databaseDistance(p)-c.distance, delayed(p.Network.BrokerDelay)-c.brokerDelay
	if further == 0 && broker == 0 {
		return c
	}
	out := *c
	out.distance, out.brokerDelay, out.Curve = c.distance+further, c.brokerDelay+broker, nil
	out.Database, out.between, out.Confirm = shifted(c.Database, further), shifted(c.between, further), max(shortest, c.Confirm+broker)
	return &out
}

// storing returns how long the broker takes for a message, without the network.
func (c *Calibration) storing() time.Duration { return max(shortest, c.Confirm-c.brokerDelay) }

// slower returns the calibration with the servers slower by a factor. Network delays stay as they are.
func (c *Calibration) slower(by float64) *Calibration {
	out := *c
	out.Ceiling /= by
	if c.Curve != nil {
		curve := *c.Curve
		curve.Single /= by
		out.Curve = &curve
	}
	network := -scaled(c.distance, by-1)
	out.Database, out.between = shifted(c.Database.Scaled(by), network), shifted(c.between.Scaled(by), network)
	out.Confirm, out.Stalls = scaled(c.storing(), by)+c.brokerDelay, c.Stalls.Scaled(by)
	return &out
}

// shared returns the calibration for one of several queues on the same servers.
func (c *Calibration) shared(queues int) *Calibration {
	out := *c
	out.Ceiling /= float64(queues)
	out.queues = max(1, c.queues) * queues
	return &out
}
