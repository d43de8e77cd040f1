// Package gaterun prepares the two sides of a gate, and runs their pairs and drills. With --base, it
// checks out and builds the merge base (Change); with --baseline, it reads and writes the stored
// profile. Package analysis/gate judges the runs. Errors have an exit code.
//
// change*.go and base.go decide what the base runs, and process.Checkout redirects its paths.
// drills.go runs the drills that package drill marks as Essential; package gate compares their
// results.
package gaterun

import (
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"spillway/internal/analysis/compare"
	"spillway/internal/analysis/gate"
	"spillway/internal/experiment"
	"spillway/internal/profile"
	"spillway/internal/result"
	"spillway/internal/result/exit"
	"spillway/internal/secret"
	"spillway/internal/sut/process"
	"spillway/internal/sys/child"
	"spillway/internal/sys/fspath"
	"spillway/internal/sys/git"
)

// ChangeOptions say what OpenChange compares.
type ChangeOptions struct {
	Input

	Ref     string   // the value of --base
	Outputs []string // the paths that gates write to, which are no part of the change; "" is skipped
	Getenv  func(string) string
	Warnf   func(format string, args ...any)
}

// Change is the working tree, the candidate, together with a copy of the commit at which HEAD left
// --base. Later commits of that branch are not part of the change, so they count for neither side.
type Change struct {
	Sides

	Allowances []gate.Trailer // see gate.Gate
	AcceptFor  []string       // see gate.Gate

	options        ChangeOptions
	removeCheckout func()
	repo           *git.Repository
	state          *git.State // of the working tree, relative to the base
	base           baseSide
	revision       string // of the candidate
	baseRevision   string
	baseName       string   // for messages
	description    string   // of the two sides
	notes          []string // these follow the description
	caveats        []string // for the headline

	requirements []string // the Python requirements that the change edits
	rerouted     bool     // the change edits the exchange or the routing key of the message
}

// OpenChange checks out the base into a temporary directory, and reads the profiles of both sides. The
// caller must close the change.
func OpenChange(ctx context.Context, o ChangeOptions) (*Change, error) {
	dir, remove, err := child.TempDir("spillway-base-")
	if err != nil {
		return nil, exit.Environment(err)
	}
	c := &Change{options: o, removeCheckout: remove}
	c.description, err = c.readRepository(ctx)
	if err == nil {
		err = c.checkOut(ctx, dir)
	}
	if err != nil {
		c.Close()
		return nil, gitError(ctx, err)
	}
	if err := c.readProfiles(); err != nil {
		c.Close()
		return nil, err
	}
	return c, nil
}

// Close removes the checkout of the base.
func (c *Change) Close() { c.removeCheckout() }

// CheckLoadSize returns an error if the base's load, which both sides run, is too small to judge.
func (c *Change) CheckLoadSize() error {
	return checkLoadSize(&c.Profiles[compare.A].Load, c.base.files, raiseBaseLoad)
}

// Base returns what a runner needs to run side A.
func (c *Change) Base() *experiment.Base {
	return &experiment.Base{Files: c.base.files, Checkout: c.base.checkout, Change: c.state, Watch: c.base.watchRun}
}

// Annotate adds the description of the sides and the caveats to the report. Call it after the runs, also
// if they gave no report.
func (c *Change) Annotate(ctx context.Context, report *gate.Report) {
	environment := c.base.environmentCaveat(&c.Profiles[compare.A].Service, c.requirements, c.options.Getenv)
	switch {
	case report != nil:
		c.caveats = slices.Insert(c.caveats, 0, environment)
		report.Base = strings.Join(append([]string{c.description}, c.notes...), "; ")
		report.Revision = c.revision
		report.BaseRevision = c.baseRevision
		report.Caveat = c.joinCaveats()
	case environment != "" && ctx.Err() == nil: // a side may have failed for lack of a package
		c.options.Warnf("%s", environment)
	}
}

// joinCaveats returns what limits the verdict, for the headline.
func (c *Change) joinCaveats() string {
	caveats := slices.DeleteFunc(c.caveats, func(text string) bool { return text == "" })
	if c.base.unverified {
		caveats = append(caveats, "the base may have run other code ($TMPDIR has noatime)")
	}
	return strings.Join(caveats, "; ")
}

// gitError attaches an exit code to an error of the repository.
func gitError(ctx context.Context, err error) error {
	err = fmt.Errorf("--base: %w", err)
	mistakes := []error{git.ErrNoRepository, git.ErrUnknownRevision, git.ErrShallow, git.ErrUnrelated}
	byUser := slices.ContainsFunc(mistakes, func(e error) bool { return errors.Is(err, e) })
	if byUser && ctx.Err() == nil {
		return exit.Usage(err)
	}
	return experiment.RunError(ctx, exit.Environment(err))
}

// readRepository finds the base, and reads the trailers of the change.
// It returns a description of the two sides.
func (c *Change) readRepository(ctx context.Context) (description string, err error) {
	ref := c.options.Ref
	if c.repo, err = git.Open(ctx); err != nil {
		return "", err
	}
	commit, err := c.repo.MergeBase(ctx, ref)
	if err != nil {
		return "", err
	}
	c.baseRevision = commit
	c.baseName = "the base " + git.Short(commit)
	if err := c.readTrailers(ctx); err != nil {
		return "", err
	}
	if c.state, err = c.repo.State(ctx, commit, fspath.WithinAny(c.options.Outputs)); err != nil {
		return "", err
	}
	if c.requirements, err = editedRequirements(ctx, c.repo, c.state); err != nil {
		return "", err
	}
	if c.revision, err = c.repo.Head(ctx); err != nil {
		return "", err
	}
	description = git.Short(commit) + ", the merge base with " + ref
	modified, err := c.repo.Modified(ctx)
	switch {
	case modified:
		c.revision += "+dirty"
		description += "; the candidate has uncommitted changes"
	case c.state.Patch == "":
		c.caveats = append(c.caveats, "no tracked file differs from the base")
	}
	if n := len(c.state.Untracked); n > 0 {
		description += "; only the candidate has " + result.Plural(n, "untracked file")
	}
	return description, err
}

func (c *Change) readTrailers(ctx context.Context) error {
	for _, key := range []string{gate.AcceptTrailer, gate.AllowTrailer} {
		found, err := c.repo.Trailers(ctx, c.options.Ref, key)
		if err != nil {
			return err
		}
		for _, t := range found {
			trailer := gate.Trailer{Value: secret.From(ctx).Redact(t.Value), Commit: git.Short(t.Commit), Malformed: t.Malformed}
			if key == gate.AllowTrailer || t.Malformed {
				c.Allowances = append(c.Allowances, trailer)
			} else {
				c.AcceptFor = append(c.AcceptFor, trailer.String())
			}
		}
	}
	return nil
}

// checkOut copies the base into dir.
func (c *Change) checkOut(ctx context.Context, dir string) error {
	root := filepath.Join(dir, filepath.Base(c.repo.Root)) // some builds name their output after the directory
	missing, err := c.repo.Copy(ctx, c.state.Commit, root)
	if err != nil {
		return fmt.Errorf("check out %s: %w", c.baseName, err)
	}
	for _, path := range missing { // the service may not need it
		path = profile.Printable(path)
		c.caveats = append(c.caveats, "the base ran without its submodule "+path)
		c.options.Warnf("%s lacks its submodule %s, which the change moves or removes; "+
			"if the service needs it, first run git submodule update --init --recursive at that commit", c.baseName, path)
	}
	originals := []string{c.repo.Root}
	if wd, err := os.Getwd(); err == nil { // this is $PWD, which may reach the repository through a link
		if path := strings.TrimSuffix(wd, "/"+c.repo.Prefix); fspath.SameFile(path, c.repo.Root) {
			originals = append(originals, path)
		}
	}
	c.base.checkout = process.NewCheckout(root, c.repo.Prefix, originals...)
	c.base.workingTree = c.repo.Root
	return os.MkdirAll(c.base.checkout.Dir, 0o755)
}

// Build builds both sides. The caller should hold the machine's lock, so that it disturbs no other comparison.
func (c *Change) Build(ctx context.Context, builder *experiment.Builder, log io.Writer) error {
	base := c.Profiles[compare.A]
	if err := builder.Build(ctx, log, c.Profiles[compare.B]); err != nil {
		return err
	}
	shared := c.base.sharedFiles(&base.Service)
	if err := builder.BuildIn(ctx, log, base, c.base.checkout, c.baseName); err != nil {
		return err
	}
	if err := c.base.checkCommands(base, shared); err != nil {
		return exit.Usage(fmt.Errorf("%s: %w", c.baseName, err))
	}
	return nil
}
