package cli

import (
	"context"
	"fmt"
	"io"
	"os"
	"slices"
	"time"

	"github.com/spf13/pflag"

	"spillway/internal/input/address"
	"spillway/internal/profile"
	"spillway/internal/result"
	"spillway/internal/result/upload"
)

// uploadFlag says where the files of a run go when it is over.
type uploadFlag struct {
	address string // a secret; "" is nowhere
	to      *upload.Target
}

func (u *uploadFlag) register(flags *pflag.FlagSet) {
	flags.StringVar(&u.address, "upload", "", "after the verdict, put the run's files as one archive (.tar.gz) to this presigned address, by HTTP PUT; "+
		"in $SPILLWAY_UPLOAD other users of the machine cannot read it")
}

// check refuses an address that takes nothing, or leads to a host that was not named on purpose.
func (u *uploadFlag) check(allowed []string) (err error) {
	if u.address == "" {
		return nil
	}
	if u.to, err = upload.Parse(u.address); err != nil {
		return usageError(fmt.Errorf("--upload: %w", err))
	}
	if host := u.to.Host(); !address.IsLoopback(host) && !slices.Contains(allowed, host) {
		return environmentError(fmt.Errorf("--upload: host %q is not on this machine: give --allow-host %s if the run's files may go there", host, host))
	}
	return nil
}

// fits refuses what would go wrong when the run is over: a folder with more in it than the run's files, and an address that takes nothing any more.
func (u *uploadFlag) fits(dir string, p *profile.Profile, maxTime time.Duration) error {
	if u.to == nil {
		return nil
	}
	if there, _ := os.ReadDir(dir); len(there) > 0 { // one that cannot be read is no folder for a run either
		return usageError(fmt.Errorf("--upload sends the whole folder, and %s has files already: give a new one with -o", dir))
	}
	load := p.Load.Warmup + p.Load.Duration
	if maxTime > 0 {
		load = min(load, maxTime)
	}
	if until := u.to.Until(); !until.IsZero() && until.Before(time.Now().Add(load)) {
		return usageError(fmt.Errorf("--upload: the address can be used until %s, and the load alone takes %v: sign one for a longer time",
			until.Format("2006-01-02 15:04:05 MST"), load))
	}
	return nil
}

// send puts the files of a run to the address. An error is one about files that could not be written: it changes the exit code of a pass alone.
func (u *uploadFlag) send(ctx context.Context, res *result.Result, out io.Writer) error {
	if u.to == nil {
		return nil
	}
	if ctx.Err() != nil { // the run was interrupted, and has a result all the same
		ctx = context.WithoutCancel(ctx)
	}
	err := u.to.Send(ctx, res.Dir, res.Run.ID)
	switch {
	case err == nil:
		_, err = fmt.Fprintf(out, "  uploaded to %s\n", u.to.Host())
		return err
	case res.Run.ExitCode == result.ExitPass:
		return environmentError(fmt.Errorf("the run passed, and its files are in %s, but they were not uploaded to %s, hence exit code %d: %w",
			res.Dir, u.to.Host(), result.ExitEnvironment, err))
	default:
		return fmt.Errorf("the run's files are in %s, but they were not uploaded to %s: %w", res.Dir, u.to.Host(), err)
	}
}
