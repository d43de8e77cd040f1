package effect_test

import (
	"context"
	"errors"
	"os"
	"strconv"
	"strings"
	"sync"
	"syscall"
	"testing"
	"time"

	"spillway/workers/effect"
)

// patience is the timeout of every wait. Only a hang reaches it.
const patience = 2 * time.Minute

// shell passes deliveries to a script, which reads them itself.
func shell(t *testing.T, script string) *effect.Command {
	t.Helper()
	c := effect.NewCommand([]string{"/bin/sh", "-c", script})
	t.Cleanup(c.Close)
	return c
}

// each builds a script that runs the same commands for every line, available as $line.
func each(do string) string { return "while read -r line; do " + do + "; done" }

var delivery = effect.Call{MessageID: "m-1", Attempt: 3, Body: []byte("{\"id\": \"m-1\",\n \"note\": \"a\\tb\"}")}

func TestTheAnswerOfACommandIsItsVerdict(t *testing.T) {
	t.Parallel()
	for response, want := range map[string]struct {
		outcome effect.Outcome
		reason  string
	}{
		"ok":                    {effect.Done, ""},
		"transient":             {effect.Transient, "transient"},
		"transient try later":   {effect.Transient, "try later"},
		"permanent no such sku": {effect.Permanent, "no such sku"},
		"refused":               {effect.Refused, "refused"},
		"":                      {effect.Unknown, `""`},
		"OK":                    {effect.Unknown, `"OK"`},
		"okay then":             {effect.Unknown, "okay"},

		"refused " + strings.Repeat("x", 20_000): {effect.Refused, strings.Repeat("x", 4000)}, // a stack trace on one line
	} {
		t.Run(response[:min(len(response), 20)], func(t *testing.T) {
			t.Parallel()
			got := shell(t, each(`echo "`+response+`"`)).Do(t.Context(), delivery)
			if got.Outcome != want.outcome || (got.Err == nil) != (want.reason == "") || (got.Err != nil && !strings.Contains(got.Err.Error(), strings.Trim(want.reason, `"`))) {
				t.Errorf("verdict %d with %v, want %d with %s", got.Outcome, got.Err, want.outcome, want.reason)
			}
		})
	}
}

func TestADeliveryIsOneLineOfThreeFields(t *testing.T) {
	t.Parallel()
	got := shell(t, each(`printf 'permanent %s\n' "$line"`)).Do(t.Context(), delivery)
	if want := "3\tm-1\t{\"id\":\"m-1\",\"note\":\"a\\tb\"}"; got.Err == nil || !strings.HasSuffix(got.Err.Error(), want) {
		t.Errorf("the command read %v, want %q", got.Err, want)
	}
}

func TestACommandStaysForTheNextDelivery(t *testing.T) {
	t.Parallel()
	c := shell(t, `n=0; while read -r line; do n=$((n+1)); echo "permanent $n"; done`)
	for i := 1; i <= 3; i++ {
		if got := c.Do(t.Context(), delivery); !strings.HasSuffix(got.Err.Error(), strconv.Itoa(i)) {
			t.Errorf("delivery %d: %v", i, got.Err)
		}
	}
	if got := c.Counts(); got != (effect.CommandCounts{Started: 1}) {
		t.Errorf("children %+v, want one", got)
	}
}

func TestDeliveriesAtOnceHaveACommandEach(t *testing.T) {
	t.Parallel()
	c := shell(t, `read -r line; read -r never`) // it never responds, so all deliveries are in progress at once
	ctx, cancel := context.WithCancel(t.Context())
	var all sync.WaitGroup
	for range 4 {
		all.Go(func() { c.Do(ctx, delivery) })
	}
	for deadline := time.Now().Add(patience); c.Counts().Started < 4 && time.Now().Before(deadline); {
		time.Sleep(time.Millisecond)
	}
	cancel()
	all.Wait()
	if got := c.Counts(); got.Started != 4 {
		t.Errorf("children %+v, want four", got)
	}
}

func TestWhatACommandCanDoWrongIsClassedAndMended(t *testing.T) {
	t.Parallel()
	for name, row := range map[string]struct {
		script  string
		outcome effect.Outcome
		counts  effect.CommandCounts // of each delivery
		reason  string
	}{
		"it dies":                {`read -r line; echo "out of disk" >&2; exit 3`, effect.Transient, effect.CommandCounts{Died: 1}, "exit status 3: out of disk"},
		"it ends without a word": {`exit 0`, effect.Transient, effect.CommandCounts{Died: 1}, "ended"},
		"it is silent":           {each(`sleep 1000`), effect.Transient, effect.CommandCounts{Silent: 1}, "must flush each response"},
		"it ends no line":        {each(`printf ok`), effect.Transient, effect.CommandCounts{Silent: 1}, `it wrote "ok", but did not end the line`},
		"it only complains":      {each(`echo "no such module" >&2`), effect.Transient, effect.CommandCounts{Silent: 1}, "ends with: no such module"},
		"it talks too much":      {each(`head -c 9999 /dev/zero | tr '\0' x; echo`), effect.Unknown, effect.CommandCounts{Garbled: 1}, "invalid response from command"},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			c := shell(t, row.script)
			deliveries := int64(0)
			deliver := func(within time.Duration) (got effect.Answer, right bool) {
				ctx, cancel := context.WithTimeout(t.Context(), within)
				defer cancel()
				deliveries++
				got = c.Do(ctx, delivery)
				return got, got.Outcome == row.outcome && got.Err != nil && strings.Contains(got.Err.Error(), row.reason)
			}
			for range 2 { // the second delivery gets a new child
				var got effect.Answer
				right := false
				for try := 0; !right && try < 10; try++ { // on a busy machine, early tries may time out before their fault
					within := patience
					if row.counts.Silent > 0 {
						within >>= 9 - try
					}
					got, right = deliver(within)
				}
				if !right {
					t.Fatalf("verdict %d with %v, want %d with %q", got.Outcome, got.Err, row.outcome, row.reason)
				}
			}
			if why := c.Trouble(); why == nil || !strings.Contains(why.Error(), row.reason) {
				t.Errorf("the last trouble is %v, want %q", why, row.reason)
			}
			want := effect.CommandCounts{
				Started: deliveries, Died: deliveries * row.counts.Died, Silent: deliveries * row.counts.Silent, Garbled: deliveries * row.counts.Garbled,
			}
			if got := c.Counts(); got != want {
				t.Errorf("children %+v, want %+v", got, want)
			}
		})
	}
}

func TestAProgramThatIsNotThereIsAFailureLikeAnother(t *testing.T) {
	t.Parallel()
	c := effect.NewCommand([]string{"/no/such/program"})
	if got := c.Do(t.Context(), delivery); got.Outcome != effect.Transient || !errors.Is(got.Err, os.ErrNotExist) {
		t.Errorf("got %+v", got)
	}
}

func TestACommandIsToldNoSecret(t *testing.T) {
	t.Setenv("PGPASSWORD", "hunter2")
	t.Setenv("SPILLWAY_PASSWORD", "hunter2")
	got := shell(t, each(`echo "permanent $(env | tr '\n' ' ')"`)).Do(t.Context(), delivery)
	if got.Err == nil || strings.Contains(got.Err.Error(), "hunter2") || !strings.Contains(got.Err.Error(), "PATH=") {
		t.Errorf("the environment was %v", got.Err)
	}
}

func TestNothingOfACommandOutlivesItsClose(t *testing.T) {
	t.Parallel()
	// The script stops reading, so it never sees EOF, and it has its own child.
	c := shell(t, `read -r line; sleep 1000 & echo "permanent $! "; wait`)
	got := c.Do(t.Context(), delivery)
	fields := strings.Fields(got.Err.Error())
	grandchild, err := strconv.Atoi(fields[len(fields)-1])
	if err != nil {
		t.Fatal(got.Err)
	}
	c.Close()
	for deadline := time.Now().Add(patience); syscall.Kill(grandchild, 0) == nil; {
		if time.Now().After(deadline) {
			t.Fatalf("process %d lives on", grandchild)
		}
		time.Sleep(time.Millisecond)
	}
}
