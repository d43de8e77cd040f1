package sample

import (
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"spillway/internal/testutil/must"
	"spillway/internal/validate/rows"
)

// keep returns samples with their templates, which alternate in texts.
func keep(texts ...string) *Kept {
	k := &Kept{changed: map[fieldID]string{}, secrets: map[fieldID]string{}}
	for i := 0; i < len(texts); i += 2 {
		k.add(document{templatePath: string(rune('m'+i/2)) + ".json", text: texts[i]}, texts[i+1])
	}
	return k
}

// inserted returns a run that has inserted one row into table t. A column is "name type value", and then "unique" or its parent.
func inserted(columns ...string) *rows.Run {
	table := rows.Table{Columns: map[string]rows.Column{}}
	var row rows.Row
	for _, text := range columns {
		words := append(strings.Fields(text), "")
		column := rows.Column{Type: words[1]}
		if words[3] == "unique" {
			table.Keys = append(table.Keys, words[:1])
		} else {
			column.Parent = words[3]
		}
		table.Columns[words[0]] = column
		row = append(row, rows.Value{Column: words[0], Text: words[2]})
	}
	return &rows.Run{Changes: []rows.Change{{Table: "t", New: row}}, Tables: map[string]rows.Table{"t": table}}
}

func TestProbe_firstCandidate(t *testing.T) {
	t.Parallel()
	for name, tt := range map[string]struct {
		texts       []string
		run         *rows.Run
		wrote       []string
		body, cause string
	}{
		"a key that refers to a row": {
			[]string{`{"list_id": 1, "path": "a/page-17.json"}`, `{"list_id": {{run}}{{seq}}, "path": "a/page-17.json"}`},
			inserted("list_id integer 1 lists", "file text a/page-17.json"), nil,
			`{"list_id": 1, "path": "a/page-{{seq 2}}.json"}`, "because of /list_id in m.json: {{run}}{{seq}} must be the key of an existing row of lists",
		},
		"an integer that overflows": {
			[]string{`{"number": 1, "port": 80}`, `{"number": {{run}}{{seq}}, "port": 80}`},
			inserted("number_ integer 1", "port integer 80"), nil,
			`{"number": 207{{seq 7}}, "port": 80}`, "{{run}}{{seq}} does not fit t.number_ (integer)",
		},
		"a fixed width": {
			[]string{`{"type": "mapping", "set_id": "EGAD74900000101"}`, `{"type": "mapping", "set_id": "EGAD{{seq}}"}`},
			inserted("type text mapping", "stable_id text EGAD74900000101"), nil,
			`{"type": "mapping", "set_id": "EGAD7490{{seq 7}}"}`, "the service takes the sample's value, but not EGAD{{seq}}",
		},
		"a field that is not stored": {
			[]string{`{"Cluster": "` + sampleUUID + `", "RequestId": "r1"}`, `{"Cluster": "` + sampleUUID + `", "RequestId": "r{{seq}}"}`},
			inserted("cluster uuid " + strings.ToLower(sampleUUID)), []string{"t"},
			`{"Cluster": "{{uuid 4}}", "RequestId": "r{{seq}}"}`, "the service does not store /RequestId of m.json",
		},
		"a unique column, a secret and an envelope": {
			[]string{`{"id": "u-1", "email": "a@b.org", "token": "secret"}`, `{"id": "{{id}}", "data": {"id": "u-{{seq}}", "email": "a@b.org", "token": "{{env "T"}}"}}`},
			inserted("id text u-1 unique", "email text a@b.org unique", "token text secret unique"), []string{"t"},
			`{"id": "{{id}}", "data": {"id": "u-{{seq}}", "email": "a{{seq}}@b.org", "token": "{{env "T"}}"}}`, "/email in m.json must differ between messages",
		},
		"the key of several messages": {
			[]string{
				`{"order_id": 42, "cart": "cart-1"}`, `{"order_id": {{run}}{{order}}, "cart": "cart-1"}`,
				`{"order_id": 42, "receipt": "receipt-1"}`, `{"order_id": {{run}}{{order}}, "receipt": "receipt-1"}`,
			},
			inserted("order_id integer 42", "cart text cart-1", "receipt text receipt-1"), nil,
			`{"order_id": 207{{order 7}}, "cart": "cart-{{seq}}"}` + "\n" + `{"order_id": 207{{order 7}}, "receipt": "receipt-{{seq}}"}`, "does not fit t.order_id (integer)",
		},
	} {
		probe := NewProbe(keep(tt.texts...), tt.run, tt.wrote)
		c := probe.Candidates()[0]
		got := probe.Proven(&c, []string{"out/1.json", "out/2.json"}, "").Message()
		if strings.Join(c.Bodies, "") != tt.body+"\n" || !strings.Contains(got, tt.cause) || !strings.Contains(got, "run: cp out/1.json m.json") {
			t.Errorf("%s:\n%s%s", name, c.Bodies, got)
		}
	}
}

func TestProbe_doubtsTemplate(t *testing.T) {
	t.Parallel()
	const text = `{"event": "e-1", "order": "o-1", "email": "a@b.org", "list": 7}`
	usual := inserted("order text o-1 unique", "email text a@b.org", "list integer 7 lists")
	for name, row := range map[string]struct {
		edits []string
		run   *rows.Run
		want  bool
	}{
		"a stored key":             {[]string{"o-1", "o-{{seq}}"}, usual, false},
		"a key that is not stored": {[]string{"e-1", "e-{{seq}}"}, inserted("order text o-1"), true},
		"a foreign key":            {[]string{"o-1", "o-{{seq}}", "7", "{{seq}}"}, usual, true},
		"a constant unique column": {[]string{"o-1", "o-{{seq}}"}, inserted("order text o-1", "email text a@b.org unique"), true},
	} {
		k := keep(text, strings.NewReplacer(row.edits...).Replace(text))
		if got := NewProbe(k, row.run, nil).DoubtsTemplate(); got != row.want {
			t.Errorf("%s: %v", name, got)
		}
	}
}

func TestProbe_triesEachChangedFieldAlone(t *testing.T) {
	t.Parallel()
	k := keep(`{"id": "`+sampleUUID+`", "sku": "blue", "note": "a b"}`, `{"id": "{{id}}", "sku": "blue{{seq}}", "note": "a b"}`)
	probe := NewProbe(k, inserted("id uuid "+sampleUUID), nil)
	candidates := probe.Candidates()
	if len(candidates) != 3 || candidates[0].Bodies[0] != `{"id": "{{id}}", "sku": "blue", "note": "a b"}`+"\n" {
		t.Fatalf("candidates %+v", candidates)
	}
	if !candidates[0].KeepsID("body:/id") || !strings.Contains(probe.Proven(&candidates[1], []string{"a"}, "body:/id").Fix, "/id as {{uuid 4}} worked; to use it, remove message.id") {
		t.Errorf("only the second gives up the id: %+v", candidates)
	}
	if got := probe.Stored(); got != "the unchanged sample stored /id in t.id (uuid)" {
		t.Error(got)
	}
}

func TestProbe_advisesSeedForUpdatedRow(t *testing.T) {
	t.Parallel()
	run := inserted("id integer 42 unique", "status text paid")
	run.Changes[0].Old = run.Changes[0].New[:1]
	run.Changes[0].Updated = []string{"status"}
	probe := NewProbe(keep(`{"order_id": 42}`, `{"order_id": 207{{seq 7}}}`), run, nil)
	const want = "insert a row into t for each message, with the keys '207' || to_char(n, 'FM0000000') from generate_series(0, 9999) n"
	if got := probe.Unproven().Fix; len(probe.Candidates()) > 0 || !strings.HasSuffix(got, want) {
		t.Errorf("%s; candidates %+v", got, probe.Candidates())
	}
}

func TestOpen(t *testing.T) {
	t.Parallel()
	paths := []string{filepath.Join(t.TempDir(), "m.json")}
	must.Do(t, os.WriteFile(paths[0], []byte(`{"a": {{int 1 5}}, "b": "{{"{{"}}x}}" {{/* why */}}}`), 0o600))
	if k := must.Get(Open(paths))(t); k != nil {
		t.Errorf("without a sample: %+v", k)
	}
	must.Do(t, os.WriteFile(FileOf(paths[0]), []byte("{\n,"), 0o600))
	if _, err := Open(paths); err == nil || !strings.Contains(err.Error(), "m.sample.json: line 2") {
		t.Errorf("an invalid sample: %v", err)
	}
	must.Do(t, os.WriteFile(FileOf(paths[0]), []byte(`{"a": 1, "b": "{{x}}"}`), 0o600))
	k := must.Get(Open(paths))(t)
	if k.Unchanged()[0] != `{"a": 1, "b": "{{"{{"}}x}}"}`+"\n" || !slices.Equal(pointersOf(k.changedFields()), []string{"/a"}) {
		t.Errorf("%+v", k)
	}
}

func TestProbe_advisesSeedForARowThatEveryMessageUpdates(t *testing.T) {
	t.Parallel()
	run := &rows.Run{
		Changes: []rows.Change{{
			Table: "seats_balance", Updated: []string{"balance"},
			Old: rows.Row{{Column: "id", Text: "1"}, {Column: "balance", Text: "90"}}, New: rows.Row{{Column: "id", Text: "1"}, {Column: "balance", Text: "89"}},
		}},
		Tables: map[string]rows.Table{"seats_balance": {Columns: map[string]rows.Column{"id": {Type: "integer", Serial: true}}}},
	}
	k := keep(`{"requestId": 1, "seatsBalanceId": 1}`, `{"requestId": 207{{seq 7}}, "seatsBalanceId": 1}`)
	fix := NewProbe(k, run, []string{"seats_balance"}).Unproven().Fix
	if !strings.Contains(fix, "insert a row into seats_balance for each message") || !strings.Contains(fix, "write /seatsBalanceId as 207{{seq 7}}") {
		t.Error(fix)
	}
}

func TestProbe_findsNumberWithOtherScale(t *testing.T) {
	t.Parallel()
	const text = `{"value": 42.7}`
	for column, want := range map[string]bool{
		"value numeric 42.70": true, "value numeric 42.71": false, "value text 42.70": false, "price numeric 42.70": false,
	} {
		stored := NewProbe(keep(text, text), inserted(column), nil).Stored()
		if found := strings.Contains(stored, "stored /value in t.value (numeric)"); found != want {
			t.Errorf("%s: %s", column, stored)
		}
	}
}
