package experiment

import (
	"context"
	"errors"
	"fmt"
	"io"
	"slices"

	"spillway/internal/profile"
	"spillway/internal/result/exit"
	"spillway/internal/secret"
	"spillway/internal/sut/process"
)

var errTwoBuilds = errors.New("the profiles have the same service.command, so one service.build would overwrite the other; " +
	"let each build write a program of its own, or compare two revisions with spillway gate --base REF")

// Builder builds each service of a command once. The zero value is ready for use.
type Builder struct {
	built []*profile.UserService
}

// Build runs the service.build of each profile, unless it has done so already.
func (b *Builder) Build(ctx context.Context, log io.Writer, profiles ...*profile.Profile) error {
	profiles = slices.DeleteFunc(slices.Clone(profiles), b.hasBuilt)
	for i, p := range profiles {
		if slices.ContainsFunc(profiles[:i], func(other *profile.Profile) bool { return buildSameProgram(&p.Service, &other.Service) }) {
			return exit.Usage(errTwoBuilds)
		}
	}
	for _, p := range profiles {
		if b.hasBuilt(p) {
			continue
		}
		if err := b.BuildIn(ctx, log, p, nil, "the service"); err != nil {
			return err
		}
	}
	return nil
}

func (b *Builder) hasBuilt(p *profile.Profile) bool {
	return len(p.Service.Build) == 0 || slices.ContainsFunc(b.built, func(done *profile.UserService) bool {
		return done.Dir == p.Service.Dir && slices.Equal(done.Build, p.Service.Build)
	})
}

// buildSameProgram reports whether two different builds make the same program.
func buildSameProgram(a, b *profile.UserService) bool {
	return a.Dir == b.Dir && !slices.Equal(a.Build, b.Build) && slices.Equal(a.Command, b.Command)
}

// BuildIn runs the service.build of a profile, if it has one, in a checkout; nil is the working directory.
// Build then skips that service. what names the code, for messages.
func (b *Builder) BuildIn(ctx context.Context, log io.Writer, p *profile.Profile, in *process.Checkout, what string) error {
	if len(p.Service.Build) == 0 {
		return nil
	}
	p.AddSecrets(secret.From(ctx))
	process.AddSecrets(p, secret.From(ctx))
	fmt.Fprintf(log, "service.build: building %s\n", what)
	switch err := process.Build(ctx, p.Service.Build, in.In(p.Service.Dir)); {
	case err == nil:
		b.built = append(b.built, &p.Service)
		return nil
	case in != nil:
		return RunError(ctx, exit.Environment(fmt.Errorf("%s, in a checkout without ignored files: %w", what, err)))
	default:
		return RunError(ctx, exit.Environment(err))
	}
}
