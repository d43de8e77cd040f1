package cli

import (
	"fmt"

	"github.com/spf13/cobra"

	"spillway/internal/profile"
	"spillway/internal/result"
)

// parseSLOs reads objectives, which have the syntax of thresholds.
func parseSLOs(texts []string) ([]profile.Threshold, error) {
	slos := make([]profile.Threshold, 0, len(texts))
	for _, text := range texts {
		t, err := profile.ParseThreshold(text)
		if err == nil {
			err = result.CheckThreshold(t)
		}
		if err != nil {
			return nil, fmt.Errorf("--slo: %w", err)
		}
		slos = append(slos, t)
	}
	return slos, nil
}

// warnOfLimits warns of each value of --slo whose limit probably means something else.
func (a *app) warnOfLimits(texts []string) {
	for _, text := range texts {
		if t, err := profile.ParseThreshold(text); err == nil && t.Warning() != "" {
			a.warn("--slo %s: %s", profile.Printable(text), t.Warning())
		}
	}
}

// addThresholdFlag adds --slo to a command for which it is a further threshold. SPILLWAY_SLO is meant for search and plan.
func addThresholdFlag(cmd *cobra.Command, slos *[]string) {
	cmd.Flags().StringArrayVar(slos, "slo", nil, "add a `threshold` to those of the profile, such as 'p99<1s'; repeatable")
	useCommandVariable(cmd.Flags(), cmd.Name(), "slo")
}

// thresholdSets returns the overrides that add the values of --slo to the thresholds.
func thresholdSets(slos []string) (sets []profile.Set) {
	for _, slo := range slos {
		sets = append(sets, profile.Set{Path: "thresholds", Value: slo, Append: true, Origin: "--slo " + slo})
	}
	return sets
}
