package simulated

import (
	"context"
	"math/rand/v2"
	"time"

	"spillway/internal/analysis/search"
	"spillway/internal/model/queueing"
	"spillway/internal/model/sim"
	"spillway/internal/model/workermodel"
	"spillway/internal/profile"
	"spillway/internal/result"
)

// searchedSystem is a simulated system whose highest sustainable rate is known: it follows from the
// handlers, their service time, and the attempts per message.
type searchedSystem struct {
	handlers       int
	serviceTime    time.Duration
	distribution   string // of the service time
	transientShare float64
	tiers          string
}

const (
	databaseTime = 2 * time.Millisecond // handler time spent in the database
	noiseSpeed   = 0.01                 // relative standard deviation of the machine's speed between runs
	tolerance    = 1.1                  // tolerated error of a search, as a factor
)

func searches() []Question {
	ask := func(known string, s searchedSystem) Question {
		return Question{Command: "`search`", Truth: known, Cost: 20, MinRight: 0.95, MaxWrong: 0.05, answer: s.find}
	}
	return []Question{
		ask("20 ms handlers", searchedSystem{16, 20 * time.Millisecond, "lognormal", 0, "[5s]"}),
		ask("2 s handlers", searchedSystem{200, 2 * time.Second, "exponential", 0, "[5s]"}),
		ask("10 handlers of 630 ms", searchedSystem{10, 630 * time.Millisecond, "fixed", 0, "[5s]"}),
		ask("2 % fail and wait 15 s", searchedSystem{16, 20 * time.Millisecond, "lognormal", 0.02, "[15s]"}),
		ask("20 % fail and wait 2 s", searchedSystem{16, 20 * time.Millisecond, "lognormal", 0.2, "[2s]"}),
	}
}

// limit returns the handlers' capacity in messages per second.
func (s searchedSystem) limit(p *profile.Profile) float64 {
	return float64(s.handlers) / (s.serviceTime + databaseTime).Seconds() / queueing.Amplification(s.transientShare, p.Retry.Attempts)
}

// find searches for the limit, from a rate up to four times too high or too low. One model in four errs by up to half.
func (s searchedSystem) find(source *rand.Rand) (Verdict, int, error) {
	p, err := s.profile()
	if err != nil {
		return Undecided, 0, err
	}
	limit := s.limit(p)
	p.Load.Rate = limit * (0.25 + 3.75*source.Float64())
	asked := search.ForRate(p, search.Fixed{})
	expected := limit * (1 + 0.03*source.NormFloat64())
	if isModelWrong := source.IntN(4) == 0; isModelWrong {
		expected = limit * (0.5 + source.Float64())
	}
	predict := func(*result.Result, func(float64) *profile.Profile, []profile.Threshold) *search.Expectation {
		return &search.Expectation{Capacity: expected, Limit: expected}
	}
	if err := runSearch(asked, predict, source); err != nil {
		return Undecided, 0, err
	}
	if low, _ := asked.Answer(); low > limit*tolerance || low < limit/tolerance {
		return Wrong, len(asked.Probes), nil
	}
	return Right, len(asked.Probes), nil
}

// runSearch runs a search on a simulated machine whose speed varies between runs. predict may be nil.
func runSearch(asked *search.Search, predict search.Predictor, source *rand.Rand) error {
	series := search.Series{Searches: []*search.Search{asked}, Predict: predict, Run: func(_ context.Context, job search.Job) (*result.Result, *result.Series, error) {
		try := asked.ProfileFor(job.Value)
		try.Seed = source.Uint64()
		speed := 1 + noiseSpeed*source.NormFloat64()
		forecast, err := workermodel.Simulate(try, &workermodel.Calibration{Database: sim.Constant(time.Duration(float64(databaseTime) * speed)), Confirm: time.Millisecond}, 0, simulatedEvents)
		if err != nil {
			return nil, nil, err
		}
		return withTimeline(try, forecast.Result), seriesOf(try, forecast.FirstRun), nil
	}}
	return series.Go(context.Background())
}

// withTimeline adds the start and end of load and faults to a forecast, as a real result has them.
func withTimeline(p *profile.Profile, r *result.Result) *result.Result {
	from := p.Load.Warmup.Seconds()
	until := (p.Load.Warmup + p.Load.Duration).Seconds()
	r.Phases = []result.Phase{{Name: "load", StartSeconds: from, EndSeconds: until}}
	for _, f := range p.Faults {
		r.Faults = append(r.Faults, result.Fault{Kind: f.Kind, StartSeconds: from + f.From.Seconds(), EndSeconds: from + (f.From + f.For).Seconds()})
	}
	return r
}

// simulatedEvents is the number of events per simulated run.
const simulatedEvents = 2e5

func (s searchedSystem) profile() (*profile.Profile, error) {
	p, err := steady("topology.tiers=" + s.tiers)
	if err != nil {
		return nil, err
	}
	p.Workers.Count = 1
	p.Workers.Concurrency = s.handlers
	p.Workers.Prefetch = 2*s.handlers + p.Workers.AckBatch
	p.Workers.Service.Mean = s.serviceTime
	p.Workers.Service.Distribution = s.distribution
	p.Workers.Fail.Transient = s.transientShare
	p.Load.Duration = 15 * time.Second
	p.Load.Warmup = 2 * time.Second
	return p, nil
}

// seriesOf converts a simulated run to a per-second series, as a real run writes it.
func seriesOf(p *profile.Profile, o *sim.Result) *result.Series {
	s := &result.Series{Numbers: map[string][]float64{}, Texts: map[string][]string{}}
	stepsPerSecond := int(time.Second / o.Step)
	for i := stepsPerSecond - 1; i < len(o.Steps); i += stepsPerSecond {
		at := time.Duration(i+1) * o.Step
		phase := "load"
		switch {
		case at <= p.Load.Warmup:
			phase = "warm-up"
		case at > p.Load.Warmup+p.Load.Duration:
			phase = "drain"
		}
		s.Texts["phase"] = append(s.Texts["phase"], phase)
		s.Numbers[result.ElapsedColumn] = append(s.Numbers[result.ElapsedColumn], at.Seconds())
		second := sum(o.Steps[i+1-stepsPerSecond : i+1])
		for column, value := range map[string]float64{
			"oldest_work_seconds": o.Steps[i].WorkAge.Seconds(), "ready": float64(o.Steps[i].Ready), "unacked": float64(o.Steps[i].Unacked),
			"offered": float64(second.Arrived), "applied": float64(second.Applied), "refused": 0,
			result.UnfinishedColumn: float64(int(o.Steps[i].Ready) + max(0, int(o.Steps[i].Unacked)-p.TotalHandlers())),
		} {
			s.Numbers[column] = append(s.Numbers[column], value)
		}
	}
	return s
}

// sum totals the arrived and the applied messages of some steps.
func sum(steps []sim.Step) (all sim.Step) {
	for i := range steps {
		all.Arrived += steps[i].Arrived
		all.Applied += steps[i].Applied
	}
	return all
}
