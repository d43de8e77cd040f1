package cli

import (
	"context"
	"fmt"
	"io"
	"os"
	"slices"
	"time"

	"github.com/spf13/pflag"

	"spillway/internal/profile"
	"spillway/internal/result"
	"spillway/internal/result/exit"
	"spillway/internal/result/upload"
	"spillway/internal/sys/address"
)

// uploadFlag is --upload.
type uploadFlag struct {
	address string // a secret; "" disables the upload
	to      *upload.Target
}

func (u *uploadFlag) addFlags(flags *pflag.FlagSet) {
	flags.StringVar(&u.address, "upload", "", "after the run, PUT its files as one .tar.gz archive to this presigned `URL`; "+
		"set $SPILLWAY_UPLOAD instead to keep it out of the process list")
}

// check rejects an invalid URL, and a remote host without --allow-host.
func (u *uploadFlag) check(allowed []string) (err error) {
	if u.address == "" {
		return nil
	}
	if u.to, err = upload.Parse(u.address); err != nil {
		return exit.Usage(fmt.Errorf("--upload: %w", err))
	}
	if host := u.to.Host(); !address.IsLoopback(host) && !slices.Contains(allowed, host) {
		return exit.Environment(fmt.Errorf("--upload: host %q is not on this machine; add --allow-host %s to upload the run's files there", host, host))
	}
	return nil
}

// checkBeforeRun rejects what would fail after the run: a directory that already has other files, and a
// URL that expires before the load ends.
func (u *uploadFlag) checkBeforeRun(dir string, p *profile.Profile, maxTime time.Duration) error {
	if u.to == nil {
		return nil
	}
	if existing, _ := os.ReadDir(dir); len(existing) > 0 { // the run reports an unreadable directory
		return exit.Usage(fmt.Errorf("--upload sends the entire directory, and %s is not empty; choose a new one with -o", dir))
	}
	load := p.Load.Warmup + p.Load.Duration
	if maxTime > 0 {
		load = min(load, maxTime)
	}
	if until := u.to.Expiry(); !until.IsZero() && until.Before(time.Now().Add(load)) {
		return exit.Usage(fmt.Errorf("--upload: the URL expires at %s, but the load alone takes %v; presign one with a later expiry",
			until.Format("2006-01-02 15:04:05 MST"), load))
	}
	return nil
}

// sendRun uploads the files of a run. Like other output errors, a failure changes the exit code only
// if the run passed.
func (u *uploadFlag) sendRun(ctx context.Context, res *result.Result, out io.Writer) error {
	if u.to == nil {
		return nil
	}
	if ctx.Err() != nil { // an interrupted run still has a result
		ctx = context.WithoutCancel(ctx)
	}
	err := u.to.Send(ctx, res.Dir, res.Run.ID)
	switch {
	case err == nil:
		_, err = fmt.Fprintf(out, "  uploaded to %s\n", u.to.Host())
		return err
	case res.Run.ExitCode == result.ExitPass:
		return exit.Environment(fmt.Errorf("the run passed, and its files are in %s, but they were not uploaded to %s, hence exit code %d: %w",
			res.Dir, u.to.Host(), result.ExitEnvironment, err))
	default:
		return fmt.Errorf("the run's files are in %s, but they were not uploaded to %s: %w", res.Dir, u.to.Host(), err)
	}
}
