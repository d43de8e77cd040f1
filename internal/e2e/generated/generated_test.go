//go:build servers

// Package generated tests how drills judge a service's writes. It draws services from seeds, and runs their
// statements on PostgreSQL itself, so it needs no broker and knows the truth. The package contains only tests.
package generated

import (
	"flag"
	"fmt"
	"math/rand/v2"
	"os"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
)

var (
	first = flag.Uint64("first", 1, "the first seed")
	cases = flag.Int("cases", 60, "the number of seeds")
)

const (
	messages = 30
	// databases is the number of cases at a time. A case waits for its commits about as long as it computes.
	databases = 3
	// maxUnknown is the share of unknown verdicts that is allowed. A sample below minCases may have twice that.
	maxUnknown, minCases = 0.08, 500
	// maxUnknownAtFirst also counts those that a question about late events has decided.
	maxUnknownAtFirst = 0.1
)

const (
	right, unknown, wrong, blindSpot = "right", "unknown", "wrong", "blind spot"
	// asked means that the verdict was a question about late events, and was right once that was answered.
	asked = "asked"
)

func TestJudge_generatedServices(t *testing.T) {
	t.Parallel()
	var mu sync.Mutex
	var next atomic.Uint64
	var running sync.WaitGroup
	marks := map[string]int{}
	for i := range databases {
		running.Go(func() {
			t.Run(fmt.Sprint("database ", i), func(t *testing.T) {
				b := newBench(t)
				for n := next.Add(1); n <= uint64(*cases); n = next.Add(1) {
					mark := b.check(*first + n - 1)
					mu.Lock()
					marks[mark]++
					mu.Unlock()
				}
			})
		})
	}
	running.Wait()
	fmt.Fprintf(os.Stdout, "%d seeds from %d: %d right, %d right after a question, %d unknown, %d wrong, %d passed in a blind spot\n",
		*cases, *first, marks[right], marks[asked], marks[unknown], marks[wrong], marks[blindSpot])
	limitShare(t, "unknown", marks[unknown], maxUnknown)
	limitShare(t, "unknown at first", marks[unknown]+marks[asked], maxUnknownAtFirst)
}

func TestJudge_chanceAccusesNoSoundService(t *testing.T) {
	t.Parallel()
	b := newBench(t)
	for seed, chance := range map[uint64]string{
		1798833463448: "threads commit in order in the one reference run that has the drill's order",
		1798865228376: "a guarded balance ends the same in both orders",
		1798865229464: "a previous value rises by the same amount as in the published order",
	} {
		if _, v, mark := b.grade(seed, messages); mark == wrong {
			t.Errorf("%s: the verdict is %s: %s", chance, v.word, v.text)
		}
	}
}

// limitShare fails the test if n verdicts exceed a share of the cases.
func limitShare(t *testing.T, what string, n int, share float64) {
	t.Helper()
	allowed := share * float64(*cases)
	if *cases < minCases {
		allowed = 2*allowed + 1
	}
	if float64(n) > allowed {
		t.Errorf("%d verdicts are %s, want at most %.0f; -v shows them", n, what, allowed)
	}
}

// check judges the case of a seed. If the verdict is wrong, it reports the smallest case with a wrong one. It
// judges a failed case again with a second defect.
func (b *bench) check(seed uint64) string {
	d, v, mark := b.grade(seed, messages)
	if v.word == "fail" && mark != wrong {
		r := rand.New(rand.NewPCG(seed, 1))
		if d.addDefect(r); b.judge(&d, r).word == "pass" {
			b.t.Errorf("-first %d -cases 1: a second defect has turned a failure into a pass\n%s", seed, d.String())
		}
	}
	switch mark {
	case unknown:
		b.t.Logf("seed %d is unknown: %+v: %s", seed, d.service, v.text)
	case wrong:
		for n := 4; n < messages; n += 2 {
			if small, smallVerdict, smallMark := b.grade(seed, n); smallMark == wrong {
				d, v = small, smallVerdict
				break
			}
		}
		b.t.Errorf("-first %d -cases 1: the verdict is %s: %s\n%s", seed, v.word, v.text, d.String())
	}
	return mark
}

// isRacing reports whether a seed is one of the quarter that has overtaking or threads.
func isRacing(seed uint64) bool { return seed%4 == 0 }

func (b *bench) grade(seed uint64, n int) (d drill, v verdict, mark string) {
	r := rand.New(rand.NewPCG(seed, 0))
	if isRacing(seed) {
		d = drawRacingDrill(r, max(n, versions*openCarts))
	} else {
		d = drawDrill(r, n)
	}
	v = b.judge(&d, r)
	ifRight := right
	if v.asksAboutLateEvents {
		d.LateEvents = d.intendedLateEvents()
		v = b.judge(&d, r)
		ifRight = asked
	}
	switch {
	case v.word == unknown:
		return d, v, unknown
	case (v.word == "pass") == (d.Defect == sound):
		return d, v, ifRight
	case d.isBlindSpot():
		return d, v, blindSpot
	default:
		return d, v, wrong
	}
}

func (d *drill) String() string {
	var b strings.Builder
	fmt.Fprintf(&b, "%+v\n%s;\n%s;\nfor each message: %s;\n", d.service, d.schema(), d.seed(d.size), strings.Join(d.statements(), "; "))
	for _, x := range d.deliveries {
		fmt.Fprintf(&b, "message %d %+v: wrote %+v, rolled back: %t, read early: %t\n", x.message, d.messages[x.message], x.effect, x.rolledBack, x.readsEarly)
	}
	return b.String()
}
