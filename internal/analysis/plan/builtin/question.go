package builtin

import (
	"slices"

	"spillway/internal/analysis/plan"
	"spillway/internal/analysis/plan/solve"
	"spillway/internal/model"
	"spillway/internal/model/workermodel"
	"spillway/internal/profile"
)

// question is the built-in workers as the search sees them: the settings that the user has today, in each scenario.
type question struct {
	req       plan.Request
	original  *profile.Profile     // before the plan's changes
	scenarios []*workermodel.Model // the original settings in each scenario
	current   *workermodel.Model   // the first of them, whose figures a plan reports
	freed     []string             // keys that an offer may change, although the user has set them

	isOfRun    bool // it asks for the advice of a run
	itemsOfRun int  // the items of topology.queues in that run

	forecasts   *model.Memo[string, *workermodel.Forecast] // of the long simulations of the first scenario, by their settings
	withProfile func(*profile.Profile) (*question, error)  // returns the same question about other settings
}

func newQuestion(req plan.Request, p *profile.Profile, c *workermodel.Calibration) (*question, error) {
	scenarios, err := workermodel.New(req.Scenarios(), p, c)
	if err != nil {
		return nil, err
	}

	q := &question{req: req, original: p, scenarios: scenarios, forecasts: &model.Memo[string, *workermodel.Forecast]{}}
	q.current = q.scenarios[0]
	q.withProfile = func(other *profile.Profile) (*question, error) { return newQuestion(req, other, c) }
	return q, nil
}

// anyItem stands for the item of topology.queues where a key belongs to none.
const anyItem = -1

// IsFixed reports whether the search must keep a key, since the user has set it. An item of topology.queues may have a
// value of its own in place of workers.count, concurrency or prefetch.
func (q *question) IsFixed(item int, key string) bool {
	if slices.Contains(q.freed, key) {
		return false
	}
	if item != anyItem && workermodel.HasQueues(q.original) {
		own := &q.original.Topology.Queues[item].Workers
		if map[string]*int{model.CountKey: own.Count, model.ConcurrencyKey: own.Concurrency, model.PrefetchKey: own.Prefetch}[key] != nil {
			return q.req.SetByUser(workermodel.KeyOfItem(q.original, item, key))
		}
	}
	keepsSharedPool := key == model.ConnectionsKey && q.original.Workers.PoolSize > 0 && q.req.SetByUser(model.PoolKey)
	return q.req.SetByUser(key) || keepsSharedPool
}

// changesLittle reports whether the search is for the smallest change, and not for the fewest handlers.
func (q *question) changesLittle() bool { return q.isOfRun || q.req.KeepsSettings }

// keepsWorkers reports whether the plan must not recommend fewer workers than the profile has.
func (q *question) keepsWorkers() bool {
	return q.changesLittle() || !slices.ContainsFunc(q.scenarios, sizesWorkers)
}

// sizesWorkers reports whether a scenario says how many workers are enough. It does not if the user asks how long these
// workers take for a backlog, or which retries they need when their dependency is down.
func sizesWorkers(m *workermodel.Model) bool {
	s := &m.Scenario
	if s.Backlog > 0 || m.HasCampaign() {
		limitsDrain := slices.ContainsFunc(m.Profile.Load.Classes, func(c profile.Class) bool { return workermodel.DrainObjective(s, c.Name) > 0 })
		return s.Within > 0 || limitsDrain
	}
	return s.OutageOf != model.OfDependency || workermodel.TrafficVaries(s)
}

// items returns the number of items of topology.queues. A profile without that key counts as one.
func (q *question) items() int { return max(1, len(q.original.Topology.Queues)) }

// minWorkers returns the minimum number of workers for each queue that the profile's other keys allow.
func (q *question) minWorkers() int {
	p := q.original
	if p.Sharded() {
		return max(p.Order.Shards, p.Workers.Processes)
	}
	queues := max(1, p.Topology.TotalQueues())
	return max(1, (max(p.Workers.Processes, q.req.WorkerFault.Workers)+queues-1)/queues)
}

// maxWorkers returns the maximum number of workers that the plan may give a queue.
func (q *question) maxWorkers() int {
	return min(model.MaximumOf(model.CountKey), profile.MaxTotalWorkers/max(1, q.original.Topology.TotalQueues()))
}

// maxConcurrency returns the maximum number of handlers that the plan may give a worker of an item.
func (q *question) maxConcurrency(item int) int {
	original := workermodel.WorkersOf(q.original, item)
	switch {
	case q.original.Sharded(): // more handlers would reorder a shard's messages
		return original.Concurrency
	case q.IsFixed(item, original.PrefetchKey()): // further handlers would never get a message
		return original.Prefetch
	default:
		return min(model.MaximumOf(model.ConcurrencyKey), q.original.MaxPrefetch())
	}
}

// search searches from a design, and from its rivals.
func search(q *question, first solve.Design) (*solve.Search, error) {
	return solve.Run(q, solve.Question{
		Scenarios: len(q.scenarios),
		Designs:   append([]solve.Design{first}, rivalsOf(q, first)...),
		Survives:  q.current.Profile.SurvivedOutage(),
		IsAdvice:  q.isOfRun,
		OnDesign: func(d solve.Design) {
			q.req.ReportStep(workermodel.RetriesOf(q.configure(d, q.sizesOfOne()).Profile).String())
		},
	})
}

// Judge implements solve.Model.
func (q *question) Judge(s solve.Settings, scenario int, c model.Case) (*model.Verdict, error) {
	settings := q.configure(s.Design, s.Sizes)
	if c == model.Final && scenario == 0 {
		f, err := q.forecastFor(settings)
		if err != nil {
			return nil, err
		}
		return workermodel.VerdictOf(settings.Model, f), nil
	}

	v, _, err := workermodel.Judge(settings.in(scenario), c)
	return v, err
}

// forecastFor returns the long simulation of the first scenario.
func (q *question) forecastFor(c *candidate) (*workermodel.Forecast, error) {
	return q.forecasts.Get(c.Key(), func() (*workermodel.Forecast, error) { return workermodel.SimulateFor(c.Model, model.Final) })
}

// Handlers implements solve.Model.
func (q *question) Handlers(d solve.Design, item, size int) int {
	count, concurrency := q.workersAt(&d, item, size)
	return workermodel.QueueCount(q.original, item) * count * concurrency
}

// hasOutage reports whether any scenario has one.
func (q *question) hasOutage() bool {
	return slices.ContainsFunc(q.scenarios, func(m *workermodel.Model) bool { return m.Scenario.Outage > 0 })
}

// isNewQueue reports whether an offer has added an item to the queues of a run. It needs only one worker.
func (q *question) isNewQueue(item int) bool { return q.isOfRun && item >= q.itemsOfRun }
