package builtin

import (
	"cmp"
	"strings"

	"spillway/internal/analysis/format"
	"spillway/internal/analysis/plan"
	"spillway/internal/analysis/plan/solve"
	"spillway/internal/model"
	"spillway/internal/model/workermodel"
	"spillway/internal/result"
)

// This file describes settings other than the chosen ones: the way out of a missed plan, and the alternative of a met one.

// addOffer adds the way out of a missed plan.
func addOffer(pl *planner) error {
	if pl.plan.Met || pl.chosen.IsMet { // if only the latter, it misses what no setting can change
		return nil
	}

	pl.req.ReportStep("what else would meet the objectives")
	way, err := findWayOut(pl.question, pl.search)
	if way == nil || len(way.sets) == 0 {
		return err
	}

	c := way.settings
	v := way.verdict
	var effects []string
	for i, outcome := range v.Outcomes {
		if !pl.verdict.Outcomes[i].OK && outcome.Text() != "" {
			name := result.NameOf(pl.req.SLOs[i].Path)
			effects = append(effects, strings.ToLower(name[:1])+name[1:]+" "+outcome.Text())
		}
	}
	if len(effects) == 0 {
		effects = mainFigures(&v.Figures)
	}

	// The values of --set are named in one call, since one of them may replace the list of queues or classes.
	namedSets := strings.Split(pl.original.WithItemNames(strings.Join(way.sets, "\n")), "\n")
	pl.plan.Offer = pl.optionOf(namedSets, c, v, effects)
	pl.plan.Offer.Name = pl.setsInWords(way.sets)
	return nil
}

func (pl *planner) setsInWords(sets []string) string {
	changes := make([]format.SettingChange, len(sets))
	for i, set := range sets {
		key, value, _ := strings.Cut(set, "=")
		changes[i] = format.SettingChange{Key: pl.original.WithItemNames(key), From: pl.original.TextAt(key), To: value}
	}
	return format.List(format.ChangesInWords(changes))
}

// addAlternative adds the best solution with another remedy.
func addAlternative(pl *planner) error {
	if !pl.plan.Met {
		return nil
	}
	other, err := pl.search.RunnerUp(pl.chosen)
	if err != nil || other == nil {
		return err
	}
	if other, err = withSmallestPool(pl.question, pl.search, other); err != nil {
		return err
	}
	v, err := pl.search.Verdict(other.Settings, model.Final)
	if err != nil {
		return err
	}

	c := pl.configure(other.Design, other.Sizes)
	sets := c.changes(func(*setting) bool { return true })
	pl.plan.Alternative = pl.optionOf(append([]string{}, sets...), c, v, mainFigures(&v.Figures))
	pl.plan.Alternative.Name = cmp.Or(strings.Join(remedyNames(c), " and "), "workers alone")
	return nil
}

// remedyNames returns the remedies of a candidate in words. Other retries are given by their values.
func remedyNames(c *candidate) (names []string) {
	if retries := workermodel.RetriesOf(c.Profile); !retries.Equal(workermodel.RetriesOf(c.question.current.Profile)) {
		names = append(names, retries.String())
	}

	for _, r := range c.Remedies {
		if name := remedyWords[r]; name != "" {
			names = append(names, name)
		}
	}
	return names
}

// optionOf describes other settings by their workers and some effects, and says what they give up.
func (pl *planner) optionOf(sets []string, c *candidate, v *model.Verdict, effects []string) *plan.Option {
	outcome := strings.Join(effects, ", ") + ", with " + result.Plural(c.Profile.TotalWorkers(), "worker")
	if current := pl.current.Profile; c.Profile.SurvivedOutage() < current.SurvivedOutage() {
		outcome += "; it survives an outage of " + result.DurationText(c.Profile.SurvivedOutage().Seconds()) + " instead of " + result.DurationText(current.SurvivedOutage().Seconds())
	}
	return &plan.Option{Sets: sets, Outcome: outcome, Simulated: v.Figures}
}

// mainFigures returns the drain time and the oldest age if there is a backlog, and else the utilization and the p99.
func mainFigures(f *model.Figures) (texts []string) {
	add := func(name string, figure *float64, show func(float64) string) {
		if figure != nil {
			texts = append(texts, name+" "+show(*figure))
		}
	}

	if f.DrainSeconds == nil && f.SojournP99Seconds != nil {
		add("utilization", f.Utilisation, format.Percent)
		add("latency p99", f.SojournP99Seconds, result.DurationText)
		return texts
	}
	add("drain time", f.DrainSeconds, result.DurationText)
	add("oldest age", f.OldestAgeMaxSeconds, result.DurationText)
	return texts
}

// remedyWords names the remedies that a plan chooses, apart from those of the retries.
var remedyWords = map[solve.Remedy]string{
	solve.SmallerPrefetch:     "a smaller prefetch",
	solve.SmallerRounds:       "smaller rounds",
	solve.RateLimit:           "a rate limit",
	solve.Breaker:             "the breaker",
	solve.LongerOpenTime:      "a longer open time",
	solve.ShorterOpenTime:     "a shorter open time",
	solve.LargerRounds:        "larger rounds",
	solve.MorePartitions:      "more partitions",
	solve.HigherMaxAckPending: "a higher MaxAckPending",
	solve.LargerPool:          "a pool for each worker",
	solve.HigherConcurrency:   "a higher concurrency",
	solve.ShorterLinger:       "a shorter linger",
}
