package builtin

import (
	"strings"

	"spillway/internal/model"
	"spillway/internal/model/workermodel"
	"spillway/internal/profile"
	"spillway/internal/result"
)

// This file offers the fixes of known mistakes.

// fixOfMistake returns the offer that every change for a run includes, since a diagnosis has shown the harm without it. A
// broker's timeout needs none: no search accepts settings at which it strikes.
func fixOfMistake(run model.Run, m *workermodel.Model) offer {
	r, p := run.Result, run.Profile
	switch tiers, timeout := offerTiers(p), offerLongerHandlerTimeout(m, mostCalls); {
	case len(timeout) > 0 && ranOutOfRetries(r) && len(p.Load.Classes) == 0: // the calls of one class may hang
		return timeout[0]
	case r.LoopingClass(p) != "":
		return offer{sets: []string{profile.SetForFewAttempts}, words: []string{"allow only " + valueOf(profile.SetForFewAttempts) + " attempts"}}
	case len(tiers) > 0 && r.HasFinding(result.CodeRequeueLoop, result.CodeHeadOfLineBlocking):
		return tiers[0]
	default:
		return offer{}
	}
}

// offerTiers replaces retries that have no delay, that wait in the handler, or that share a queue.
func offerTiers(p *profile.Profile) []offer {
	t := &p.Topology
	if !t.RetriesAtOnce() && t.Strategy != profile.StrategyMessageTTL && (t.Strategy != profile.StrategySleep || p.Sharded()) {
		return nil
	}

	o := offerOf(p.SetsForTiers())
	o.words[0] = "let retries wait in the broker, in one queue per delay"
	return []offer{o}
}

// offerLongerTimeout applies if one call may exceed the broker's timeout. Otherwise a smaller prefetch or round is the remedy.
func offerLongerTimeout(a *obstacle) []offer {
	call := workermodel.LongestCall(a.OfQueue(a.Item))
	limit, name := a.Profile.HoldLimit()
	if call < limit {
		return nil
	}

	set := a.Profile.SetForLongCall(call)
	if a.Profile.SQS.FixedVisibility {
		return offerSet("raise the visibility timeout to three heartbeats of "+valueOf(set), "%s", set)
	}
	return offerSet("raise "+name+" to "+valueOf(set), "%s", set)
}

// The shares of the calls that time out, from which a longer timeout is offered, and from which no other change is.
const (
	someCalls = 0.01
	mostCalls = 0.5
)

// offerLongerHandlerTimeout applies if a share of the calls time out by their own length, and not by a wait or a fault.
func offerLongerHandlerTimeout(m *workermodel.Model, share float64) []offer {
	call := workermodel.CallBeyondHandlerTimeout(m, share)
	if call == 0 {
		return nil
	}
	timeout := profile.TimeoutFor(call).String()
	return offerSet("raise the handler's timeout to "+timeout, "workers.handler_timeout=%s", timeout)
}

// offerOf returns an offer whose settings have no words yet.
func offerOf(sets []string) offer { return offer{sets: sets, words: make([]string, len(sets))} }

func valueOf(set string) string {
	_, value, _ := strings.Cut(set, "=")
	return value
}
