package cli

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"github.com/spf13/cobra"

	"spillway/internal/analysis/compare"
	"spillway/internal/analysis/gate"
	"spillway/internal/input/secret"
	"spillway/internal/profile"
	"spillway/internal/result"
	"spillway/internal/result/exit"
	"spillway/internal/sys/child"
	"spillway/internal/sys/fspath"
	"spillway/internal/sys/git"
	"spillway/internal/target/process"
)

// baseGate compares the working tree, the candidate, with a copy of the commit at which HEAD left
// --base. Later commits of that branch are not part of the change, so they count for neither side.
type baseGate struct {
	app   *app
	flags *gateFlags

	repo     *git.Repository
	state    *git.State // of the working tree, relative to the base
	name     string     // of the base, for messages
	profiles map[string]*profile.Profile
	base     baseSide
	caveats  []string // for the headline
	notes    []string

	requirements []string // the Python requirements that the change edits
	rerouted     bool     // the change edits the exchange or the routing key of the message
}

// gateBase runs the gate of --base.
func (a *app) gateBase(cmd *cobra.Command, arg string, f *gateFlags, g gate.Gate) (*gate.Report, error) {
	ctx := cmd.Context()
	b := &baseGate{app: a, flags: f}
	f.pairs.out = outputDir(f.pairs.out, "gate")
	dir, remove, err := child.TempDir("spillway-base-")
	if err != nil {
		return nil, exit.Environment(err)
	}
	defer remove()
	description, err := b.readRepository(ctx, &g)
	if err == nil {
		err = b.checkOut(ctx, dir)
	}
	if err != nil {
		return nil, gitError(ctx, err)
	}
	if err := b.readProfiles(cmd, arg); err != nil {
		return nil, err
	}
	if err := b.checkProfiles(ctx); err != nil {
		return nil, err
	}
	if err := b.claimOutput(); err != nil {
		return nil, err
	}
	if err := b.build(ctx); err != nil {
		return nil, err
	}
	f.pairs.base = &b.base
	g.Counts = true
	report, err := a.judgePairs(ctx, f, g, b.profiles)
	environment := b.base.environmentCaveat(&b.profiles[compare.A].Service, b.requirements, a.getenv)
	switch {
	case report != nil:
		b.caveats = slices.Insert(b.caveats, 0, environment)
		report.Base, report.Caveat = strings.Join(append([]string{description}, b.notes...), "; "), b.caveat()
	case environment != "" && ctx.Err() == nil: // a side may have failed for lack of a package
		a.warn("%s", environment)
	}
	return report, b.explainRoute(err)
}

// checkProfiles refuses what would otherwise fail only after the builds, or the pairs.
func (b *baseGate) checkProfiles(ctx context.Context) error {
	f := b.flags
	if err := checkDoneSignal(f, b.profiles); err != nil {
		return err
	}
	if err := checkLoadSize(&b.profiles[compare.A].Load, b.base.files, raiseBaseLoad); err != nil {
		return err
	}
	return b.app.checkParallel(ctx, f.parallel, f.pairs.servers, &f.pairs.export, b.profiles[compare.B]) // the baseline runs one drill at a time
}

// caveat returns what limits the verdict, for the headline.
func (b *baseGate) caveat() string {
	caveats := slices.DeleteFunc(b.caveats, func(text string) bool { return text == "" })
	if b.base.unverified {
		caveats = append(caveats, "the base may have run other code ($TMPDIR has noatime)")
	}
	return strings.Join(caveats, "; ")
}

// gitError attaches an exit code to an error of the repository.
func gitError(ctx context.Context, err error) error {
	err = fmt.Errorf("--base: %w", err)
	byUser := slices.ContainsFunc([]error{git.ErrNoRepository, git.ErrUnknownRevision, git.ErrShallow, git.ErrUnrelated}, func(e error) bool { return errors.Is(err, e) })
	if byUser && ctx.Err() == nil {
		return exit.Usage(err)
	}
	return runError(ctx, exit.Environment(err))
}

// readRepository finds the base, and gives g the trailers of the change.
// It returns a description of the two sides.
func (b *baseGate) readRepository(ctx context.Context, g *gate.Gate) (description string, err error) {
	ref := b.flags.base
	if b.repo, err = git.Open(ctx); err != nil {
		return "", err
	}
	commit, err := b.repo.MergeBase(ctx, ref)
	if err != nil {
		return "", err
	}
	b.name = "the base " + git.Short(commit)
	if err := b.readTrailers(ctx, g); err != nil {
		return "", err
	}
	if b.state, err = b.repo.State(ctx, commit, b.flags.isOutput()); err != nil {
		return "", err
	}
	if b.requirements, err = editedRequirements(ctx, b.repo, b.state); err != nil {
		return "", err
	}
	description = git.Short(commit) + ", the merge base with " + ref
	modified, err := b.repo.Modified(ctx)
	switch {
	case modified:
		description += "; the candidate has uncommitted changes"
	case b.state.Patch == "":
		b.caveats = append(b.caveats, "no tracked file differs from the base")
	}
	if n := len(b.state.Untracked); n > 0 {
		description += "; only the candidate has " + result.Plural(n, "untracked file")
	}
	return description, err
}

func (b *baseGate) readTrailers(ctx context.Context, g *gate.Gate) error {
	for _, key := range []string{gate.AcceptTrailer, gate.AllowTrailer} {
		found, err := b.repo.Trailers(ctx, b.flags.base, key)
		if err != nil {
			return err
		}
		for _, t := range found {
			trailer := gate.Trailer{Value: secret.From(ctx).Redact(t.Value), Commit: git.Short(t.Commit)}
			if key == gate.AllowTrailer {
				g.Allowances = append(g.Allowances, trailer)
			} else {
				g.AcceptFor = append(g.AcceptFor, trailer.String())
			}
		}
	}
	return nil
}

// isOutput returns a function that reports whether gates write to a path.
func (f *gateFlags) isOutput() func(path string) bool {
	var outputs []string
	for _, name := range []string{"results", f.pairs.out, f.markdown, f.junit, f.bench, f.csv} {
		if name != "" {
			outputs = append(outputs, fspath.Real(name))
		}
	}
	return func(path string) bool {
		return slices.ContainsFunc(outputs, func(output string) bool { return fspath.IsWithin(path, output) })
	}
}

// checkOut copies the base into dir.
func (b *baseGate) checkOut(ctx context.Context, dir string) error {
	root := filepath.Join(dir, filepath.Base(b.repo.Root)) // some builds name their output after the directory
	missing, err := b.repo.Copy(ctx, b.state.Commit, root)
	if err != nil {
		return fmt.Errorf("check out %s: %w", b.name, err)
	}
	for _, path := range missing { // the service may not need it
		path = profile.Printable(path)
		b.caveats = append(b.caveats, "the base ran without its submodule "+path)
		b.app.warn("%s lacks its submodule %s, which the change moves or removes; if the service needs it, first run git submodule update --init --recursive at that commit", b.name, path)
	}
	originals := []string{b.repo.Root}
	if wd, err := os.Getwd(); err == nil { // it is $PWD, which may lead through a link
		if path := strings.TrimSuffix(wd, "/"+b.repo.Prefix); fspath.SameFile(path, b.repo.Root) {
			originals = append(originals, path)
		}
	}
	b.base.checkout = process.NewCheckout(root, b.repo.Prefix, originals...)
	b.base.workingTree = b.repo.Root
	return os.MkdirAll(b.base.checkout.Dir, 0o755)
}

// fileState, in the output directory, identifies the code that the runs there have measured.
const fileState = "revisions.json"

// claimOutput ties the output directory to the code of both sides, since its runs are reused.
func (b *baseGate) claimOutput() error {
	dir := b.flags.pairs.out
	file := filepath.Join(dir, fileState)
	if _, err := compare.Load(filepath.Join(dir, compare.A)); err == nil {
		var earlier git.State
		if text, err := os.ReadFile(file); err == nil {
			_ = json.Unmarshal(text, &earlier) // without it, the base is another one
		}
		if changed := b.state.ChangedSince(&earlier); changed != "" {
			return exit.Usage(fmt.Errorf("%s holds runs of other code, since %s has changed; use another directory, or remove this one", dir, result.Plain(changed)))
		}
		return nil
	}
	text, err := json.MarshalIndent(b.state, "", "  ")
	if err = cmp.Or(err, os.MkdirAll(dir, 0o755), os.WriteFile(file, text, 0o644)); err != nil {
		return exit.Environment(err)
	}
	return nil
}

// build builds both sides. It holds the machine's lock, so that it disturbs no other comparison.
func (b *baseGate) build(ctx context.Context) error {
	panel := b.app.newPanel(b.flags.pairs.hidesProgress())
	defer panel.Close()
	if err := b.app.lockMachine(ctx, panel, "gate"); err != nil {
		return err
	}
	base := b.profiles[compare.A]
	candidate := b.profiles[compare.B]
	if err := b.app.build(ctx, panel, candidate); err != nil {
		return err
	}
	shared := b.base.sharedFiles(&base.Service)
	if err := runBuild(ctx, panel, base, b.base.checkout, b.name); err != nil {
		return err
	}
	b.app.built = append(b.app.built, &base.Service) // it must not run in the working tree
	if err := b.base.checkCommands(base, shared); err != nil {
		return exit.Usage(fmt.Errorf("%s: %w", b.name, err))
	}
	return nil
}
