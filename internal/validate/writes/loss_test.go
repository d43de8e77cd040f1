package writes

import (
	"testing"
	"time"
)

func TestJudge_lossNeedsTheWaitForLaterCommits(t *testing.T) {
	t.Parallel()
	const commitLag = 5 * time.Second
	for name, test := range map[string]struct {
		quiet time.Duration
		lost  int64
	}{
		"a service that was stopped early may yet have committed": {quiet: commitLag / 2, lost: 0},
		"a service that had the time has lost the message":        {quiet: 2 * commitLag, lost: 1},
	} {
		s := &simulation{handler: addsAll, effects: "carts.value log", oneVersion: true, dropped: []int64{4}}
		e, truth := s.play(FirstMessages(simulatedMessages), nil, false)
		e.Tally.Quiet = test.quiet
		e.References = &s.references
		for j := Judge(e, truth); j.Needs != nil; j = Judge(e, truth) {
			if len(s.made) > simulatedMessages {
				t.Fatalf("%s: the reference runs do not end: %v", name, s.made)
			}
			reference := s.makeReference(j.Needs)
			for _, commits := range reference.Named {
				commits.Last = commits.First.Add(commitLag)
			}
			e.References.Runs = append(e.References.Runs, reference)
		}
		if lost := e.Messages.Account(truth).Lost; lost != test.lost {
			t.Errorf("%s: %d lost, want %d", name, lost, test.lost)
		}
	}
}
