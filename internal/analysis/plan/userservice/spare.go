package userservice

import (
	"cmp"
	"slices"
	"strconv"

	"spillway/internal/analysis/plan"
	"spillway/internal/model"
	"spillway/internal/profile"
	"spillway/internal/result"
)

// This file keeps instances in reserve. The rest of the package plans those that are left.

// withoutSpare returns a request and its profile with the instances that are left, and at least one.
func withoutSpare(req plan.Request, p *profile.Profile) (plan.Request, *profile.Profile) {
	if req.Instances > 0 {
		req.Instances = max(1, req.Instances-req.Spare)
	}
	if req.Before != nil {
		req.Before = withCount(req.Before, max(1, req.Before.Service.Count-req.Spare))
	}
	return req, withCount(p, max(1, p.Service.Count-req.Spare))
}

func withCount(p *profile.Profile, n int) *profile.Profile {
	other := *p
	other.Service.Count = n
	return &other
}

// addSpare adds the spare instances to what a plan tells the user to deploy. req and p still have them.
func addSpare(a *Answer, req *plan.Request, p *profile.Profile) {
	spare := req.Spare
	if spare == 0 {
		return
	}

	isCount := func(s plan.Setting) bool { return s.Path == model.InstancesKey }
	if !slices.ContainsFunc(a.Settings, isCount) && len(a.Settings) > 0 { // it has changed only the retries
		a.addSetting(model.InstancesKey, "", "as many as are needed")
	}
	if i := slices.IndexFunc(a.Settings, isCount); i >= 0 {
		a.Settings[i].Value = strconv.Itoa(cmp.Or(givenCount(req, p), a.neededCount()+spare))
		a.Settings[i].Reason += ", with " + result.Plural(spare, "spare instance")
	}

	for i := range a.Retries {
		a.Retries[i].Instances += spare
	}
	if req.Before != nil && a.Before != nil {
		a.Before.Instances = req.Before.Service.Count
	}
	if a.IsForFleet() {
		addSpareToFleet(a.Fleet, spare)
	}

	if n := givenCount(req, p); n > 0 && n <= spare {
		a.Met = false
		a.Undecided = ""
		a.MissingRunSets = []string{}
		a.Misses = []string{plan.MissText(new(model.NewMiss(model.NoWorkerLeft, float64(spare), float64(n))))}
	}
}

// neededCount returns the instances that must be left.
func (a *Answer) neededCount() int { return cmp.Or(a.plannedCount, a.model.Profile.Service.Count) }

func addSpareToFleet(fleet *plan.Fleet, spare int) {
	for i := range fleet.Sizes {
		fleet.Sizes[i].Instances += spare
	}
	if rule := fleet.Scaler; rule != nil {
		rule.Min += spare
		rule.Max += spare
		rule.MeanInstances += float64(spare)
	}
}
