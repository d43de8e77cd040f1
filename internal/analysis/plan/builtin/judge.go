package builtin

import (
	"cmp"
	"slices"

	"spillway/internal/analysis/plan"
	"spillway/internal/result"
)

// judge says whether settings answer a question. The search and the verdict both ask it, so they have the same
// criteria and the same seeds. It simulates each candidate once in each way.
type judge struct {
	verdicts map[verdictKey]*verdict
	err      error // the first error of a simulation; every later verdict is then a miss that no remedy is for

	// The last forecast of a long simulation, for the figures of the plan. The others would take too much memory.
	forecast   *Forecast
	forecastOf string
}

// simulationMode is how a candidate is simulated: at which speed, and for how long.
type simulationMode uint8

const (
	withMargin   simulationMode = iota // briefly, with handlers and servers slowed by the safety margin
	asMeasured                         // briefly
	atFullLength                       // as measured, with more events and runs; this decides the verdict
)

type verdictKey struct {
	candidate string
	mode      simulationMode
}

// verdict is what the judge has found.
type verdict struct {
	misses []miss

	isSimulated bool // false if a formula has made that needless; it then has no outcomes and no figures
	outcomes    []result.ThresholdOutcome
	figures     plan.Figures
}

func (v *verdict) isMet() bool { return len(v.misses) == 0 }

// tolerance has the misses that a search accepts, each up to a figure.
type tolerance map[missKey]float64

// without returns the verdict without the tolerated misses.
func (v *verdict) without(tolerated tolerance) *verdict {
	other := *v
	other.misses = slices.DeleteFunc(slices.Clone(v.misses), func(m miss) bool {
		most, isTolerated := tolerated[m.missKey]
		return isTolerated && m.figure <= most
	})

	for i := range other.misses { // its evidence must be that for the tolerated figure
		m := &other.misses[i]
		m.limit = max(m.limit, tolerated[m.missKey])
	}
	return &other
}

func newJudge() *judge { return &judge{verdicts: map[verdictKey]*verdict{}} }

// judge is evaluate with a cache. Its key has the candidate's settings, but not its load.
func (j *judge) judge(c *candidate, how simulationMode) *verdict {
	key := verdictKey{c.key(), how}
	if j.verdicts[key] == nil {
		j.verdicts[key] = j.evaluate(c, how)
	}
	return j.verdicts[key]
}

// forecastFor returns the simulation behind the verdict atFullLength.
func (j *judge) forecastFor(c *candidate) (*Forecast, error) {
	if j.forecastOf != c.key() {
		j.verdicts[verdictKey{c.key(), atFullLength}] = j.evaluate(c, atFullLength)
	}
	return j.forecast, j.err
}

// evaluate simulates a candidate, unless a formula rules it out, and returns the verdict.
func (j *judge) evaluate(c *candidate, how simulationMode) *verdict {
	m := c.model
	if how == withMargin {
		m = m.pessimisticCase()
	}
	if how != atFullLength {
		if misses := screen(m); len(misses) > 0 {
			return &verdict{misses: misses}
		}
	}

	f, err := simulateFor(m, how)
	if j.err = cmp.Or(j.err, err); j.err != nil {
		return &verdict{misses: make([]miss, 1)}
	}
	if how == atFullLength {
		j.forecast = f
		j.forecastOf = c.key()
	}

	return &verdict{misses: missesWithCauses(m, f), isSimulated: true, outcomes: judgeObjectives(m, f), figures: m.simulatedFigures(f)}
}

// fewEvents is the number of simulation events below which random variation matters, so that the
// median of several runs is used.
const fewEvents = 30_000

func simulateFor(m *model, how simulationMode) (*Forecast, error) {
	if m.run != nil {
		return simulateAsRun(m, how)
	}
	if how == atFullLength {
		return m.simulate(plan.FinalEvents, maxRuns)
	}

	f, err := m.simulate(plan.SearchEvents, 1)
	if err == nil && f.FirstRun.Events < fewEvents && len(m.req.SLOs) > 0 {
		return m.simulate(plan.SearchEvents, minRuns)
	}
	return f, err
}
