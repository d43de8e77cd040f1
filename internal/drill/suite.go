package drill

import (
	"cmp"
	"fmt"
	"slices"
	"strconv"
	"strings"
	"time"

	"spillway/internal/broker/admin"
	"spillway/internal/observe/publishes"
	"spillway/internal/profile"
	"spillway/internal/result"
	"spillway/internal/validate/orders"
	"spillway/internal/validate/trial"
)

// Suite derives the drills of a user's service from its profile. Later drills use what earlier ones
// saw, so call Settings for a drill only after Record for steady-load, and for those that it reads.
type Suite struct {
	// Profile is the user's profile. Its message, service and setup apply to every drill.
	Profile *profile.Profile
	// OwnBroker and OwnDatabase report whether spillway started that server, and so may stop it.
	OwnBroker, OwnDatabase bool
	// DefaultDrain means that the user has not set drain.timeout, so the drills choose it.
	DefaultDrain bool
	// DefaultCount means that the user has not set service.count, so duplicate-delivery also tries two instances.
	DefaultCount bool
	// HasJSONText means that every body is JSON with a string value, so that a NUL character in that string can make a
	// poison message.
	HasJSONText bool
	// UnspoiledTexts is traffic.Files.UnspoiledTexts. It may be nil.
	UnspoiledTexts func(p *profile.Profile, messages int64) []string
	// SeeksFailures means that a drill runs even if it cannot pass, since the caller acts only on failures.
	SeeksFailures bool
	// SharedSeed, unless it is 0, gives all drills the same messages as those of other suites with that value.
	SharedSeed uint64
	// MaxRate, unless it is 0, limits the rate of every drill. One that needs more is skipped.
	MaxRate float64
	// TemplatePaths are the files of the bodies. If they do not work, the samples beside them are sent.
	TemplatePaths []string

	results      map[string]*result.Result // by drill name
	startup      time.Duration             // time that the steady-load drill spent outside its phases; estimates the service's start-up time
	failedSteady *Result                   // the result of steady-load, if it makes the other drills pointless
	references   referenceRuns
	followUps    *publishes.Pairing // the events that the service published in steady-load
	fills        admin.Fills        // the topics that steady-load has filled
	requests     orders.Reference   // what the requests of a producer must commit and publish
	seed         uint64             // see commonSeed; 0 until it is chosen

	poisonSettings map[int64]string // the last value of poisonSetting, by the number of messages

	reportsSteady bool // steady-load is a named drill, so the user sees its result
}

// plan is what a drill adds to the profile, or why it is skipped.
type plan struct {
	skip     string
	duration time.Duration
	rate     float64 // 0 fits the rate to the service
	faults   []string
	sets     []profile.Set
}

// Settings returns the settings that turn the user's profile into a drill, or the reason to skip it.
func (s *Suite) Settings(d *ServiceDrill) (sets []profile.Set, skip string) {
	p := d.plan(s)
	if p.skip != "" {
		return nil, p.skip
	}
	sizer := s.sizer()
	var warmup time.Duration
	if len(p.faults) > 0 {
		warmup = sizer.warmupDuration()
	}
	rate := cmp.Or(p.rate, sizer.drillRate(p.duration))
	if needed := max(rate, sizer.drillRate(steadyDuration)); s.MaxRate > 0 && needed > s.MaxRate { // every drill builds on steady-load
		return nil, fmt.Sprintf("it needs a --max-rate of %v or more", needed)
	}

	sets = append(resetSettings(),
		drillSetting("description", d.Doc), drillSetting("load.warmup", warmup.String()), drillSetting("load.rate", strconv.FormatFloat(rate, 'f', -1, 64)),
		drillSetting("load.duration", p.duration.String()),
		drillSetting("faults", "["+strings.Join(p.faults, ", ")+"]"), drillSetting("expect", s.expectSection(d)))
	// Runs that are compared must send the same messages, and poison-message must send every kind of invalid one.
	runsAreCompared := s.SharedSeed != 0 || s.Profile.ComparesWrites() || s.Profile.ComparesEffects()
	if runsAreCompared || d.Name == trial.PoisonMessage {
		sets = append(sets, drillSetting("seed", strconv.FormatUint(s.commonSeed(), 10)))
	}
	if s.DefaultDrain {
		messages := rate * (warmup + p.duration).Seconds()
		sets = append(sets, drillSetting("drain.timeout", sizer.drainTimeout(messages).String()))
	}
	return slices.Concat(sets, s.Profile.Load.MixingSets(), sizer.openOrdersSetting(), p.sets), ""
}

// commonSeed returns the same seed on every call: that of the profile, or else one with which poison-message sends
// every kind of invalid message.
func (s *Suite) commonSeed() uint64 {
	s.seed = cmp.Or(s.seed, s.Profile.Seed)
	if s.seed == 0 {
		searchFrom := cmp.Or(s.SharedSeed, uint64(time.Now().UnixMicro()))
		s.seed = seedWithEveryKind(searchFrom, len(s.sizer().poisonKinds()))
	}
	return s.seed
}

// expectSection returns the expect section of a drill's profile. It keeps only the user's limits that describe the
// service itself: on messages without an effect, on those that its queue drops by design, and, for a producer, on failed requests (confirmed_shortage).
func (s *Suite) expectSection(d *ServiceDrill) string {
	e := &s.Profile.Expect
	pairs := []string{"busy_machine: true"}
	// Poison messages have no effect either, so the user's limit does not fit a drill that sends them.
	if e.WithoutEffect != nil && !trial.Poisons(d.Name) {
		pairs = append(pairs, fmt.Sprint("without_effect: ", *e.WithoutEffect))
	}
	if e.Lost > 0 { // a drill allows no other loss; see validate.DrillExpect
		pairs = append(pairs, fmt.Sprint("lost: ", e.Lost))
	}
	if s.Profile.SendsRequests() {
		limit := "any"
		if e.ConfirmedShortage != nil {
			limit = fmt.Sprint(*e.ConfirmedShortage)
		}
		pairs = append(pairs, "confirmed_shortage: "+limit)
	}
	return "{" + strings.Join(pairs, ", ") + "}"
}

// inherited lists the keys that a drill takes from the user's profile: what the messages are, and where
// and how the service runs. All others get their defaults, so that none can change what a drill does.
var inherited = []string{
	"name", "labels", "seed", "broker", "adapted", "request", "message", "service", "setup", "topology", "jetstream", "kafka", "sqs", "network", "drain",
	"load.publishers", "load.confirm_window", "load.skus", "load.sku_draw", "load.aggregates", "load.classes",
}

// resetSettings returns the settings that unset each top-level key and each key of load, unless it is inherited.
func resetSettings() (sets []profile.Set) {
	for _, f := range profile.Fields() {
		key := strings.TrimPrefix(f.Path, "load.")
		isNested := strings.ContainsAny(key, ".[")
		if isNested || key == "load" { // a nested key goes with its parent, and load is reset key by key
			continue
		}
		if !slices.Contains(inherited, f.Path) {
			sets = append(sets, profile.Set{Path: f.Path, Unset: true, Origin: "the drill"})
		}
	}
	return sets
}

func drillSetting(path, value string) profile.Set {
	return profile.Set{Path: path, Value: value, Origin: "the drill"}
}

// Record stores the result of a named drill that was run. res is that of its run, or nil. If steady-load did not pass,
// the later drills are not run, unless they can still find a defect.
func (s *Suite) Record(o *Result, res *result.Result) {
	s.learnFromRun(o, res)
	if o.Name != trial.SteadyLoad {
		return
	}
	s.reportsSteady = true
	if o.Status == Pass {
		return
	}
	laterDrillsAreUseful := s.onlyLossUnknown(o) || onlyWritesUnknown(o, res)
	if o.violatedConstraints() || !laterDrillsAreUseful {
		s.failedSteady = new(*o)
	}
}

// learnFromRun keeps what later drills use of a run.
func (s *Suite) learnFromRun(o *Result, res *result.Result) {
	if s.results == nil {
		s.results = map[string]*result.Result{}
	}
	s.results[o.Name] = res
	if o.hasMessageProblem() { // only steady-load has one; the messages of later drills would not work either
		s.failedSteady = new(*o)
	}
	if o.Name == trial.SteadyLoad && res != nil && len(res.Phases) > 0 {
		s.startup = time.Duration(max(0, o.Seconds-res.Phases[len(res.Phases)-1].EndSeconds) * float64(time.Second))
	}
}

// mayRunAny reports whether some named drill would run, by what the suite has learned so far.
func (s *Suite) mayRunAny(drills []ServiceDrill) bool {
	return slices.ContainsFunc(drills, func(d ServiceDrill) bool { return d.IsNamed() && d.plan(s).skip == "" })
}

// onlyLossUnknown reports whether a drill was inconclusive just because the profile has no service.done.
// Later drills can still find loops and stalls.
func (s *Suite) onlyLossUnknown(o *Result) bool {
	return s.Profile.Unchecked() && o.isInconclusiveWithProgress()
}

// isInconclusiveWithProgress reports whether a drill was inconclusive although the service kept handling messages.
func (o *Result) isInconclusiveWithProgress() bool {
	return o.Status == Inconclusive && o.Checks.Named(result.CheckProgress).Status == result.CheckPass
}

// onlyWritesUnknown reports whether a drill was inconclusive because of the comparison of its writes. Later
// drills can still find losses.
func onlyWritesUnknown(o *Result, res *result.Result) bool {
	return res != nil && o.isInconclusiveWithProgress() &&
		res.HasFinding(result.CodeWritesDiffer, result.CodeEffectNotCompared, result.CodeReferenceFailed)
}

// The methods below return why a drill is skipped, or "" if the service meets the condition.

func (s *Suite) needsStarted() string {
	if s.Profile.ServiceAlreadyRunning() {
		return "not safe for a service that is already running: set service.command"
	}
	return ""
}

func (s *Suite) needsWire() string {
	if isOtherBroker := s.Profile.Hosted(); isOtherBroker {
		return "it needs the wire observer, which supports only RabbitMQ"
	}
	steady := s.results[trial.SteadyLoad]
	missedDeliveries := steady != nil && steady.Observed.Lacks(result.SeeEachDelivery)
	if s.Profile.Service.Observe == profile.ObserveOutside || missedDeliveries {
		return trial.NotOnWire
	}
	return ""
}

func (s *Suite) needsDatabase() string {
	if s.Profile.Service.UsesDatabase() {
		return ""
	}
	return "the service does not use the run's database: it is given no {{postgres}} or {{jdbc}}"
}

// needsCommits skips a drill if the steady-load drill has read no commit.
func (s *Suite) needsCommits() string {
	if why := cmp.Or(s.needsStarted(), s.needsDatabase()); why != "" {
		return why
	}
	steady := s.results[trial.SteadyLoad]
	if steady == nil { // nothing is known about the commits yet
		return ""
	}
	if why, unread := steady.Finding(result.CodeCommitsUnread); unread {
		return why.Headline()
	}
	if c := steady.Commits(); c == nil || c.Count == 0 {
		return "the service committed nothing to a logged table under steady load"
	}
	return ""
}

// needsHeldCommits is for the faults that hold back the response to a commit.
func (s *Suite) needsHeldCommits() string {
	if why := s.needsCommits(); why != "" {
		return why
	}
	if !s.OwnDatabase {
		return "holding a commit affects the whole server, so spillway does that only on its own: omit --postgres"
	}
	return ""
}

func (s *Suite) needsBrokerRestart() string {
	if s.Profile.FaultKindUnsupported(profile.FaultBrokerRestart) != "" {
		return "this broker cannot be restarted"
	}
	if !s.OwnBroker {
		return "spillway restarts only a broker that it started: omit --uri"
	}
	return ""
}

// needsRetries skips a drill if the service published no retries in the database-outage drill. It
// does not skip if that drill did not run or the service's publishes were not observed. Parked
// copies do not count as retries.
func (s *Suite) needsRetries() string {
	outage := s.results[trial.DatabaseOutage]
	if outage == nil || outage.Observed.Lacks(result.SeeEachDelivery) {
		return ""
	}
	var copies int64
	for _, route := range s.outageRoutes() {
		copies += route.Published
	}
	if copies <= outage.Messages.Parked {
		return "the service published no retries in the database outage"
	}
	return ""
}

// outageRoutes returns the routes to which the service published in the database outage, and not
// under steady load.
func (s *Suite) outageRoutes() []result.ServicePublishes {
	steady := trial.PublishesOf(s.results[trial.SteadyLoad])
	return slices.DeleteFunc(slices.Clone(trial.PublishesOf(s.results[trial.DatabaseOutage])), func(p result.ServicePublishes) bool {
		return slices.ContainsFunc(steady, func(u result.ServicePublishes) bool { return u.Exchange == p.Exchange && u.RoutingKey == p.RoutingKey })
	})
}

// retryQueues returns the queues to which the service published retries directly, through the
// default exchange. It omits the work queue, since blocking that would block the load.
func (s *Suite) retryQueues() (names []string) {
	parking := slices.Concat(trial.ParkingQueues(s.results[trial.PoisonMessage]), trial.ParkingQueues(s.results[trial.DatabaseOutage]))
	for _, route := range s.outageRoutes() {
		if name := route.RoutingKey; route.Exchange == "" && name != s.Profile.Service.Queue && !slices.Contains(parking, name) {
			names = append(names, name)
		}
	}
	return names
}
