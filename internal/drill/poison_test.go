package drill

import (
	"encoding/json"
	"fmt"
	"os"
	"path/filepath"
	"testing"

	"spillway/internal/profile"
	"spillway/internal/testutil/must"
	"spillway/internal/traffic"
	"spillway/internal/validate/trial"
	"spillway/loadgen/publish"
)

func TestPoisonMessage_sendsEveryKind(t *testing.T) {
	t.Parallel()
	for i := range 100 {
		suite := newSuite(t, fmt.Sprint("load.rate=", 5+i%20))
		suite.HasJSONText = true
		p, _ := suite.derive(t, trial.PoisonMessage)
		f, sent := publish.Factory{Seed: p.Seed}, map[string]int{}
		for _, bad := range p.Load.Bad {
			f.Bad = append(f.Bad, publish.Bad{Kind: bad.Kind, Share: bad.Share})
		}
		for seq := range int64(p.Load.Rate * p.Load.Duration.Seconds()) {
			sent[f.BadKind(seq)]++
		}
		if sent["bad-json"] == 0 || sent["nul-character"] == 0 {
			t.Errorf("seed %d at %v msg/s sends %v", p.Seed, p.Load.Rate, sent)
		}
	}
}

func TestPoisonMessage_spoilsEveryTextOrNamesIt(t *testing.T) {
	t.Parallel()
	for fields, wantLeft := range map[int]bool{1: false, 7: false, 30: false, 200: true} {
		texts := map[string]any{}
		for i := range fields {
			texts[fmt.Sprint("f", i)] = []any{"text {{seq}}", map[string]string{"nested": "text"}}[i%2]
		}
		dir := t.TempDir()
		must.Do(t, os.WriteFile(filepath.Join(dir, "order.json"), must.Get(json.Marshal(texts))(t), 0o600))
		must.Do(t, os.WriteFile(filepath.Join(dir, "d.json"), []byte(`{"queues": [{"name": "work", "vhost": "/", "durable": true}], "exchanges": [{"name": "orders", "vhost": "/", "type": "fanout"}],
			"bindings": [{"source": "orders", "vhost": "/", "destination": "work", "destination_type": "queue"}]}`), 0o600))
		for seed := 1; seed <= 5; seed++ {
			suite := newSuite(t, fmt.Sprint("seed=", seed))
			files := traffic.Files{}
			must.Get(profile.Parse(usersProfile, suite.changes, files.Reader(dir)))(t)
			suite.HasJSONText = true
			suite.UnspoiledTexts = files.UnspoiledTexts
			p, _ := suite.derive(t, trial.PoisonMessage)
			left := files.UnspoiledTexts(p, int64(p.Load.Rate*p.Load.Duration.Seconds()))
			isBounded := p.Load.Duration == steadyDuration && p.Load.Bad[0].Share+p.Load.Bad[1].Share < maxPoisonShare+0.001
			if (len(left) > 0) != wantLeft || len(left) > 140 || !isBounded {
				t.Errorf("%d fields, seed %d: %+v leaves out %q", fields, seed, p.Load.Bad, left)
			}
		}
	}
}
