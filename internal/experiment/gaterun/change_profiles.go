package gaterun

import (
	"fmt"
	"maps"
	"os"
	"path/filepath"
	"reflect"
	"slices"
	"strings"

	"spillway/internal/analysis/compare"
	"spillway/internal/loader"
	"spillway/internal/profile"
	"spillway/internal/result/exit"
	"spillway/internal/sut/process"
	"spillway/internal/sys/fspath"
	"spillway/internal/traffic"
	"spillway/profiles"
)

// readProfiles reads the profile of each side from its own tree. --set applies to both.
func (c *Change) readProfiles() error {
	arg := c.options.Profile
	path := filepath.Join(fspath.Real(filepath.Dir(arg)), filepath.Base(arg))
	if !fspath.Exists(path) || !fspath.IsWithin(path, c.repo.Root) {
		return exit.InvalidUsagef("--base needs a profile that is a file of the repository %s, and %s is none", c.repo.Root, profile.Printable(arg))
	}
	o := c.options.Overrides
	candidate, setsDrain, err := c.options.loadCandidate(false)
	if err != nil {
		return err
	}
	if err := c.lendProfile(path, candidate); err != nil {
		return exit.Environment(fmt.Errorf("copy the profile to %s: %w", c.baseName, err))
	}
	base, err := c.readBaseProfile(c.base.checkout.Path(path), arg, o)
	if err != nil {
		return exit.Usage(fmt.Errorf("%s: %w", c.baseName, err))
	}
	for _, p := range []*profile.Profile{base, candidate} {
		if p.ServiceAlreadyRunning() || len(p.Effect.Command) > 0 {
			return exit.InvalidUsagef("--base starts each side with service.command; for effect.command or a service that is already running, use --baseline or --against")
		}
	}
	if c.needsCandidateBuild(base, candidate) {
		base.Service.Build = candidate.Service.Build
		c.notes = append(c.notes, "it has no service.build, and was built with the candidate's")
	}
	base.Expect.BusyMachine = base.Expect.BusyMachine || candidate.Expect.BusyMachine // it describes the machine
	c.rerouted = base.Message.Exchange != candidate.Message.Exchange || !slices.Equal(base.Message.RoutingKeys(), candidate.Message.RoutingKeys())
	written := map[string]*profile.Profile{compare.A: base.WithTrafficAt(c.base.checkout.Path), compare.B: candidate}
	if candidate, err = c.withWorkloadOf(base, candidate); err != nil {
		return err
	}
	c.Sides = Sides{Profiles: map[string]*profile.Profile{compare.A: base, compare.B: candidate}, written: written, setsDrain: setsDrain}
	return nil
}

// readBaseProfile reads the profile at path. name is what the user calls it.
func (c *Change) readBaseProfile(path, name string, o loader.Overrides) (*profile.Profile, error) {
	source, err := profiles.Resolve(path)
	if err != nil {
		return nil, err
	}
	source.Name = name
	c.base.files = traffic.Files{}
	p, err := loader.Parse(source, o, c.base.files.Reader(filepath.Dir(path)), process.Check(c.base.checkout))
	if err != nil {
		return nil, err
	}
	files := append(traffic.FileNames(p), path, c.base.checkout.Path(p.Service.Dir))
	for _, template := range p.Service.Files {
		files = append(files, c.base.checkout.Path(template))
	}
	for _, file := range files {
		if !filepath.IsAbs(file) {
			file = filepath.Join(filepath.Dir(path), file)
		}
		if err := c.base.checkNotInWorkingTree(file); err != nil {
			return nil, err
		}
		if info, err := os.Stat(file); err == nil && !info.IsDir() { // runs do not read a directory of migrations again
			c.base.inputs = append(c.base.inputs, fspath.Real(file))
		}
	}
	return p, nil
}

// needsCandidateBuild reports whether the base must be built with the candidate's service.build, because
// its own profile has none. That is impossible if the build is a script that only the candidate has.
func (c *Change) needsCandidateBuild(base, candidate *profile.Profile) bool {
	build := candidate.Service.Build
	if !base.Service.Configured() || len(base.Service.Build) > 0 || len(build) == 0 {
		return false
	}
	isOnPath := !strings.Contains(build[0], "/")
	return isOnPath || fspath.Exists(c.base.checkout.In(base.Service.Dir).Path(build[0]))
}

// withWorkloadOf returns the candidate with the load and the criteria of the base, so that a change
// cannot make its own test easier. If the change edits them, that takes effect once it is merged.
func (c *Change) withWorkloadOf(base, candidate *profile.Profile) (*profile.Profile, error) {
	p := *candidate
	p.Expect.BusyMachine = base.Expect.BusyMachine
	p.Seed = base.Seed
	var edited []string
	load := base.Load.WithClassSettingsOf(&candidate.Load)
	for _, key := range []struct {
		name     string
		to, from any
	}{
		{"load", &p.Load, &load}, {"message", &p.Message, &base.Message}, {"faults", &p.Faults, &base.Faults}, {"network", &p.Network, &base.Network},
		{"drain", &p.Drain, &base.Drain}, {"thresholds", &p.Thresholds, &base.Thresholds}, {"expect", &p.Expect, &base.Expect},
	} {
		if !reflect.DeepEqual(key.to, key.from) {
			edited = append(edited, key.name)
			reflect.ValueOf(key.to).Elem().Set(reflect.ValueOf(key.from).Elem())
		}
	}
	for _, name := range slices.Sorted(maps.Values(traffic.FileNamesByKey(&profile.Profile{Load: base.Load, Message: base.Message}))) {
		if own, found := c.options.Loader.Files[name]; found && own.SHA256 != c.base.files[name].SHA256 {
			edited = append(edited, profile.Printable(name))
		}
		c.options.Loader.Files[name] = c.base.files[name]
	}
	if len(edited) == 0 {
		return &p, nil
	}
	keys := strings.Join(slices.Compact(edited), ", ")
	c.caveats = append(c.caveats, "edits of "+keys+" apply only once merged")
	merged, err := loader.Parse(profile.Source{Name: "the combined profile", Data: profile.MarshalWithSecrets(&p)}, loader.Overrides{}, process.Check(nil))
	if err != nil {
		return nil, exit.Usage(fmt.Errorf("the candidate cannot run with the %s of %s, so merge that edit by itself first: %w", keys, c.baseName, err))
	}
	return merged, nil
}
