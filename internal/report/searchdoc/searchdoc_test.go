package searchdoc_test

import (
	"context"
	"encoding/json"
	"errors"
	"strings"
	"testing"

	"spillway/internal/analysis/search"
	"spillway/internal/analysis/search/searchtest"
	"spillway/internal/analysis/series"
	"spillway/internal/report/doctest"
	"spillway/internal/report/searchdoc"
	"spillway/internal/result"
	"spillway/internal/testutil/golden"
	"spillway/internal/testutil/must"
)

func TestAnswer(t *testing.T) {
	t.Parallel()
	own := searchtest.Rates()
	own[0].Probes = own[0].Probes[:3]
	own[0].Probes[1] = search.Probe{Value: 2400, OwnLimit: true, Failure: search.Failure{Code: search.OwnLimit, Detail: "the generator lagged"}}

	for name, searches := range map[string][]*search.Search{"rates": searchtest.Rates(), "own-limit": own, "outages": searchtest.Outages(), "nothing": searchtest.Outages()[2:]} {
		s := &search.Series{Searches: searches, Dir: "results/search"}
		golden.Equal(t, name+".txt", doctest.Text(t, searchdoc.Answer(s, nil)))
		data := must.Get(json.MarshalIndent(searchdoc.Answer(s, []series.Next{{Why: "why", Command: "spillway plan"}}), "", "  "))(t)
		golden.Equal(t, name+".json", string(data)+"\n")
	}
}

func TestAnswer_onAScreenAsInTheDocs(t *testing.T) {
	t.Parallel()
	golden.Equal(t, "rates.screen.txt", doctest.Screen(t, searchdoc.Answer(&search.Series{Searches: searchtest.Rates()}, nil)))
	golden.Shown(t, "../../../docs/reference/search.md", "rates.screen.txt")
}

func TestAnswer_saysThatTheFirstRunWasInconclusive(t *testing.T) {
	t.Parallel()
	s := &search.Series{Searches: searchtest.Rates()}
	s.Searches[0].Probes = nil
	s.Run = func(context.Context, search.Job) (*result.Result, *result.Series, error) {
		return &result.Result{Verdict: result.Invalid}, &result.Series{}, nil
	}

	err := s.Go(t.Context())
	if got := doctest.Headline(t, searchdoc.Answer(s, nil)); !errors.Is(err, search.ErrUndecided) || got != "No result: the first run, at 1,200 msg/s, was inconclusive." {
		t.Errorf("%s after %v", got, err)
	}
}

func TestRate_keepsTheCaveatsOfAnEarlierRelease(t *testing.T) {
	t.Parallel()
	text := doctest.Text(t, json.RawMessage(`{"command": "search", "rates": [{"rate_per_second": 52}],
		"summary": {"details": ["Bottleneck at 52 msg/s: pool.", "52 msg/s failed only in noisy runs."], "notes": ["It was raised."]}}`))
	if !strings.Contains(text, "only in noisy runs") || !strings.Contains(text, "It was raised") || strings.Contains(text, "Bottleneck at") {
		t.Error(text)
	}
}
