package traffic

import (
	"errors"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"spillway/internal/input/recording"
	"spillway/internal/profile"
	"spillway/internal/settings"
	"spillway/internal/testutil/must"
	"spillway/loadgen/arrival"
)

func TestFiles_replayShape(t *testing.T) {
	t.Parallel()
	const second = time.Second
	recorded := Files{"a.csv": {Arrivals: recording.Arrivals{Times: []time.Duration{0, second / 2, second / 2, 3 * second, 5 * second}}}}
	for name, row := range map[string]struct {
		duration time.Duration
		want     []time.Duration
	}{
		"longer than the file":  {10 * second, []time.Duration{0, second / 2, second / 2, 3 * second, 5 * second}},
		"shorter than the file": {4 * second, []time.Duration{0, second / 2, second / 2, 3 * second}},
	} {
		shape, err := settings.Shape(&profile.Load{Duration: row.duration, Shape: []profile.ShapePart{{Kind: "replay", Share: 1, File: "a.csv"}}}, recorded.replayShape)
		if err != nil {
			t.Fatalf("%s: %v", name, err)
		}
		process := must.Get(arrival.FromShape(shape, arrival.Constant, 1))(t)
		var got []time.Duration
		for due, more := process.Next(); more; due, more = process.Next() {
			got = append(got, due)
		}
		if !slices.Equal(got, row.want) || shape.Span() != row.duration {
			t.Errorf("%s: arrivals at %v over %v, want %v", name, got, shape.Span(), row.want)
		}
	}
	late := Files{"a.csv": {Arrivals: recording.Arrivals{Times: []time.Duration{0}}}}
	if _, err := (Files{}).replayShape("b.csv", second); !errors.Is(err, arrival.ErrNoTimes) {
		t.Errorf("a file without arrivals: %v", err)
	}
	if got := late.listAll(); len(got) != 1 || got[0].File != "a.csv" || got[0].Arrivals != 1 {
		t.Errorf("reported as %+v", got)
	}
}

func TestFiles_describesRecordingAndChecksUnit(t *testing.T) {
	t.Parallel()
	for name, row := range map[string]struct{ file, says, asks string }{
		"all within the part": {"time\n0\n0\n2\n", "a.csv: 3 arrivals in 2s, read from column 1, \"time\" as seconds; its times are whole seconds, so they come in 2 bursts", ""},
		"some after its end":  {"0.5\n1.5\n2.5\n3.5\n9.5\n", "5 arrivals in 9s, read from column 1 as seconds; arrivals skipped because they come after the part's end at 4s: 1", ""},
		"milliseconds":        {"0\n250\n500\n", "", "column 1 seconds? then 2 of 3 arrivals come after the part's end at 4s; end the file's name with :1=time_s"},
		"with fractions":      {"0.5\n250.5\n500.5\n", "", "then 2 of 3 arrivals"},
		"named as seconds":    {"time_s\n0\n250\n500\n", "at 4s: 2", ""},
	} {
		dir := t.TempDir()
		must.Do(t, os.WriteFile(filepath.Join(dir, "a.csv"), []byte(row.file), 0o600))
		all, asked := Files{}, ""
		p := &profile.Profile{Load: profile.Load{Duration: 4 * time.Second, Shape: []profile.ShapePart{{Kind: "replay", Share: 1, File: "a.csv"}}}}
		all.Reader(dir)(p, func(_, message string) { asked += message })
		if said := strings.Join(all.Describe(p), ""); !strings.Contains(asked, row.asks) || (asked == "") != (row.asks == "") || !strings.Contains(said, row.says) {
			t.Errorf("%s: says %q, asks %q, want %q and %q", name, said, asked, row.says, row.asks)
		}
	}
}

func TestSizeOf(t *testing.T) {
	t.Parallel()
	for name, tt := range map[string]struct {
		sizes       profile.Sizes
		least, most int
	}{
		"fixed is load.size":       {profile.Sizes{Distribution: "fixed"}, 600, 600},
		"uniform has both ends":    {profile.Sizes{Distribution: "uniform", Min: 480, Max: 483}, 480, 483},
		"lognormal is clipped":     {profile.Sizes{Distribution: "lognormal", Median: 500, Sigma: 3, Min: 490, Max: 700}, 490, 700},
		"a list has what it lists": {profile.Sizes{Distribution: "list", List: []profile.SizeWeight{{Bytes: 480, Weight: 1}, {Bytes: 900, Weight: 9}}}, 480, 900},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			size := must.Get(sizeOf(&profile.Load{Size: 600, Sizes: tt.sizes}))(t)
			least, most := 1<<30, 0
			for seq := range int64(2000) {
				b := size.Bytes(1, seq)
				least, most = min(least, b), max(most, b)
			}
			if least != tt.least || most != tt.most {
				t.Errorf("drew %d to %d, want %d to %d", least, most, tt.least, tt.most)
			}
		})
	}
}

func TestKeysOf_hotShare(t *testing.T) {
	t.Parallel()
	for _, distribution := range []string{"uniform", "zipf"} {
		keys := must.Get(settings.SKUKeys(&profile.Load{SKUs: 100, SKUDraw: profile.SKUDraw{Distribution: distribution, Exponent: 1, HotShare: 0.5}}))(t)
		hot := 0
		for seq := range int64(10_000) {
			if keys.Index(1, seq) == 0 {
				hot++
			}
		}
		if hot < 4800 || hot > 5200 {
			t.Errorf("%s: the hot SKU was drawn %d times of 10000, want about half", distribution, hot)
		}
	}
}

func TestFiles_keepsTheStatementOfAReplay(t *testing.T) {
	t.Parallel()
	dir, kept := t.TempDir(), t.TempDir()
	path := filepath.Join(dir, "a.csv")
	must.Do(t, os.WriteFile(path, []byte("time,weight\n0,5\n1000,4\n2000,7\n"), 0o600))
	read := func(dir string, p *profile.Profile) (all Files, asked string) {
		all = Files{}
		all.Reader(dir)(p, func(_, message string) { asked += message })
		return all, asked
	}
	p := &profile.Profile{Load: profile.Load{Duration: 4 * time.Second, Shape: []profile.ShapePart{{Kind: "replay", Share: 1, File: path}}}}
	if _, asked := read(dir, p); !strings.Contains(asked, "one of these: :1=arrivals  mean") {
		t.Errorf("asks %q", asked)
	}

	p.Load.Shape[0].File += ":1=arrivals_ms"
	all, _ := read(dir, p)
	copied := must.Get(all.Keep(kept, p))(t)
	again, asked := read(kept, copied)
	if got := again[copied.Load.Shape[0].File].Times; asked != "" || !slices.Equal(got, []time.Duration{0, time.Second, 2 * time.Second}) {
		t.Errorf("the copy %s has %v, and asks %q", copied.Load.Shape[0].File, got, asked)
	}
	if got := FileNames(p); !slices.Equal(got, []string{path}) {
		t.Errorf("the profile names %v", got)
	}
}
