package process

import (
	"net"
	"os"
	"path/filepath"
	"strconv"
	"strings"
	"testing"
	"time"

	"spillway/internal/event"
	"spillway/internal/lifecycle"
	"spillway/internal/result"
	"spillway/internal/testutil/must"
)

// sampled starts a Bash script as the service, and returns its Resources after one sample, their
// report, and the script's directory. The script gets the port of a server as $1.
func sampled(t *testing.T, script string) (*Resources, *result.UserService, string) {
	t.Helper()
	server := must.Get(new(net.ListenConfig).Listen(t.Context(), "tcp", "127.0.0.1:0"))(t)
	t.Cleanup(func() { server.Close() })
	port := server.Addr().(*net.TCPAddr).Port
	cfg := program(t, "bash script "+strconv.Itoa(port)+"; true")
	must.Do(t, os.WriteFile(filepath.Join(cfg.Dir, "script"), []byte(script), 0o600))
	r := NewResources(ResourcesConfig{Service: begin(t, cfg), Base: event.NewClock(), Ports: []int{port}})
	r.Sample()
	res := &result.Result{Service: &result.UserService{}}
	r.Report(&lifecycle.Facts{}, res, nil)
	return r, res.Service, cfg.Dir
}

const connect = `exec 9<>/dev/tcp/127.0.0.1/$1; `

func TestResources_launcherIsNotTheService(t *testing.T) {
	t.Parallel()
	if _, s, _ := sampled(t, `echo ready; sleep 1000`); s.MemoryPeakBytes != nil {
		t.Errorf("peak of a program without a connection = %v, want none", *s.MemoryPeakBytes)
	}
}

func TestResources_countsSharedPagesOnce(t *testing.T) {
	t.Parallel()
	r, s, _ := sampled(t, connect+`printf -v held '%20000000s' ''; for i in 1 2 3 4 5 6; do read -u 9 & done; echo ready; wait`)
	if now := r.samples[0].memory; now < 20*megabyte || now > 100*megabyte || s.MemoryPeakBytes == nil || *s.MemoryPeakBytes < float64(now) {
		t.Errorf("seven forks with 20 MB, which Bash may hold twice, have %d bytes; reported: %+v", now, s)
	}
}

// Each child uses CPU time until the kernel has counted 100 ms, and records that count.
func TestResources_countsEveryDescendant(t *testing.T) {
	t.Parallel()
	r, _, dir := sampled(t, connect+`
		burn() { until read -ra s </proc/$BASHPID/stat; ((s[13] + s[14] >= 10)); do :; done; echo $((s[13] + s[14])) >>ticks; }
		export -f burn
		(burn)                                                   # has exited
		(setsid bash -c burn &) | cat                            # an orphan that has exited
		(setsid bash -c 'burn; exec >&-; read -u 9' &) | cat     # an orphan that still runs
		echo ready; read -u 9`)
	var want time.Duration
	for ticks := range strings.FieldsSeq(string(must.Get(os.ReadFile(filepath.Join(dir, "ticks")))(t))) {
		want += time.Duration(must.Get(strconv.Atoi(ticks))(t)) * 10 * time.Millisecond
	}
	const rounding = 40 * time.Millisecond // a tick each for the user and system time of two parents
	eventually(t, "the CPU time of all three children", func() bool {
		r.Sample()
		return r.samples[len(r.samples)-1].cpu >= want-rounding
	})
	if want < 300*time.Millisecond {
		t.Errorf("the children recorded only %v", want)
	}
}
