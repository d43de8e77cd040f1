package result

import "testing"

func TestSentence_reportsOnlyCountedMessages(t *testing.T) {
	t.Parallel()
	r := &Result{Verdict: Pass, Messages: Messages{Offered: 250, Applied: 189, QueuedAtEnd: 61, OnlyCounted: new(int64(61))}}
	if got, want := r.Sentence(), "every one of 250 messages is accounted for, 61 of them only by a count; 0 parked"; got != want {
		t.Errorf("got %q, want %q", got, want)
	}
}
