package history_test

import (
	"errors"
	"math"
	"math/rand/v2"
	"os"
	"path/filepath"
	"strconv"
	"strings"
	"testing"
	"time"

	"spillway/internal/analysis/history"
	"spillway/internal/input/textfile"
	"spillway/internal/testutil/must"
)

func saved(t *testing.T, text string) string {
	t.Helper()
	path := filepath.Join(t.TempDir(), "history.csv")
	must.Do(t, os.WriteFile(path, []byte(text), 0o600))
	return path
}

func TestAppend_keepsWhatASpreadsheetSaved(t *testing.T) {
	t.Parallel()
	entry := history.Entry{
		Time: time.Date(2026, 3, 1, 12, 0, 0, 0, time.UTC), Revision: "bbb", Status: "fail", Base: "a",
		Figures: []history.Figure{{Name: "x", Value: new(0.044), Ratio: new(1.1)}},
	}
	const head = "time,revision,status,base,x,x.ratio,x.limit"
	const row = "2026-03-01T12:00:00Z,bbb,fail,a,0.044,1.1,"
	for name, c := range map[string]struct{ there, want string }{
		"an empty file":              {"", head + "\n" + row + "\n"},
		"a last line without an end": {head + "\nt,a,pass,,1,1,", head + "\nt,a,pass,,1,1,\n" + row + "\n"},
		"a header in another case":   {strings.ToUpper(head) + "\n", strings.ToUpper(head) + "\n" + row + "\n"},
		"the same runs, judged by an earlier release": {
			"time;revision;status;x;x.ratio\n2026-03-01T12:00:02Z;old;fail;4,4E-02;1,10\n",
			"time;revision;status;x;x.ratio\n2026-03-01T12:00:02Z;old;fail;4,4E-02;1,10\n",
		},
		"semicolons, decimal commas, Windows": {
			"\ufeffsep=;\r\ntime;revision;status;x;x.ratio\r\nt;a;pass;0,25;1,5",
			"\ufeffsep=;\r\ntime;revision;status;x;x.ratio;base;x.limit\r\nt;a;pass;0,25;1,5;;\r\n2026-03-01T12:00:00Z;bbb;fail;0,044;1,1;a;\r\n",
		},
		"a title, another metric, and notes with and without a header": {
			"Gate \"main\", since March\n\ntime,note,status,revision,y,y.ratio\nt,\"=1\nMüller \xe9\",pass,007,1,1,mine\n\nt,,pass\n",
			"Gate \"main\", since March\n\ntime,note,status,revision,y,y.ratio,,base,x,x.ratio,x.limit\nt,\"=1\nMüller \xe9\",pass,007,1,1,mine,,,,\n\nt,,pass,,,,,,,,\n" +
				"2026-03-01T12:00:00Z,,fail,bbb,,,,a,0.044,1.1,\n",
		},
	} {
		path := saved(t, c.there)
		must.Do(t, errors.Join(history.Check(path), history.Append(path, entry), history.Append(path, entry)))
		if got := string(must.Get(os.ReadFile(path))(t)); got != c.want {
			t.Errorf("%s:\n%q, want\n%q", name, got, c.want)
		}
	}
}

func TestCheck_rejects(t *testing.T) {
	t.Parallel()
	if err := history.Check(saved(t, "a title\n1,2,3\n")); !errors.Is(err, history.ErrNoHeader) {
		t.Errorf("no header: %v", err)
	}
	if err := history.Check(saved(t, "\xff\xfe"+strings.Join(strings.Split("time,revision,status\n", ""), "\x00")+"\x00")); err == nil {
		t.Error("UTF-16 is accepted")
	}
	large := saved(t, "time,revision,status\n")
	must.Do(t, os.Truncate(large, 3<<30))
	if err := history.Check(large); !errors.Is(err, textfile.ErrTooLarge) {
		t.Errorf("too large: %v", err)
	}
}

func TestRead(t *testing.T) {
	t.Parallel()
	const text = "Time;Revision;Status;X;X.Ratio\n2026-03-02T00:00:00Z;b;pass;1.200,5;1,500\n2026-03-01T00:00:00Z;a;pass;4,4E-02;\nMean;;;600;1\n"
	e := must.Get(history.Read(saved(t, text)))(t)
	if len(e) != 2 || *e[0].Figures[0].Value != 0.044 || e[0].Figures[0].Ratio != nil || *e[1].Figures[0].Value != 1200.5 || *e[1].Figures[0].Ratio != 1.5 {
		t.Errorf("%+v", e)
	}
	if _, err := history.Read(saved(t, strings.Replace(text, "1,500", "150%", 1))); err == nil || !strings.Contains(err.Error(), "line 2") {
		t.Errorf("a percentage: %v", err)
	}
}

// chain returns the entries of successive commits.
func chain(limit float64, ratios ...float64) (entries []history.Entry) {
	for i, ratio := range ratios {
		figure := history.Figure{Ratio: &ratio, Limit: &limit}
		entries = append(entries, history.Entry{Revision: strconv.Itoa(i + 1), Base: strconv.Itoa(i), Figures: []history.Figure{figure}})
	}
	return entries
}

func TestDriftOf(t *testing.T) {
	t.Parallel()
	againstOneBase := chain(1.05, 1.04, 1.04, 1.04)
	for i := range againstOneBase {
		againstOneBase[i].Base = "baseline"
	}
	for name, c := range map[string]struct {
		entries             []history.Entry
		from                int
		product             float64
		exceeds, isNotNoise bool
	}{
		"a time creeps up":                {chain(1.05, 1, 1.04, 1, 1, 1.04, 1), 1, 1.0816, true, true},
		"a capacity creeps down":          {chain(0.9, 0.95, 0.95, 0.95), 0, 0.857375, true, true},
		"an earlier gain hides nothing":   {chain(0.9, 2, 0.95, 0.95, 0.95), 1, 0.857375, true, true},
		"a capacity grows":                {chain(0.9, 1.05, 1.05, 1.05), 0, 1, false, false},
		"a drift was mended":              {chain(1.05, 1.04, 1.04, 0.9), 0, 1, false, false},
		"one commit exceeded the limit":   {chain(1.05, 1, 1.2, 1.02, 1.02), 2, 1.0404, false, false},
		"a reverted loss hides nothing":   {chain(1.05, 1.04, 1.04, 1.04, 1.04, 1.25, 0.8), 0, 1.16985856, true, true},
		"the ratios scatter":              {chain(1.05, 0.96, 1.04, 0.97, 1, 1.03, 1.04), 1, 1.08062656, true, false},
		"each ratio includes the earlier": {againstOneBase, 2, 1.04, false, false},
	} {
		d, _ := history.DriftOf(c.entries, 0)
		if d.From != c.from || math.Abs(d.Product-c.product) > 1e-9 || d.ExceedsLimit != c.exceeds || d.ExceedsNoise != c.isNotNoise {
			t.Errorf("%s: %+v", name, d)
		}
	}
}

func TestDriftOf_seldomMarksNoise(t *testing.T) {
	t.Parallel()
	random := rand.New(rand.NewPCG(1, 2))
	marked := 0
	for range 1000 {
		ratios := make([]float64, 50)
		for i := range ratios {
			ratios[i] = math.Exp(0.015 * random.NormFloat64())
		}
		if d, _ := history.DriftOf(chain(1.05, ratios...), 0); d.ExceedsNoise {
			marked++
		}
	}
	t.Logf("%d of 1,000 histories of an unchanged figure have a drift", marked)
	if marked > 30 {
		t.Fail()
	}
}
