package cli

import (
	"cmp"
	"errors"
	"fmt"
	"slices"
	"strconv"
	"strings"

	"spillway/internal/experiment/planrun"
	"spillway/internal/loader"
	"spillway/internal/model"
	"spillway/internal/profile"
	"spillway/internal/result"
	"spillway/internal/result/exit"
	"spillway/internal/secret"
)

// This file merges the section plan of a profile with the flags. A flag overrides its key, and a key a variable.

// readSection reads the profile, or the stored one of --from, with its section plan.
func readSection(a *app, f *planFlags) (err error) {
	if file := cmp.Or(f.profile, planrun.FirstProfile(f.from)); file != "" {
		f.source, err = a.profileLoader().Source(file, f.stdin)
	}
	if err != nil || f.source.Data == nil {
		return err
	}

	p, err := loader.Question(f.source, f.sets)
	if p == nil {
		return err
	}
	for _, warning := range loader.Warnings(p) {
		a.printOnce(warning)
	}

	f.section = p.Plan
	return nil
}

// withQuestion returns the flags with the values of a scenario.
func (f *planFlags) withQuestion(q profile.Question) *planFlags {
	f = new(*f)
	f.question = q
	f.takeLoad()
	f.takeOutage()
	f.takeCapacity()
	if len(q.SLO) > 0 && !f.isTyped("slo") {
		f.slos = nil
	}
	return f
}

// isTyped reports whether one of the flags is on the command line.
func (f *planFlags) isTyped(names ...string) bool {
	return slices.ContainsFunc(names, f.servers.onCommandLine)
}

// takeKey gives a flag the value of its key, if there is one, unless the flag is typed.
func takeKey[T any](f *planFlags, name string, flag, key *T) {
	if key != nil && !f.isTyped(name) {
		*flag = *key
		f.takenKeys = append(f.takenKeys, name)
	}
}

// takeText is takeKey for a key that is left out if it is empty.
func takeText(f *planFlags, name string, flag *string, key string) {
	if key != "" {
		takeKey(f, name, flag, &key)
	}
}

// allSets returns the settings of the section and of --set, in ascending precedence.
func (f *planFlags) allSets() []string {
	switch {
	case f.section == nil:
		return f.sets
	case sourceVariable(f.servers.flags.Lookup("set")) != "":
		return slices.Concat(f.sets, f.section.Set)
	default:
		return slices.Concat(f.section.Set, f.sets)
	}
}

func (f *planFlags) takeLoad() {
	s := &f.question
	takeKey(f, "rate", &f.rate, s.Rate)
	takeKey(f, "within", &f.within, s.Within)
	takeKey(f, "spare", &f.spare, s.Spare)
	if s.Backlog != nil {
		takeKey(f, "backlog", &f.backlog, new(int64(*s.Backlog)))
	}
	if s.Size != nil {
		takeText(f, "size", &f.size, strconv.Itoa(*s.Size))
	}

	// A plan has one kind of varying traffic, so a flag also replaces the keys of the other kinds.
	if !f.isTyped("day", "traffic") {
		takeKey(f, "peak", &f.peak, s.Peak)
		takeKey(f, "peak-for", &f.peakFor, s.PeakFor)
	}
	if !f.isTyped("peak", "traffic") && s.Day != nil {
		takeKey(f, "day", &f.day, &s.Day)
	}
	if !f.isTyped("peak", "day") {
		takeText(f, "traffic", &f.traffic, s.Traffic)
	}
}

// takeOutage leaves out the keys that describe another outage than the flags do.
func (f *planFlags) takeOutage() {
	s := &f.question
	takeKey(f, "outage", &f.outage, s.Outage)
	if f.isTyped("outage") && f.outage == 0 {
		return
	}

	if !f.isTyped("outage-class", "outage-calls") {
		takeKey(f, "outage-of", &f.outageOf, s.OutageOf)
	}
	if !f.isTyped("outage-of") || f.outageOf != model.OfDatabase {
		takeText(f, "outage-class", &f.outageClass, s.OutageClass)
		takeKey(f, "outage-calls", &f.outageCalls, s.OutageCalls)
	}
}

func (f *planFlags) takeCapacity() {
	s := &f.question
	takeKey(f, "max-connections", &f.maxConnections, s.MaxConnections)
	takeKey(f, "start-time", &f.startTime, s.StartTime)
	takeKey(f, "brokers", &f.brokers, s.Brokers)
	takeKey(f, "queues", &f.queues, s.Queues)
	if s.Disk != nil {
		takeText(f, "disk", &f.disk, plainNumber(*s.Disk))
	}
	if s.Memory != nil {
		takeText(f, "memory", &f.memory, plainNumber(*s.Memory))
	}
}

// withSection returns a command line with the settings and the objectives of the section plan, for a command that ignores it.
func (f *planFlags) withSection(c commandLine, pl *planrun.Planner) commandLine {
	if f.section == nil {
		return c
	}

	var secrets secret.Set
	pl.Base.Profile.AddSecrets(&secrets)
	section := commandLine{}.withSets(maskFlags(&secrets, "set", f.section.Set)...)
	c.flags = slices.Concat(section.flags, c.withoutFlags("slo").flags)
	for _, slo := range pl.Request.SLOs {
		c.flags = append(c.flags, flagValue{name: "slo", value: slo.Text})
	}
	return c
}

// mentionSection appends to a usage error the keys that set flags, since the error names those flags.
func (f *planFlags) mentionSection(err error) error {
	e, hasCode := errors.AsType[*exit.Error](err)
	isUsageError := hasCode && e.Err != nil && exit.Code(err) == result.ExitUsage
	if !isUsageError || len(f.takenKeys) == 0 {
		return err
	}
	keys := strings.ReplaceAll(strings.Join(f.takenKeys, ", "), "-", "_")
	place := "the section plan"
	if len(f.section.Scenarios) > 0 {
		place = "the scenario " + f.question.Name
	}
	return exit.Usage(fmt.Errorf("%w\n(set in %s of %s: %s)", e.Err, place, profile.Printable(f.source.Name), keys))
}
