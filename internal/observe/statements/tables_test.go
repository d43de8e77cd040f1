package statements

import (
	"slices"
	"strings"
	"testing"

	"spillway/internal/postgres"
	"spillway/internal/profile"
	"spillway/internal/result"
)

func scanning(c *Counter) {
	c.cfg.Redact = strings.ToLower
	c.tablesAtStart = map[uint32]postgres.Table{
		1: {Name: "prices", SeqScans: 1, SeqRows: 100, Rows: 100},
		2: {Name: "unused", SeqScans: 1, SeqRows: 5, Rows: 5},
	}
	c.tablesAtExit = map[uint32]postgres.Table{
		1: {Name: "prices", SeqScans: 3, SeqRows: 300, Rows: 100, SizeKnown: true},
		2: c.tablesAtStart[2],
		3: {Name: "Events", SeqScans: 40, SeqRows: 600, Rows: 30, Indexes: 1},
		4: {Name: "Events", SeqScans: 40, SeqRows: 200, Rows: 10, Indexes: 1, SizeKnown: true},
		5: {Name: "Events", SeqScans: 40, Indexes: 1, SizeKnown: true},
	}
}

func TestReport_tables(t *testing.T) {
	t.Parallel()
	w, _ := reported(profile.Load{}, scanning)
	want := []result.Table{
		{Name: "events", SeqScans: 80, SeqRows: 800, RowsAdded: 40, Indexes: 1},
		{Name: "prices", SeqScans: 2, SeqRows: 200, SizeKnown: true},
	}
	if !slices.Equal(w.Tables, want) {
		t.Errorf("got %+v, want %+v", w.Tables, want)
	}
}

func TestReport_unknownTablesAreNull(t *testing.T) {
	t.Parallel()
	for name, change := range map[string]func(*Counter){
		"no first reading": func(c *Counter) { c.tablesAtStart = nil },
		"no last reading":  func(c *Counter) { c.tablesAtExit = nil },
		"a reset":          func(c *Counter) { c.tablesAtExit[1] = postgres.Table{Name: "prices"} },
		"a crash":          func(c *Counter) { c.stopped.err = postgres.ErrStatementsMissing },
	} {
		w, _ := reported(profile.Load{Warmup: 1}, func(c *Counter) {
			scanning(c)
			change(c)
		})
		if w.Tables != nil {
			t.Errorf("%s: got %+v, want nil", name, w.Tables)
		}
	}
}
