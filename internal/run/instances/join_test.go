package instances

import (
	"errors"
	"fmt"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"spillway/internal/event"
	"spillway/internal/lifecycle"
	"spillway/internal/profile"
	"spillway/internal/result"
	"spillway/internal/validate"
)

// arrivals collects the sequences that the lead observed.
type arrivals struct {
	event.NopLoad
	seqs chan int64
}

func (a arrivals) Arrived(e event.Arrival) { a.seqs <- e.Seq }

// deliveries does the same for work events.
type deliveries struct {
	event.NopWork
	came, back chan int64
}

func (d deliveries) Delivered(e event.Delivered) { d.came <- e.Seq }
func (d deliveries) Released(e event.Released)   { d.back <- e.Seq }

func newDeliveries() deliveries {
	return deliveries{came: make(chan int64, 9), back: make(chan int64, 9)}
}

func TestLead_runsAllShares(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		x := newTestLead(t, 3, 2)
		heard, worked := arrivals{seqs: make(chan int64, 9)}, newDeliveries()
		ended, over := x.gathered(event.Load{heard}, event.Work{worked})
		over()
		seen := map[int64]bool{}
		for range 3 {
			seen[<-heard.seqs] = true
		}
		if len(seen) != 3 || len(heard.seqs) != 0 || len(worked.came) != 2 {
			t.Errorf("heard of messages %v and %d more, and of %d deliveries; want one of each instance", seen, len(heard.seqs), len(worked.came))
		}
		for _, a := range x.started(RoleLoad) {
			if a.start.Share.Instances != 3 || a.Name != fmt.Sprint("load-", a.start.Share.Instance) {
				t.Errorf("%s has the share %+v: numbers follow names", a.Name, a.start.Share)
			}
		}
		f := &validate.Findings{}
		x.Report(&lifecycle.Facts{}, &result.Result{}, f)
		if all := x.Instances(); len(all) != 5 || all[1].Name != "load-1" || all[1].Offered != 1 || all[4].Role != RoleWork || len(f.All()) != 0 {
			t.Errorf("instances %+v, findings %v", all, f.All())
		}
		if all := x.Metrics(); len(all) != 5 || all[1].Name != "load-1" || all[1].Messages != 1 || all[4].Role != RoleWork || all[4].Messages != 1 {
			t.Errorf("the metrics show %+v", all)
		}
		x.Close()
		for name, one := range ended {
			if err := <-one; err != nil {
				t.Errorf("%s ended with %v", name, err)
			}
		}
	})
}

func TestLead_rejectsUnsuitableInstance(t *testing.T) {
	t.Parallel()
	for name, row := range map[string]struct {
		role, name string
		change     func(*Options)
		err        error
		words      string
	}{
		"another build":             {RoleLoad, "b", func(o *Options) { o.Build = "that" }, ErrRefused, "the lead runs build this and this instance runs that"},
		"one too many":              {RoleLoad, "b", nil, ErrRefused, "all 1 load instances have already joined"},
		"a name that is none":       {RoleLoad, "b c", nil, ErrRefused, "want a name of letters"},
		"a role that nobody asked":  {RoleWork, "b", nil, ErrRefused, "the run has no work instances"},
		"another token":             {RoleLoad, "b", func(o *Options) { o.Token = strings.Repeat("x", minTokenLength) }, errOtherToken, ""},
		"a token that is too short": {RoleLoad, "b", func(o *Options) { o.Token = "x" }, ErrShortToken, ""},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			synctest.Test(t, func(t *testing.T) {
				x := newTestLead(t, 1, 0)
				gathering, slow := make(chan error, 1), make(chan struct{})
				go func() { gathering <- x.AwaitMembers(t.Context(), x.task) }()
				first := x.join(t.Context(), RoleLoad, "a", func(o *Options) {
					reach := o.ServersFor
					o.ServersFor = func(p *profile.Profile) (Servers, error) { <-slow; return reach(p) }
				})
				synctest.Wait()
				began := time.Now()
				if err := <-x.join(t.Context(), row.role, row.name, row.change); !errors.Is(err, row.err) || !strings.Contains(err.Error(), row.words) {
					t.Errorf("it ended with %v, want %v: %s", err, row.err, row.words)
				}
				if took := time.Since(began); took > 10*time.Second {
					t.Errorf("after %v", took)
				}
				close(slow)
				if err := <-gathering; err != nil {
					t.Errorf("the run has all that it wants, and does not begin: %v", err)
				}
				x.Close()
				if err := <-first; err != nil {
					t.Errorf("the other instance ended with %v", err)
				}
			})
		})
	}
}

func TestGather_missingInstances(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		x := newTestLead(t, 2, 1)
		began := time.Now()
		first := x.join(t.Context(), RoleLoad, "a", nil)
		err := x.AwaitMembers(t.Context(), x.task)
		const want = "instances are missing: expected 2 load instances and 1 work instance; joined within 1m0s: a (load)"
		if !errors.Is(err, ErrMissing) || err.Error() != want || time.Since(began) != time.Minute {
			t.Errorf("after %v: %v, want %q", time.Since(began), err, want)
		}
		x.Close()
		if err := <-first; err != nil {
			t.Errorf("the instance that came ended with %v", err)
		}
	})
}

func TestGather_replacesInstanceOfSameName(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		x := newTestLead(t, 2, 0)
		gathering := make(chan error, 1)
		go func() { gathering <- x.AwaitMembers(t.Context(), x.task) }()
		first := x.join(t.Context(), RoleLoad, "a", nil)
		synctest.Wait()
		again := x.join(t.Context(), RoleLoad, "a", nil)
		if err := <-first; !errors.Is(err, ErrRefused) || !strings.Contains(err.Error(), "another instance joined as a") {
			t.Errorf("the first ended with %v", err)
		}
		other := x.join(t.Context(), RoleLoad, "b", nil)
		if err := <-gathering; err != nil {
			t.Error(err)
		}
		late := x.join(t.Context(), RoleLoad, "a", nil)
		x.wantLog("a (load) joined after the run had started")
		x.Close()
		for name, one := range map[string]<-chan error{"the second": again, "the other": other, "one too late": late} {
			if err := <-one; err != nil {
				t.Errorf("%s ended with %v: it would be started again", name, err)
			}
		}
	})
}

func TestGather_instanceCannotReachServers(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		x := newTestLead(t, 2, 0)
		other := x.join(t.Context(), RoleLoad, "a", nil)
		bad := x.join(t.Context(), RoleLoad, "b", func(o *Options) {
			o.ServersFor = func(*profile.Profile) (Servers, error) { return Servers{}, nil }
		})
		if err := x.AwaitMembers(t.Context(), x.task); !errors.Is(err, ErrCannotParticipate) || !strings.Contains(err.Error(), "b: "+errNoBroker.Error()) {
			t.Errorf("the run ended with %v", err)
		}
		if err := <-bad; !errors.Is(err, errNoBroker) {
			t.Errorf("the instance ended with %v", err)
		}
		x.Close()
		if err := <-other; err != nil {
			t.Errorf("the other ended with %v", err)
		}
	})
}

func TestJoin_noLead(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		x := newTestLead(t, 1, 0)
		_ = x.port.Close()
		began := time.Now()
		if err := <-x.join(t.Context(), RoleLoad, "a", nil); !errors.Is(err, ErrNoLead) || time.Since(began) != time.Minute {
			t.Errorf("after %v: %v", time.Since(began), err)
		}
	})
}
