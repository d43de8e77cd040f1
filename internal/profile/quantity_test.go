package profile

import (
	"math"
	"slices"
	"strings"
	"testing"
	"time"

	"spillway/internal/testutil/must"
)

func TestQuantity_Parse(t *testing.T) {
	t.Parallel()
	for q, values := range map[Quantity]map[string]float64{
		Rate:     {"100": 100, "100/s": 100, "600/min": 10, "1M/day": 1e6 / 86400, "3.6k / h": 1, "2k": 2000, "1e3/s": 1000},
		Count:    {"500k": 500_000, "1.1k": 1100, "2M": 2e6, "-1": -1},
		Fraction: {"10%": 0.1, "0.7%": 0.007, "7 %": 0.07, "0.25": 0.25},
		Bytes:    {"2KB": 2000, "4KiB": 4096, "512": 512},
	} {
		for text, want := range values {
			if got, err := q.Parse(text); err != nil || got != want {
				t.Errorf("%q is %v with %v, want %v", text, got, err, want)
			}
		}
	}
}

func TestParseDuration(t *testing.T) {
	t.Parallel()
	for text, want := range map[string]time.Duration{
		"15min": 15 * time.Minute, "2d": 48 * time.Hour, "1.5d": 36 * time.Hour, "1d12h": 36 * time.Hour, "18 min 37 s": 1117 * time.Second,
		"1m": time.Minute, "1ms": time.Millisecond, "90": 90 * time.Second, "0": 0,
	} {
		if got, ok := ParseDuration(text); !ok || got != want {
			t.Errorf("%q is %v, %t; want %v", text, got, ok, want)
		}
	}
	for _, text := range []string{"", "d", "1mins", "1d5", "1M", "999999d", "1.2.3d", "1e300", "1h2d"} {
		if got, ok := ParseDuration(text); ok {
			t.Errorf("%q is %v", text, got)
		}
	}
}

// mail has two classes, the second of which is named like an index.
const mail = "load:\n  rate: 5\n  duration: 10s\n  classes: [{name: reset}, {name: 0}, {name: news_letter}]\n"

func parseMail(t *testing.T, sets ...string) (*Profile, error) {
	t.Helper()
	var parsed []Set
	for _, text := range sets {
		parsed = append(parsed, must.Get(ParseSet(text))(t))
	}
	return Parse(Source{Name: "dir/my mail.v2.yaml", Data: []byte(mail)}, parsed)
}

func TestParse_takesSuffixesByKey(t *testing.T) {
	t.Parallel()
	p := must.Get(parseMail(t, "load.rate=600/min", "load.backlog=1.5k", "workers.fail.transient=10%", "retry.tokens.ratio=20%", "expect.shed=2k"))(t)
	got := []float64{p.Load.Rate, float64(p.Load.Backlog), p.Workers.Fail.Transient, p.Retry.Tokens.Ratio, float64(*p.Expect.Shed)}
	if want := []float64{10, 1500, 0.1, 0.2, 2000}; !slices.Equal(got, want) {
		t.Errorf("got %v, want %v", got, want)
	}
}

func TestParse_refusesWithTheRightSpelling(t *testing.T) {
	t.Parallel()
	for set, want := range map[string]string{
		"load.backlog=1m":                  "for millions, write 1M",
		"load.backlog=5K":                  "write 5k",
		"load.backlog=10%":                 "this is a count",
		"load.backlog=5/s":                 "is not a count",
		"load.backlog=1.2345k":             "is not an integer",
		"load.backlog=1e400k":              `"1e400k" is not a count`,
		"load.rate=100/m":                  "write 100/min",
		"load.rate=100/fortnight":          `"100/fortnight" is not a rate such as 100/s`,
		"load.classes.reset.priority=high": "is not an integer; want 0 to ",
		"thresholds=p99<1s":                "want a list such as [p99<1s]",
		"load.size=2k":                     "is not a size such as 512, 2kB",
		"load.classes.reset.share=10%":     "shares are relative to each other; write 10,",
		"workers.service.sigma=150%":       "write 1.5",
		"workers.fail.transient=150%":      "150% is out of range; want 0 to 1",
		"workers.fail.transient=0.0001k":   "is not a fraction",
		"thresholds=[lost<1%]":             "this is a count",
		"thresholds=[p99<5k]":              "is not a duration",
		"thresholds=[throughput>100/m]":    "write 100/min",
	} {
		if _, err := parseMail(t, set); err == nil || !strings.Contains(err.Error(), want) || !strings.HasPrefix(err.Error(), "--set "+set+": ") {
			t.Errorf("%s gave %v, want %s", set, err, want)
		}
	}
}

func TestParse_warnsOfLikelyUnits(t *testing.T) {
	t.Parallel()
	for set, want := range map[string]string{
		"workers.service.mean=100":           "100 means 100 seconds; write 100ms",
		"load.classes.reset.service.mean=20": "20 means 20 seconds",
		"thresholds=[reset.p99<500]":         "500 means 500 seconds; write 500ms",
		"thresholds=[parked<1m]":             "1m is a duration, so the limit is 60; parked takes a count",
		"thresholds=[throughput>1m]":         "throughput takes a rate",
		"workers.service.mean=19":            "",
		"workers.service.mean=100s":          "",
		"drain.timeout=100":                  "",

		"thresholds=[p99<19, p99<500s, parked<500, latency_seconds.sojourn.count>500]": "",
	} {
		got := strings.Join(must.Get(parseMail(t, set))(t).Warnings, "\n")
		if !strings.Contains(got, want) || (got == "") != (want == "") {
			t.Errorf("%s warns %q, want %q", set, got, want)
		}
	}
}

func FuzzQuantity(f *testing.F) {
	for _, seed := range []string{"1M/day", "10%", "1e400k", "1e308M", "1e308TB", "1d 2min", "-.5e-3 k/h"} {
		f.Add(seed)
	}
	f.Fuzz(func(t *testing.T, text string) {
		plain, isPlain := parseNumber(text)
		for q := range Bytes + 1 {
			x, err := q.Parse(text)
			if math.IsNaN(x) || math.IsInf(x, 0) || (isPlain && (err != nil || x != plain)) {
				t.Errorf("as %s, %q is %v with %v", q.Examples(), text, x, err)
			}
		}

		got, ok := ParseDuration(text)
		if want, err := time.ParseDuration(text); err == nil && (!ok || got != want) {
			t.Errorf("%q is %v, but %v in Go", text, got, want)
		}
	})
}
