package origin

import (
	"context"
	"maps"
	"slices"

	"spillway/internal/profile"
	"spillway/internal/secret"
	"spillway/internal/sut/process"
	"spillway/internal/sys/fspath"
	"spillway/internal/sys/git"
)

// Code is what can be known of the user's code that a profile runs.
type Code struct {
	Git *git.State `json:"git"` // of the working tree; null without one
	// Files has a tag for each file that a command names, and each template of service.files. They may
	// have passwords, which a plain checksum would let anyone try.
	Files   map[string]string `json:"files"`
	IsBuilt bool              `json:"built"` // service.build may have written the Files
	IsKnown bool              `json:"known"` // the code comes from the working tree, or is spillway's own
}

// ReadCode reads the code of a profile, once it is built. outputs are the paths that spillway writes to.
func ReadCode(ctx context.Context, p *profile.Profile, outputs []string) Code {
	service := &p.Service
	command := slices.Concat(service.Command, p.Effect.Command) // a profile has only one of them
	c := Code{Files: map[string]string{}, IsBuilt: len(service.Build) > 0}
	if !service.Configured() && len(command) == 0 {
		c.IsKnown = !IsRemote(p)
		return c
	}

	in := process.InDir(service.Dir)
	for _, words := range slices.AppendSeq([][]string{command, p.Setup.Command, service.Done.Command}, maps.Values(service.Also)) {
		for _, file := range in.CommandFiles(words) {
			c.Files[file] = secret.Tag(fspath.Checksum(file))
		}
	}
	for path, text := range service.Templates {
		c.Files[service.Files[path]] = secret.Tag(text)
	}

	repo, err := git.OpenIn(ctx, service.Dir)
	if err == nil {
		c.Git, err = repo.TreeState(ctx, fspath.WithinAny(outputs))
	}
	if err != nil || IsRemote(p) {
		return c
	}
	isInTree := func(path string) bool { return repo.Has(ctx, path) }
	if c.IsBuilt {
		c.IsKnown = isInTree(in.Path("."))
	} else {
		c.IsKnown = !process.IsEngine(command[0]) && slices.ContainsFunc(in.CommandFiles(command), isInTree)
	}
	return c
}

// IsRemote reports whether a profile uses a service that spillway does not start, and so cannot identify.
func IsRemote(p *profile.Profile) bool {
	return p.Effect.URL != "" || (p.Service.Configured() && len(p.Service.Command) == 0)
}

// changedSince names what has changed, or returns "". isKnown says whether that proves the same code. Files that are
// new do not count, since runs create them.
func (c Code) changedSince(earlier Code) (changed string, isKnown bool) {
	hasTrees := c.Git != nil && earlier.Git != nil
	if hasTrees {
		if changed = c.Git.ChangedSince(earlier.Git); changed != "" {
			return changed, true
		}
	}
	for _, file := range slices.Sorted(maps.Keys(earlier.Files)) {
		switch {
		case c.Files[file] == earlier.Files[file]:
		case c.IsBuilt && hasTrees: // many builds make another file from the same sources
			return "", false
		default:
			return file, true
		}
	}
	return "", c.IsKnown && earlier.IsKnown
}
