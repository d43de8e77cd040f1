package drill

import (
	"context"
	"fmt"
	"slices"
	"time"

	"spillway/internal/result"
)

// This file decides when and on which lane a drill runs.
//
// Lanes still share the machine, and a service may own a port or a file that spillway does not know
// of. So a drill that does not pass beside other drills is repeated alone; see
// mayBeCausedByOtherLane.

// task is a drill of a series. Series.mu guards it.
//
// A task runs once or twice. If its first run, beside other drills, must be repeated, attemptJob sets awaitsRepeat and
// alone, and the task is ready again. The second run clears awaitsRepeat, and then the task is done.
type task struct {
	name    string
	after   []*task // the tasks whose final results it is derived from
	alone   bool    // no other drill may run beside it
	unnamed bool    // its result is not reported
	run     func()  // runs the drill through attemptJob; may leave result nil if the series has stopped
	// announceReference revises the time that is left, when the drill starts a reference run with that much load.
	announceReference func(load time.Duration)

	lane         Runner // nil unless it is running
	done         bool
	awaitsRepeat bool // the result is from a run beside other drills, and is not final
	result       *Result
}

// isReady reports whether the task has yet to run, and all tasks that it depends on are done.
func (t *task) isReady() bool {
	isRunning := t.lane != nil
	if t.done || isRunning {
		return false
	}
	isUnfinished := func(earlier *task) bool { return !earlier.done }
	return !slices.ContainsFunc(t.after, isUnfinished)
}

// runTasks gives each ready task a free lane, until all tasks are done. A task runs with s.mu held, and releases it
// only while its run executes (see runOn) or while it waits for another lane's reference run.
func (s *Series) runTasks(ctx context.Context, tasks []*task) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.changed.L = &s.mu
	s.started = 0
	free := append([]Runner{s.Runner}, s.Lanes...)
	laneCount := len(free)
	for {
		idle := len(free) == laneCount
		t := nextTask(tasks, idle)
		if t == nil && idle {
			return
		}
		if t == nil || len(free) == 0 {
			s.changed.Wait()
			continue
		}
		if t.alone { // all lanes are idle, and they stay so because the task runs on this goroutine
			t.lane = s.Runner
			s.runTask(ctx, t)
			continue
		}
		t.lane = free[0]
		free = free[1:]
		go func(lane Runner) {
			s.mu.Lock()
			defer s.mu.Unlock()
			s.runTask(ctx, t)
			free = append(free, lane)
			s.changed.Broadcast()
		}(t.lane)
	}
}

// nextTask returns the task to start, or nil. idle means that no lane is busy.
//
// To keep all lanes busy, it prefers a task that others wait for, and then the last task, since the
// later drills of a suite take longer. The tasks that must run alone come after those, in their
// order, and only when idle. But a question about the writes is confirmed first, since each further drill would
// have the same, and be repeated for it.
func nextTask(tasks []*task, idle bool) *task {
	ready := slices.DeleteFunc(slices.Clone(tasks), func(t *task) bool { return !t.isReady() })
	if i := slices.IndexFunc(ready, func(t *task) bool { return t.awaitsRepeat && t.result.asksAboutWrites }); i >= 0 {
		ready = ready[i : i+1]
	}
	isAwaited := func(t *task) bool {
		return slices.ContainsFunc(tasks, func(later *task) bool { return slices.Contains(later.after, t) })
	}
	shared := slices.DeleteFunc(slices.Clone(ready), func(t *task) bool { return t.alone })
	switch i := slices.IndexFunc(shared, isAwaited); {
	case i >= 0:
		return shared[i]
	case len(shared) > 0:
		return shared[len(shared)-1]
	case idle && len(ready) > 0:
		return ready[0]
	default:
		return nil
	}
}

// runTask makes the first run of a task or, unless the series is interrupted, its repeat.
func (s *Series) runTask(ctx context.Context, t *task) {
	if isFirstRun := !t.awaitsRepeat; isFirstRun {
		s.started++
		t.run()
	} else if ctx.Err() == nil {
		t.run()
	}
	// t.run may have set or cleared awaitsRepeat. After an interrupt, a repeat that is still due never comes.
	if t.awaitsRepeat && ctx.Err() != nil {
		t.awaitsRepeat = false
		t.result.withdrawVerdict()
	}
	t.lane = nil
	t.done = !t.awaitsRepeat
}

// withdrawVerdict makes a result inconclusive because an interrupt has prevented its repeat
// alone.
func (o *Result) withdrawVerdict() {
	reason := "interrupted"
	if o.Status == Fail {
		reason += " before it could be repeated alone; beside other drills: " + o.Line()
	}
	o.Status = Inconclusive
	o.ExitCode = result.ExitInterrupted
	o.awaitsAnswer = false
	o.Summary = ""
	o.Reasons = []string{reason}
	o.Problems = nil
	o.Remedies = nil
	o.Diff = nil
	o.Checks = result.Checks{}
}

// attemptJob runs the job of a task, and sets t.result. If the drill must be repeated alone, it sets t.awaitsRepeat.
func (s *Series) attemptJob(ctx context.Context, t *task, job Job) {
	if t.alone {
		s.attemptAlone(ctx, t, job)
		return
	}
	t.result = new(s.runOnce(ctx, t.lane, job))
	t.awaitsRepeat = mayBeCausedByOtherLane(job, t.result)
	t.alone = t.awaitsRepeat
}

// attemptAlone runs the job of a task while all other lanes are idle.
func (s *Series) attemptAlone(ctx context.Context, t *task, job Job) {
	if !t.awaitsRepeat {
		t.result = new(s.untilConclusive(ctx, t.lane, job, nil))
		return
	}
	first := t.result // of the attempt beside other drills
	brokeGuarantee := first.Status == Fail && first.ExitCode == result.ExitBroken
	before := &Result{Status: first.Status, Attempts: 1, Reasons: []string{fmt.Sprintf("%s (%s)", RepeatedAlone, first.Line())}}
	t.result = new(s.untilConclusive(ctx, t.lane, job, before))
	t.result.RepeatedAlone = true
	t.awaitsRepeat = false
	if o := t.result; brokeGuarantee && o.Status == Pass {
		o.Status = Inconclusive
		o.ExitCode = result.ExitInvalid
		o.Summary = ""
		o.Reasons = []string{passedOnlyAlone}
	}
}

// passedOnlyAlone is the reason why a later pass does not undo a lost or duplicated message.
const passedOnlyAlone = "it broke a guarantee beside other drills, but not alone: either the lanes share some state, or the defect depends on timing"

// RepeatedAlone is the reason that Result.Earlier gives for an attempt beside other drills.
const RepeatedAlone = "it ran beside other drills, so it was repeated alone"

// mayBeCausedByOtherLane reports whether another lane could be the reason why a drill did not pass.
func mayBeCausedByOtherLane(job Job, o *Result) bool {
	wasRun := o.Attempts > 0
	if o.Status == Pass || !wasRun || o.awaitsAnswer {
		return false
	}
	if job.isBuiltIn() && o.Status == Fail {
		// The built-in workers share only the CPUs with other lanes. That excuses neither a broken guarantee nor an
		// internal error, such as a wrong count.
		return o.ExitCode != result.ExitBroken && o.ExitCode != result.ExitInternal
	}
	return true
}

// runOn makes one run on a lane. The caller holds s.mu, which is released for the length of the
// run.
func (s *Series) runOn(ctx context.Context, lane Runner, job Job, dir string) Result {
	s.mu.Unlock()
	defer s.mu.Lock()
	return lane.Run(ctx, job, dir)
}

// announceTask reports that a task starts, and the time that is left. timeOf estimates the duration
// of tasks[i].
func (s *Series) announceTask(tasks []*task, t *task, title string, timeOf func(i int) time.Duration) {
	var done int
	var alone, shared time.Duration
	for i, other := range tasks {
		switch {
		case other.done:
			done++
		case other.alone:
			alone += timeOf(i)
		default:
			shared += timeOf(i)
		}
	}
	step := fmt.Sprintf("drill %d of %d: %s", s.started, len(tasks), title)
	if t.awaitsRepeat {
		step = "repeating alone: " + title
	}
	s.Announce(step, done, len(tasks), alone+shared/time.Duration(1+len(s.Lanes)))
}
