//go:build all

package builtin_test

import (
	"fmt"
	"testing"
)

func TestPlan_anEasierQuestionIsMetWithOtherSeeds(t *testing.T) {
	t.Parallel()
	for _, seed := range []uint64{1, 2, 3} {
		t.Run(fmt.Sprint("seed ", seed), func(t *testing.T) {
			t.Parallel()
			checkEasierQuestions(t, seed)
		})
	}
}
