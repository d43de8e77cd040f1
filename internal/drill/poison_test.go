package drill

import (
	"fmt"
	"testing"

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
