package drill

import (
	"encoding/json"
	"slices"
	"testing"

	"spillway/internal/result"
	"spillway/internal/testutil/must"
)

// Whatever is read has only drills that the verdict counts, and passes only if none of them failed.
func FuzzReadAnswer(f *testing.F) {
	seed, _ := json.Marshal(BuiltInAnswer([]Result{Skip("a", "why"), {Name: "b", Status: Pass, Messages: &result.Messages{}}}, nil)) // cannot fail
	f.Add(seed)
	f.Fuzz(func(t *testing.T, data []byte) {
		a, err := ReadAnswer(data)
		if err != nil {
			return
		}
		if a.Verdict() == result.Pass && slices.ContainsFunc(a.Drills, func(o Result) bool { return o.Status != Pass && o.Status != Skipped }) {
			t.Errorf("%s passes", data)
		}
		must.Get(ReadAnswer(must.Get(json.Marshal(a))(t)))(t)
	})
}
