package experiment

import (
	"cmp"
	"context"
	"fmt"
	"maps"
	"os"
	"path/filepath"

	"spillway/internal/analysis/series"
	"spillway/internal/experiment/origin"
	"spillway/internal/profile"
	"spillway/internal/result"
	"spillway/internal/result/exit"
	"spillway/internal/sys/buildinfo"
	"spillway/internal/upgrade"
)

// Reuse follows what one command takes over from earlier ones. The zero value is ready for use.
type Reuse struct {
	Outputs     []string // the paths that the command writes to, which are no code
	IsUndecided bool     // the answer asks for more runs, whatever its exit code

	codes   map[string]origin.Code   // as they were before the first run, by the keys that start them
	claimed map[string]origin.Origin // by directory
	stored  map[string]bool          // the ids of the earlier runs there, and whether each was used
	unknown string                   // see series.Reused
}

// claimOrigin refuses a directory that has runs of another origin. Otherwise, it calls claimProfile and records the origin.
func (rn *Runner) claimOrigin(ctx context.Context, dir string, p *profile.Profile, claimProfile func() error) error {
	u := rn.Reuse
	if _, isClaimed := u.claimed[dir]; isClaimed {
		return claimProfile()
	}
	if u.claimed == nil {
		u.codes, u.claimed, u.stored = map[string]origin.Code{}, map[string]origin.Origin{}, map[string]bool{}
	}

	servers, serversErr := rn.DescribeServers(ctx, p) // without stored runs, the first run reports an error
	o := origin.Origin{Build: buildinfo.ID(), Servers: servers, Code: rn.codeOf(ctx, p)}
	if stored := reusableRuns(dir); len(stored) > 0 {
		earlier := origin.Read(dir)
		unknown, err := o.MayReuse(earlier)
		switch {
		case err != nil && serversErr != nil && o.Build == earlier.Build:
			return exit.Environment(serversErr)
		case err != nil:
			return exit.Usage(fmt.Errorf("%s holds %w; choose another directory with -o", dir, err))
		}
		o = earlier
		u.unknown = cmp.Or(u.unknown, unknown)
		maps.Copy(u.stored, stored)
	}
	if err := claimProfile(); err != nil {
		return err
	}

	o.Unfinished = true
	u.claimed[dir] = o
	if err := o.Write(dir); err != nil {
		return exit.Environment(err)
	}
	return nil
}

// codeOf returns the code of a profile. A gate with a Base proves that its sides run the code of the repository.
func (rn *Runner) codeOf(ctx context.Context, p *profile.Profile) origin.Code {
	if rn.Base != nil {
		return origin.Code{Git: rn.Base.Change, IsKnown: !origin.IsRemote(p)}
	}
	s := &p.Service
	key := fmt.Sprintf("%q", []any{s.Dir, s.Build, s.Command, s.Also, s.Files, s.Done.Command, p.Setup.Command, p.Effect.Command, p.Effect.URL, s.Queue})
	if _, isRead := rn.Reuse.codes[key]; !isRead {
		rn.Reuse.codes[key] = origin.ReadCode(ctx, p, rn.Reuse.Outputs)
	}
	return rn.Reuse.codes[key]
}

// reusableRuns returns the ids of the runs in dir that would not be made again, none of them used yet.
func reusableRuns(dir string) map[string]bool {
	ids := map[string]bool{}
	entries, _ := os.ReadDir(dir) // it may not exist yet
	for _, entry := range entries {
		if r, err := upgrade.ReadResult(filepath.Join(dir, entry.Name(), result.FileResult)); err == nil && (r.Measured() || r.BrokeGuarantee()) {
			ids[r.Run.ID] = false
		}
	}
	return ids
}

// Count notes that the answer rests on runs, which may be nil.
func (u *Reuse) Count(runs ...*result.Result) {
	for _, r := range runs {
		if r == nil {
			continue
		}
		if _, isStored := u.stored[r.Run.ID]; isStored {
			u.stored[r.Run.ID] = true
		}
	}
}

// Reused says how many of the counted runs an earlier command has made.
func (u *Reuse) Reused() (reused series.Reused) {
	for _, isUsed := range u.stored {
		if isUsed {
			reused = series.Reused{Runs: reused.Runs + 1, Unknown: u.unknown}
		}
	}
	return reused
}

// Finish records that the command is finished, if its exit code is that of a decided answer.
func (u *Reuse) Finish(exitCode int) {
	isDecided := exitCode == result.ExitPass || exitCode == result.ExitMissed || exitCode == result.ExitBroken
	if !isDecided || u.IsUndecided {
		return
	}
	for dir, o := range u.claimed {
		o.Unfinished = false
		if o.Write(dir) != nil {
			_ = os.Remove(filepath.Join(dir, origin.File)) // without a record, nothing is reused
		}
	}
}
