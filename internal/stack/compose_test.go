package stack

import (
	"context"
	"errors"
	"io"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"syscall"
	"testing"

	"spillway/internal/testutil/must"
)

// recorded is a compose project whose docker only records its arguments. No engine is needed or
// tested.
func recorded(t *testing.T, services ...string) (*Compose, *[][]string) {
	t.Helper()
	c := must.Get(newCompose(t.Context(), t.TempDir(), Options{Services: services}))(t)
	t.Cleanup(func() {
		if err := c.Close(context.Background()); err != nil || exists(c.dir) {
			t.Errorf("close: %v, folder there: %v", err, exists(c.dir))
		}
	})
	recorder := &recorder{}
	c.engine = recorder
	return c, &recorder.calls
}

// recorder is a fake docker.
type recorder struct {
	calls  [][]string
	stream string // output of a followed command
}

func (r *recorder) run(_ context.Context, args ...string) ([]byte, error) {
	r.calls = append(r.calls, args)
	return []byte("a line\n"), nil
}

func (r *recorder) follow(_ context.Context, args ...string) (io.ReadCloser, error) {
	r.calls = append(r.calls, args)
	return io.NopCloser(strings.NewReader(r.stream)), nil
}

// dying is an engine whose broker exits at startup.
type dying struct{ recorder }

func (*dying) run(_ context.Context, args ...string) ([]byte, error) {
	switch {
	case slices.Contains(args, "up"):
		return nil, errors.New("container rabbitmq-1 exited (1)")
	case slices.Contains(args, "ps"):
		return []byte("rabbitmq\n"), nil
	default:
		return []byte("booting\ncookie: eacces\n"), nil
	}
}

func TestCompose_failedStartShowsLog(t *testing.T) {
	t.Parallel()
	c, _ := recorded(t, PostgreSQL, RabbitMQ)
	c.engine = &dying{}
	want := "container rabbitmq-1 exited (1)\nrabbitmq has exited; the end of its log:\nbooting\ncookie: eacces"
	if err := c.up(t.Context()); err == nil || err.Error() != want {
		t.Errorf("error %q, want %q", err, want)
	}
}

func TestCompose_commands(t *testing.T) {
	t.Parallel()
	c, calls := recorded(t, RabbitMQ, PostgreSQL)
	ctx := t.Context()
	for _, row := range []struct {
		name string
		do   func() error
		want string
	}{
		{"a stop is bounded", func() error { return c.Stop(ctx, PostgreSQL) }, "stop --timeout 20 postgres"},
		{"a start waits and keeps the container", func() error { return c.Start(ctx, PostgreSQL) }, "up --detach --wait --no-recreate postgres"},
		{"a kill goes by number", func() error { return c.Signal(ctx, RabbitMQ, syscall.SIGKILL) }, "kill --signal 9 rabbitmq"},
		{"a freeze is a pause", func() error { return c.Signal(ctx, RabbitMQ, syscall.SIGSTOP) }, "pause rabbitmq"},
		{"a thaw is an unpause", func() error { return c.Signal(ctx, RabbitMQ, syscall.SIGCONT) }, "unpause rabbitmq"},
	} {
		*calls = nil
		if err := row.do(); err != nil {
			t.Errorf("%s: %v", row.name, err)
		}
		want := slices.Concat([]string{"compose", "--project-name", c.project, "--env-file", filepath.Join(c.dir, "environment"),
			"--file", filepath.Join(c.dir, "compose.yml"), "--profile", "jetstream", "--profile", "kafka", "--profile", "sqs"}, strings.Fields(row.want))
		if len(*calls) != 1 || !slices.Equal((*calls)[0], want) {
			t.Errorf("%s: docker %v, want %v", row.name, *calls, want)
		}
	}
	if err := c.Stop(ctx, Prometheus); !errors.Is(err, ErrUnknownService) {
		t.Errorf("stopping what it does not hold gives %v, want %v", err, ErrUnknownService)
	}
}

func TestCompose_secretsInPrivateFile(t *testing.T) {
	t.Parallel()
	c, calls := recorded(t, DefaultServices()...)
	must.Do(t, c.CopyLogs(t.TempDir(), nil))
	text := must.Get(os.ReadFile(c.environmentFile()))(t)
	_, rest, _ := strings.Cut(string(text), "SPILLWAY_PASSWORD=")
	password, _, _ := strings.Cut(rest, "\n")
	if len(password) != 32 || !strings.Contains(c.Addresses().AMQP, ":"+password+"@") {
		t.Errorf("password %q, addresses %v", password, c.Addresses())
	}
	if info, err := os.Stat(c.environmentFile()); err != nil || info.Mode().Perm() != 0o600 {
		t.Errorf("mode %v, %v; want 0600", info.Mode(), err)
	}
	for _, call := range *calls {
		if strings.Contains(strings.Join(call, " "), password) {
			t.Errorf("docker %v shows the password", call)
		}
	}
}

func TestCompose_loopbackOnly(t *testing.T) {
	t.Parallel()
	text := must.Get(composeFiles.ReadFile("compose/compose.yml"))(t)
	published := 0
	for line := range strings.Lines(string(text)) {
		if port, ok := strings.CutPrefix(strings.TrimSpace(line), `- "`); ok {
			if published++; !strings.HasPrefix(port, "127.0.0.1:") {
				t.Errorf("published beyond loopback: %s", port)
			}
		}
	}
	if published != 7 {
		t.Errorf("%d published ports, want 7", published)
	}
}
