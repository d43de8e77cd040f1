package drill

import (
	"context"
	"errors"
	"fmt"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"time"

	"spillway/internal/analysis/series"
	"spillway/internal/broker/admin"
	"spillway/internal/fault"
	"spillway/internal/observe/commits"
	"spillway/internal/observe/completion"
	"spillway/internal/observe/publishes"
	"spillway/internal/profile"
	"spillway/internal/result"
	"spillway/internal/validate/orders"
)

// Job is a drill to run.
type Job struct {
	Name        string
	Profile     *profile.Profile
	Unsupported error  // why the broker cannot run the drill; nil if it can
	Trial       *Trial // nil for a built-in drill
	// Pairing is nil unless the run's writes are compared with those of others.
	Pairing *commits.Pairing
	// Reference is what the requests of a producer must commit and publish. It is nil for a consumer.
	Reference *orders.Reference
	// FollowUps is nil unless the events of a consumer are compared with those of other runs.
	FollowUps *publishes.Pairing
	// Effects is nil unless effects outside PostgreSQL are compared with those of other runs.
	Effects *completion.Pairing
	// JobLimit is how long the service may take for a background job, or 0 if the user has not said.
	JobLimit time.Duration
	// Outputs is what the run learns or knows about the output topics of a user's service.
	Outputs admin.Outputs
	// Nested marks a reference run that a drill has asked for. That drill is still in its audit, and has the servers.
	Nested bool
	// IsReference marks a run that only serves other drills, such as an unnamed drill. Unlike a Nested run, it has the
	// servers to itself. Nothing of it is kept or exported.
	IsReference bool
	// Templates are the paths of bodies that were not read with the user's profile. Profile has the traffic.PrivateName of each.
	Templates []string

	timeAfterLoad time.Duration // see Series.timeAfterLoad
}

func (j *Job) isBuiltIn() bool { return j.Trial == nil }

// Runner executes the runs of a Series.
type Runner interface {
	// Prepare provides the servers for a profile, and reports whether they outlive the command. The
	// error wraps fault.ErrUnavailable if this machine cannot provide them.
	Prepare(ctx context.Context, p *profile.Profile) (persistent bool, err error)
	// Run executes one run on the servers of the last Prepare, and writes its files to dir.
	Run(ctx context.Context, job Job, dir string) Result
	// ExitCode returns the exit code for an error of Prepare.
	ExitCode(err error) int
}

// Series runs drills, in sequence unless it has Lanes. Results holds the finished ones in the order
// of the drills, even if a later one fails to start.
type Series struct {
	Runner       Runner
	Lanes        []Runner // further runners, whose servers have started; see lanes.go
	Dir          string   // parent of the drills' directories
	MaxRepeats   int      // how often an inconclusive drill may be repeated
	RepeatMissed bool     // a drill whose fault missed is repeated once, even if MaxRepeats is 0
	Keep         bool     // the runs leave their queues and schemas for inspection
	ReplayFlags  string   // appended to the command that replays a random drill; starts with a space

	series.Reporter

	Results  []Result
	Coverage Coverage // covers the drills that passed or failed

	mu          sync.Mutex // guards the series, its tasks and its suite; a lane releases it only for a run
	changed     sync.Cond  // a task or a reference run has ended
	started     int        // the number of tasks that have started, not counting repeats
	persistent  bool       // the servers outlive the command
	overheads   series.Overheads
	askedWrites []string // the tables and columns that a drill has asked the user about; see question.go
}

// Run runs built-in drills. It stops at a drill whose servers cannot be started, since later drills
// would need them too. If that is the first drill, it returns the error.
//
// Each drill becomes a task, which runTasks runs with s.mu held. If a drill does not pass beside others, its task
// "awaits a repeat", and is run a second time, alone.
func (s *Series) Run(ctx context.Context, jobs []Job) (err error) {
	tasks := make([]*task, len(jobs))
	stopped := false // the servers of some drill did not start
	timeOf := func(i int) time.Duration { return s.timeOf(jobs[i]) }
	for i, job := range jobs {
		t := &task{name: job.Name, alone: s.mustRunAlone(job)}
		tasks[i] = t
		t.run = func() {
			isNotReached := stopped && !t.awaitsRepeat // a drill that has begun still gets its repeat
			if ctx.Err() != nil || isNotReached {
				return
			}
			announce := func() { s.announceTask(tasks, t, job.Name, timeOf) }
			if startErr := s.runJob(ctx, t, job, announce); startErr != nil {
				stopped = true
				err = s.notStarted(tasks, t, startErr)
			}
		}
	}
	s.runTasks(ctx, tasks)
	for i, t := range tasks {
		if t.result == nil {
			continue
		}
		s.Results = append(s.Results, *t.result)
		if t.result.Status == Pass || t.result.Status == Fail {
			s.Coverage.Cover(jobs[i].Profile)
		}
	}
	return err
}

// mustRunAlone reports whether there is only one lane, or the drill needs a cluster: one for each lane would not fit.
func (s *Series) mustRunAlone(job Job) bool {
	return len(s.Lanes) == 0 || job.Profile.Topology.Nodes > 1
}

// runJob runs a built-in drill, unless the broker does not support it. It fails if the servers do not start.
func (s *Series) runJob(ctx context.Context, t *task, job Job, announce func()) (err error) {
	if job.Unsupported != nil {
		t.result = new(NewResult(job.Name, nil, job.Unsupported, 0))
		return nil //nolint:nilerr // the drill is skipped
	}
	announce()
	s.persistent, err = t.lane.Prepare(ctx, job.Profile)
	if errors.Is(err, fault.ErrUnavailable) { // this machine cannot run the drill, so it is skipped for good
		t.result = new(NewResult(job.Name, nil, err, 0))
		t.awaitsRepeat = false
		return nil
	}
	if err != nil {
		return err
	}
	s.attemptJob(ctx, t, job)
	return nil
}

func (s *Series) timeOf(job Job) time.Duration {
	if job.Unsupported != nil {
		return 0
	}
	return series.LoadTime(job.Profile) + s.overheads.Mean(series.DefaultOverhead)
}

// notStarted gives an inconclusive result to a drill whose servers did not start, and says in it how many drills
// remain unrun. If no drill has a result yet, it returns err instead.
func (s *Series) notStarted(tasks []*task, t *task, err error) error {
	remaining := len(slices.DeleteFunc(slices.Clone(tasks), func(other *task) bool { return other == t || other.result != nil }))
	hasAnyResult := remaining < len(tasks)-1 || t.awaitsRepeat
	if !hasAnyResult {
		return err
	}
	o := NewResult(t.name, nil, err, 0)
	o.ExitCode = s.Runner.ExitCode(err)
	o.Attempts = 0
	switch {
	case remaining == 1:
		o.Reasons = append(o.Reasons, "1 later drill was not run for the same reason")
	case remaining > 1:
		o.Reasons = append(o.Reasons, fmt.Sprintf("%d later drills were not run for the same reason", remaining))
	}
	t.result = &o
	t.awaitsRepeat = false
	return nil
}

// untilConclusive runs a drill, and repeats it up to MaxRepeats times while it is inconclusive. before is
// its attempt beside other drills, or nil.
func (s *Series) untilConclusive(ctx context.Context, lane Runner, job Job, before *Result) Result {
	o := s.runOnce(ctx, lane, job)
	if before != nil {
		o.RecordPrevious(before)
	}
	for repeats := 0; s.needsRepeat(job, &o, repeats) && ctx.Err() == nil; repeats++ {
		next := s.runOnce(ctx, lane, job)
		next.RecordPrevious(&o)
		o = next
	}
	return o
}

// needsRepeat reports whether a drill is run again, given its last result and the number of its repeats so far.
func (s *Series) needsRepeat(job Job, last *Result, repeats int) bool {
	if last.Status != Inconclusive || job.IsReference || last.awaitsAnswer {
		return false
	}
	repeatsFirstMiss := repeats == 0 && s.RepeatMissed && last.faultMissed
	return repeats < s.MaxRepeats || repeatsFirstMiss
}

// drillTimeout is how long a built-in drill may take before its load is stopped and it fails. The
// backlog is still drained, within the profile's drain.timeout.
const drillTimeout = 4 * time.Minute

var errTimeout = fmt.Errorf("the drill timed out after %v", drillTimeout)

// runOnce makes one attempt at a drill.
func (s *Series) runOnce(ctx context.Context, lane Runner, job Job) Result {
	if job.IsReference {
		return s.runOn(ctx, lane, job, filepath.Join(s.Dir, DirReferences, job.Name))
	}
	var dropped []string // the thresholds that --keep leaves unchecked
	if s.Keep && s.persistent {
		job.Profile, dropped = withoutRedrive(job.Profile)
	}
	if job.isBuiltIn() { // no limit for a service's drill: --set may lengthen it, and each of its steps has a timeout
		var cancel context.CancelFunc
		ctx, cancel = context.WithTimeoutCause(ctx, drillTimeout, errTimeout)
		defer cancel()
	}
	o := s.runOn(ctx, lane, job, filepath.Join(s.Dir, job.Name))
	s.referToQuestion(&o, job)
	// The time spent outside the load goes into the estimate of the time left.
	loadTimeIsKnown := job.isBuiltIn() || !job.Trial.Drill.UntilHealed
	if loadTimeIsKnown && !o.Reused {
		s.overheads.Add(series.LoadTime(job.Profile)+job.timeAfterLoad, time.Duration(o.Seconds*float64(time.Second)))
	}
	if errors.Is(context.Cause(ctx), errTimeout) {
		o.failOnTimeout()
	}
	if o.Status != Pass && IsRandom(job.Name) {
		o.Reasons = append(o.Reasons, "to reproduce: "+replayCommand(job.Name)+s.ReplayFlags)
	}
	if s.Keep {
		o.noteKept(s.persistent, dropped)
	}
	s.Logf("drill %s: %s", job.Name, o.Status)
	return o
}

// failOnTimeout fails a drill as if it had missed a threshold, unless it already has a more serious exit code.
func (o *Result) failOnTimeout() {
	o.Status = Fail
	o.Reasons = append(o.Reasons, errTimeout.Error())
	if o.ExitCode != result.ExitBroken && o.ExitCode != result.ExitInternal {
		o.ExitCode = result.ExitMissed
	}
}

// withoutRedrive returns the profile of a drill whose parking queue is kept for inspection. It
// removes the redrive, which would empty the queue, and the thresholds that depend on it, which it
// returns as dropped.
func withoutRedrive(p *profile.Profile) (kept *profile.Profile, dropped []string) {
	if p.Redrive.Rate == 0 {
		return p, nil
	}
	changed := *p
	changed.Redrive.Rate = 0
	changed.Thresholds = nil
	for _, t := range p.Thresholds {
		if strings.HasPrefix(t, "redrive.") || strings.HasPrefix(t, "messages.parked") {
			dropped = append(dropped, t)
		} else {
			changed.Thresholds = append(changed.Thresholds, t)
		}
	}
	return &changed, dropped
}

// noteKept adds notes on the thresholds that --keep removed from a drill, and on how to redrive the
// parked messages.
func (o *Result) noteKept(persistent bool, dropped []string) {
	switch {
	case !persistent:
		o.Notes = append(o.Notes, "--keep has no effect, since these servers stop with the drill: start persistent ones with `spillway stack up --detach`, or give server addresses")
	case len(dropped) > 0 && o.Folder != "":
		o.Notes = append(o.Notes, "--keep skipped the redrive, so these thresholds were not checked: "+strings.Join(dropped, ", "),
			"to continue: spillway redrive "+profile.ShellWord(o.Folder)+" --dry-run")
	}
}
