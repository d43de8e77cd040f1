package run

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"maps"
	"path/filepath"
	"strconv"
	"time"

	"spillway/internal/analysis/advice"
	"spillway/internal/event"
	"spillway/internal/lifecycle"
	"spillway/internal/model"
	"spillway/internal/profile"
	"spillway/internal/report/rundoc"
	"spillway/internal/result"
	"spillway/internal/secret"
	"spillway/internal/sut"
	"spillway/internal/sys/wholefile"
	"spillway/workers/retry"
)

// result builds the run's result, including its verdict.
func (r *run) result() (*result.Result, error) {
	effective, err := json.Marshal(r.Profile)
	if err != nil {
		return nil, fmt.Errorf("profile: %w", err)
	}

	res := &result.Result{
		Schema: result.Schema, Run: r.identity(), Environment: r.env, Profile: effective, Phases: r.phases,
		Messages: r.messages(), Rates: r.rates(), Inbox: r.inbox(), Drain: r.Drain, Dir: r.opts.Dir,
	}

	r.omitUnmeasured(res)
	r.judge(res)
	return res.Clone(), nil // the parts may have reported pointers into the run
}

// identityOf returns the fields of result.Run that are known before the run starts.
func identityOf(o *Options) result.Run {
	labels := map[string]string{}
	maps.Copy(labels, o.Profile.Labels)
	maps.Copy(labels, o.Labels) // these override the profile's labels

	for name, value := range labels {
		labels[name] = secret.Mask(name, value)
	}

	now := time.Now()
	seed := cmp.Or(o.Profile.Seed, o.PairSeed, uint64(now.UnixNano()))
	return result.Run{
		ID: o.RunID, Name: o.Profile.Name, StartedAt: now.UTC(), Labels: labels,
		Version: o.Version, Revision: o.Revision, Seed: seed, LoadMode: o.Profile.Load.Mode,
	}
}

// identity returns the run's identity with the current time as its finish time.
func (r *run) identity() result.Run {
	id := r.id
	id.Shortened = r.shortened.Load()
	id.FinishedAt, id.Instances, id.Replays = time.Now().UTC(), r.instances(r.Account.Offered), r.Files.UsedBy(r.Profile)
	return id
}

// instances returns the instances of the run. If there is only one, it is reported as having
// offered the given number of messages.
func (r *run) instances(offered int64) []result.Instance {
	if r.leader != nil {
		return r.leader.Instances()
	}
	return []result.Instance{{ID: 0, Offered: offered}}
}

// messages combines the audited account with the counts that only events provide.
func (r *run) messages() result.Messages {
	a := &r.Account
	c := r.ledger.Counts()
	unknown := a.Unknown + a.NoOutcome - a.OutboxPending // a message that is still in the outbox is known to be unsent
	return result.Messages{
		Offered: a.Offered, Shed: a.Shed, Confirmed: a.Confirmed, Returned: a.Returned, Nacked: a.Nacked,
		Unknown: unknown, OutboxPending: a.OutboxPending, Publishes: a.Publishes, Republished: a.Republished,
		Delivered: c.Delivered, Redelivered: c.Redelivered, DuplicateDeliveries: c.Duplicates, RetriesScheduled: c.Retried,
		Applied: a.Applied, Refused: a.Refused, Ignored: a.Ignored, Parked: a.Parked, ParkedByReason: byEveryReason(c.ParkedFor),
		GivenUp: &a.GivenUp, QueuedAtEnd: a.Queued, Expired: a.Expired, Settled: a.Settled, Lost: a.Lost, DuplicateEffects: a.DuplicateEffects,
		MissingEffects: a.MissingEffects, NotAudited: a.NotAudited, Overlaps: a.Overlaps, RetriesPerMessage: byRetryCount(r.ledger.RetriesOfAll()),
	}
}

// byRetryCount converts retry counts to JSON object keys.
func byRetryCount(messages map[int]int64) map[string]int64 {
	out := map[string]int64{}
	for retries, n := range messages {
		out[strconv.Itoa(retries)] = n
	}
	return out
}

// byEveryReason returns the parked counts with a zero for each reason that did not occur, so that
// the result shows 0 rather than an unknown value.
func byEveryReason(parked map[string]int64) map[string]int64 {
	all := map[string]int64{}
	for _, reason := range retry.Reasons() {
		all[string(reason)] = 0
	}
	maps.Copy(all, parked)
	return all
}

// rates returns the rates over the measured load.
func (r *run) rates() result.Rates {
	start, end, ok := r.measured.span()
	if !ok {
		return result.Rates{}
	}

	per := perSecond(end.at - start.at)
	s := start.counts
	e := end.counts
	firstConfirms := (e.Confirmed - e.Repeated) - (s.Confirmed - s.Repeated)
	rates := result.Rates{
		Offered: per(e.Offered - s.Offered), Confirmed: per(firstConfirms), Delivered: per(e.Delivered - s.Delivered),
		Acked: per(e.Acked - s.Acked), Applied: per(doneBetween(&start, &end, r.History)), Parked: per(e.Parked - s.Parked),
	}

	// Without a check of effects, doneBetween has counted the messages that the service settled.
	if r.History != nil && r.Profile.Unchecked() {
		rates.Settled = rates.Applied
	}

	// If effects were seen for only some messages, the settled ones are all that left the queue without being parked.
	if r.History != nil && r.Account.Settled > 0 && !r.observed().Lacks(result.SeeEffects) {
		ended, _ := r.History.Count(start.at, end.at)
		parked := e.Parked - s.Parked
		if drops := &r.Account.Drops; drops.Setting != "" { // the broker may have parked them itself, and then they are not in ended
			parked = 0
		}
		rates.Settled = per(max(0, ended-parked))
	}
	return rates
}

// doneBetween returns the number of messages that were applied between two readings. If effects are
// not checked, it counts the messages that the service settled instead.
func doneBetween(start, end *reading, history *lifecycle.History) int64 {
	if history == nil {
		return end.counts.Applied - start.counts.Applied
	}
	_, done := history.Count(start.at, end.at)
	return done
}

func perSecond(span time.Duration) func(int64) *float64 {
	return func(n int64) *float64 { return result.Number(float64(n) / span.Seconds()) }
}

func (r *run) inbox() result.Inbox {
	counts := r.ledger.Counts()
	out := result.Inbox{
		DuplicatesAbsorbed: counts.Duplicates,
	}
	if done := r.Account.Applied + r.Account.Refused + r.Account.Ignored; done > 0 && r.Commits > 0 {
		out.CommitsPerMessage = result.Number(float64(r.Commits) / float64(done))
	}

	start, end, ok := r.measured.span()
	if !ok {
		return out
	}

	per := perSecond(end.at - start.at)
	applied := doneBetween(&start, &end, r.History)
	claims := applied + end.counts.Refused - start.counts.Refused + end.counts.Handled[event.Ignored] - start.counts.Handled[event.Ignored]
	out.AppliedPerSecond, out.ClaimsPerSecond = per(applied), per(claims)

	if start.databaseKnown && end.databaseKnown {
		d := end.database.Since(start.database)
		out.CommitsPerSecond = per(d.Commits)
		out.WALBytes = result.Number(float64(d.WALBytes))
		out.DeadTuples = result.Number(float64(d.DeadTuples))

		if d.Commits > 0 {
			out.RowsPerCommit = result.Number(float64(claims) / float64(d.Commits))
		}
		if claims > 0 {
			out.WALBytesPerMessage = result.Number(float64(d.WALBytes) / float64(claims))
		}
	}

	return out
}

// save writes the run's remaining files; the latency logs and the series already exist. It writes
// the result first, because that matters most if the disk fills up. The error wraps ErrUnsaved.
func (r *run) save(ctx context.Context, res *result.Result) error {
	if err := r.saveResult(res); err != nil {
		return fmt.Errorf("the result was %w in %s: %w", ErrUnsaved, r.opts.Dir, err)
	}
	if !isUnremarkable(res) && r.opts.Servers.Control != nil {
		r.copyServerLogs()
	}
	r.advise(ctx, res)

	var err error
	if pageErr := rundoc.Save(r.dir, r.opts.ParentHref); pageErr != nil {
		err = fmt.Errorf("%s was %w in %s (`spillway report` regenerates it): %w", result.FileReport, ErrUnsaved, r.opts.Dir, pageErr)
	}
	if filesErr := r.monitor.FilesErr(); filesErr != nil {
		err = errors.Join(err, fmt.Errorf("the series and latency logs were %w completely in %s: %w", ErrUnsaved, r.opts.Dir, filesErr))
	}
	res.Files = filesIn(r.opts.Dir)
	return err
}

// advise adds simulated advice to a result that is already saved, so that no failure and no Ctrl-C can lose that.
func (r *run) advise(ctx context.Context, res *result.Result) {
	if r.opts.Simulate == nil {
		return
	}

	advice.Give(ctx, model.Run{Result: res, Profile: r.Profile}, r.opts.Simulate)
	if res.Advice == nil {
		return
	}
	if err := result.Write(r.dir, res); err != nil {
		r.Logf("the result is saved without its advice: %v", err)
	}
}

// saveResult writes the profile and the result, which other subcommands read, and then replaces any
// earlier result.
func (r *run) saveResult(res *result.Result) error {
	kept, err := r.Files.Keep(r.opts.Dir, r.Profile)
	if err != nil {
		r.Logf("%v; the saved %s can only be rerun where that file exists", err, result.FileProfile) // not fatal, because the result matters more
	}

	if err := wholefile.Write(filepath.Join(r.dir, result.FileProfile), profile.Marshal(kept)); err != nil {
		return err
	}

	redactFindings(res, r.secrets)
	if err := result.Write(r.dir, res); err != nil {
		return err
	}

	res.Dir = r.opts.Dir
	return r.replaceEarlier()
}

// observed returns what the run can see so far. It is safe for concurrent use.
func (r *run) observed() result.Observed {
	seen := r.system.Observes()
	if r.Unobserved {
		seen &^= result.SeeDeliveries | result.SeeHandlers | result.SeeMessages
	}
	return seen
}

// omitUnmeasured sets to null what the run could not measure.
func (r *run) omitUnmeasured(res *result.Result) {
	res.Observed = r.observed()
	result.OmitUnobserved(res)
	if in := &res.Inbox; !sut.UsesDatabase(r.Profile) {
		in.CommitsPerSecond = nil
		in.RowsPerCommit = nil
		in.WALBytes = nil
		in.WALBytesPerMessage = nil
		in.DeadTuples = nil
	}
}
