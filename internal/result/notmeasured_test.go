package result

import (
	"encoding/json"
	"os"
	"path/filepath"
	"testing"

	"spillway/internal/testutil/must"
)

func TestResult_unmeasuredCountsAreNull(t *testing.T) {
	t.Parallel()
	dir := t.TempDir()
	must.Do(t, Write(dir, &Result{Messages: Messages{Offered: 7}, NotMeasured: []string{"messages.delivered"}}))
	var stored struct{ Messages map[string]any }
	must.Do(t, json.Unmarshal(must.Get(os.ReadFile(filepath.Join(dir, FileResult)))(t), &stored))
	if delivered, present := stored.Messages["delivered"]; !present || delivered != nil || stored.Messages["offered"] != 7.0 || stored.Messages["redelivered"] != 0.0 {
		t.Errorf("messages = %v, want only delivered null", stored.Messages)
	}
	r, _, err := Read(dir)
	must.Do(t, err)
	if r.Threshold("messages.delivered<5").OK || !r.Threshold("messages.redelivered<5").OK {
		t.Error("want only the threshold on the null count to fail")
	}
}
