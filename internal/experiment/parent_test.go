package experiment

import "testing"

func TestParentHref(t *testing.T) {
	t.Parallel()
	for _, tt := range []struct{ dir, out, want string }{
		{"results/search-1/01", "", "../report.html"},
		{"/tmp/out/cells/01/02", "/tmp/out/", "../../../report.html"},
		{"a/01", ".", "../../report.html"},
		{"/tmp/elsewhere/01", "/tmp/out", ""},
	} {
		if got := parentHref(tt.dir, tt.out); got != tt.want {
			t.Errorf("%s in %q: got %q, want %q", tt.dir, tt.out, got, tt.want)
		}
	}
}
