package process

import (
	"context"
	"fmt"
	"io"
	"os"
	"strings"
	"time"

	"spillway/internal/secret"
	"spillway/internal/sys/child"
	"spillway/internal/sys/walltime"
)

// SetupTimeout bounds setup.command, which may have to download or compile its tool first.
const SetupTimeout = 10 * time.Minute

// Setup is a command that prepares the service's database, such as a migration tool.
type Setup struct {
	Command []string
	Env     []string // the complete environment
	Dir     string   // directory for the log
	Timeout time.Duration
	// Variables names those of Env that a container gets.
	Variables []string
	// Checkout is where the command runs; nil is spillway's working directory.
	Checkout *Checkout
}

// buildTimeout bounds service.build, which may start with empty caches.
const buildTimeout = time.Hour

// Build runs service.build with spillway's whole environment, as the user would run it. Its log is
// a temporary file, which is kept only if the build fails.
func Build(ctx context.Context, command []string, in *Checkout) error {
	defer walltime.Begin(ctx, walltime.SetUp)()
	for _, variable := range os.Environ() {
		if name, value, _ := strings.Cut(variable, "="); name != "PWD" && name != "OLDPWD" { // directories, despite "PWD"
			for _, found := range secret.Find(name, value) {
				secret.From(ctx).AddPrivate(found)
			}
		}
	}
	dir, err := os.MkdirTemp("", "spillway-build-")
	if err != nil {
		return fmt.Errorf("service.build: %w", err)
	}
	err = Setup{Command: command, Env: os.Environ(), Dir: dir, Timeout: buildTimeout, Checkout: in}.runAs(ctx, "service.build", "build")
	if err == nil || ctx.Err() != nil {
		_ = os.RemoveAll(dir) // nothing depends on it
	}
	_ = os.Remove(dir) // fails if it has a log
	return err
}

// Run runs the command once. When it returns, the command and its descendants are gone. An error
// includes the tail of the output.
func (s Setup) Run(ctx context.Context) error { return s.runAs(ctx, "setup.command", "setup") }

// runAs is Run for the command of a profile key.
func (s Setup) runAs(ctx context.Context, key, logSuffix string) error {
	l, err := openLog(s.Dir, logSuffix, secret.From(ctx))
	if err != nil {
		return err
	}
	err = s.run(ctx, l)
	l.close()
	tail := lastLines(l.path, func(line string) string { return line })
	if tail == "" {
		_ = os.Remove(l.path) // an empty log would keep a failed run's directory from being removed
	}
	switch {
	case err == nil:
		return nil
	case tail == "":
		return fmt.Errorf("%s: %w", key, err)
	default:
		return fmt.Errorf("%s: %w%s; the end of its output (%s):\n%s", key, err, l.hint(), l.path, tail)
	}
}

func (s Setup) run(ctx context.Context, output io.Writer) error {
	timeoutCtx, cancel := context.WithTimeout(ctx, s.Timeout)
	defer cancel()
	tree, err := s.Checkout.start(asInstance(child.Program{Args: s.Command, Env: s.Env}, noInstance), s.Variables, output)
	if err != nil {
		return fmt.Errorf("cannot be started: %w; install the program, or give its path", err)
	}
	defer context.AfterFunc(timeoutCtx, tree.Kill)()
	switch err := tree.Wait(); {
	case err == nil:
		return nil
	case ctx.Err() != nil:
		return context.Cause(ctx)
	case timeoutCtx.Err() != nil:
		return fmt.Errorf("%s did not finish within %v and was killed; it must do its work and exit", s.Command[0], s.Timeout)
	default:
		return fmt.Errorf("%s failed: %w", s.Command[0], err)
	}
}
