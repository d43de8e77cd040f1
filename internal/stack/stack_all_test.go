//go:build linux && all

package stack

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"net"
	"net/url"
	"os"
	"os/exec"
	"slices"
	"strconv"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/jackc/pgx/v5"
	"github.com/nats-io/nats.go"
	amqp "github.com/rabbitmq/amqp091-go"

	"spillway/internal/sys/child"
	"spillway/internal/testutil/must"
)

func connect(t *testing.T, uri string) *pgx.Conn {
	t.Helper()
	connection := must.Get(pgx.Connect(t.Context(), uri))(t)
	t.Cleanup(func() { connection.Close(context.Background()) })
	return connection
}

// TestStack_allServers shares one stack among all checks, because RabbitMQ takes many seconds to
// start. Checks that stop servers come last.
func TestStack_allServers(t *testing.T) {
	t.Parallel()
	services := append(DefaultServices(), JetStream)
	s := start(t, Options{Services: services})
	t.Run("is up when Start returns, on loopback alone", func(t *testing.T) { checkListeners(t, s) })
	t.Run("has neither root rights nor secrets in arguments", func(t *testing.T) { checkProcesses(t, s) })
	t.Run("has a PostgreSQL that is durable", func(t *testing.T) { checkDurability(t, s) })
	t.Run("tells and breaks", func(t *testing.T) { // in parallel, because these wait
		for name, check := range map[string]func(*testing.T, *Stack){
			"RabbitMQ is among Prometheus's targets": awaitTargets,
			"quorum queues report every second":      awaitReports,
			"a broker's troubles come and go":        troubleBroker,
			"dead-lettering comes back":              stopDeadLettering,
		} {
			t.Run(name, func(t *testing.T) {
				t.Parallel()
				check(t, s)
			})
		}
	})
	t.Run("freezes and thaws", func(t *testing.T) { freezeAndThaw(t, s) })
	t.Run("comes back under open connections", func(t *testing.T) {
		for _, name := range services {
			t.Run(name, func(t *testing.T) {
				t.Parallel()
				look := leave(t, s, name)
				for cycle := range *cycles {
					cycleOnce(t, s, name, cycle)
					look()
				}
			})
		}
	})
	t.Run("replaces a lost port", func(t *testing.T) { losePort(t, s) })
}

// awaitTargets waits until Prometheus scrapes RabbitMQ's aggregated and per-queue metrics.
func awaitTargets(t *testing.T, s *Stack) {
	t.Helper()
	eventually(t, func() bool {
		var up struct {
			Data struct {
				Result []struct {
					Value [2]any `json:"value"`
				} `json:"result"`
			} `json:"data"`
		}
		err := getJSON(t.Context(), s.Addresses().Prometheus+"/api/v1/query?query=sum(up%7Bservice%3D%22rabbitmq%22%7D)", &up)
		return err == nil && len(up.Data.Result) == 1 && up.Data.Result[0].Value[1] == "2"
	})
}

func stopDeadLettering(t *testing.T, s *Stack) {
	t.Helper()
	channel := must.Get(joinRabbitMQ(t, s).Channel())(t)
	must.Get(channel.QueueDeclare("expired", true, false, false, false, nil))(t)
	must.Get(channel.QueueDeclare("retry", true, false, false, false, amqp.Table{
		"x-queue-type": "quorum", "x-overflow": "reject-publish", "x-message-ttl": 1,
		"x-dead-letter-exchange": "", "x-dead-letter-routing-key": "expired", "x-dead-letter-strategy": "at-least-once",
	}))(t)
	must.Do(t, s.Eval(t.Context(), RabbitMQ, "ok = supervisor:terminate_child(rabbit_sup, rabbit_fifo_dlx_sup)."))
	must.Do(t, channel.PublishWithContext(t.Context(), "", "retry", false, false, amqp.Publishing{}))
	eventually(t, func() bool {
		return must.Get(channel.QueueDeclarePassive("expired", true, false, false, false, nil))(t).Messages > 0
	})
}

func awaitReports(t *testing.T, s *Stack) {
	t.Helper()
	channel := must.Get(joinRabbitMQ(t, s).Channel())(t)
	must.Get(channel.QueueDeclare("seen", true, false, false, false, amqp.Table{"x-queue-type": "quorum"}))(t)
	must.Do(t, s.Eval(t.Context(), RabbitMQ, "{ok,1000} = application:get_env(rabbit, quorum_tick_interval)."))
	eventually(t, func() bool {
		var queue struct {
			Messages *int `json:"messages"`
		}
		err := getJSON(t.Context(), s.Addresses().Management+"/api/queues/%2F/seen", &queue)
		return err == nil && queue.Messages != nil
	})
}

func troubleBroker(t *testing.T, s *Stack) {
	t.Helper()
	alarm := func() error {
		_, err := get(t.Context(), s.Addresses().Management+"/api/health/checks/alarms")
		return err
	}
	for _, disruption := range []Disruption{MemoryAlarm, DiskAlarm} {
		release, err := s.Hold(t.Context(), RabbitMQ, disruption)
		if err != nil {
			t.Fatalf("%s: %v", disruption, err)
		}
		eventually(t, func() bool { return errors.Is(alarm(), errUnexpectedResponse) })
		if err := release(t.Context()); err != nil {
			t.Errorf("%s: %v", disruption, err)
		}
		eventually(t, func() bool { return alarm() == nil })
	}
	if err := s.Eval(t.Context(), RabbitMQ, "nobody:knows()."); err == nil {
		t.Error("what cannot be evaluated is no error")
	}
}

// listening returns the addresses of the processes' listening TCP sockets, one of which has the
// given port.
func listening(t *testing.T, port int, pids []int) []*net.TCPAddr {
	t.Helper()
	// Only a process's own user may read its descriptors; root in a container may not.
	cmd := exec.Command("sh", "-c", `for pid; do readlink /proc/$pid/fd/*; done`, "sh")
	for _, pid := range pids {
		cmd.Args = append(cmd.Args, strconv.Itoa(pid))
	}
	if owner := serverAccount(); os.Geteuid() == 0 {
		cmd.Dir, cmd.SysProcAttr = "/", &syscall.SysProcAttr{Credential: &syscall.Credential{Uid: uint32(owner.uid), Gid: uint32(owner.gid)}}
	}
	links, _ := cmd.Output() // a descriptor may have been closed meanwhile
	var found []*net.TCPAddr
	for _, table := range []string{"/proc/net/tcp", "/proc/net/tcp6"} {
		text := must.Get(os.ReadFile(table))(t)
		for line := range strings.Lines(string(text)) {
			fields := strings.Fields(line)
			if len(fields) > 9 && fields[3] == "0A" && strings.Contains(string(links), "socket:["+fields[9]+"]") {
				found = append(found, tableAddress(t, fields[1]))
			}
		}
	}
	if !slices.ContainsFunc(found, func(a *net.TCPAddr) bool { return a.Port == port }) {
		t.Errorf("processes %v listen on %v, want port %d among them", pids, found, port)
	}
	return found
}

// tableAddress decodes the kernel's notation: 32-bit words in host order, a colon, the port.
func tableAddress(t *testing.T, text string) *net.TCPAddr {
	t.Helper()
	host, port, _ := strings.Cut(text, ":")
	ip := make(net.IP, len(host)/2)
	for i := range ip {
		must.Get(fmt.Sscanf(host[2*i:2*i+2], "%x", &ip[i^3]))(t)
	}
	a := &net.TCPAddr{IP: ip}
	must.Get(fmt.Sscanf(port, "%x", &a.Port))(t)
	return a
}

func checkListeners(t *testing.T, s *Stack) {
	t.Helper()
	all := slices.Collect(maps.Values(s.services))
	if s.epmd != nil {
		all = append(all, s.epmd)
	}
	for _, service := range all {
		for _, address := range listening(t, service.ports.ports[0], child.Descendants(service.status().PID)) {
			if !address.IP.IsLoopback() {
				t.Errorf("%s listens on %v", service.server.name(), address)
			}
		}
	}
	for service, version := range s.Versions() {
		eventually(t, func() bool { // a response may time out on a busy machine
			got, err := probe(t.Context(), service, s.Addresses())
			return err == nil && got == version && version != ""
		})
	}
}

func secretsOf(t *testing.T, s *Stack) []string {
	t.Helper()
	a := s.Addresses()
	var all []string
	for _, address := range []string{a.AMQP, a.JetStream, a.Kafka, a.Postgres} {
		u := must.Get(url.Parse(address))(t)
		if password, has := u.User.Password(); has {
			all = append(all, password)
		}
	}
	return all
}

func checkProcesses(t *testing.T, s *Stack) {
	t.Helper()
	secrets := secretsOf(t, s)
	var pids []int
	for _, service := range s.services {
		pids = append(append(pids, service.status().PID), child.Descendants(service.status().PID)...)
	}
	if len(pids) == 0 || len(secrets) == 0 {
		t.Errorf("%d processes and %d passwords were found", len(pids), len(secrets))
	}
	for _, pid := range pids {
		status, _ := os.ReadFile(fmt.Sprintf("/proc/%d/status", pid)) // empty if the process has exited meanwhile
		line, _ := os.ReadFile(fmt.Sprintf("/proc/%d/cmdline", pid))
		if strings.Contains(string(status), "\nUid:\t0\t") {
			t.Errorf("process %d runs as root: %q", pid, line)
		}
		for _, secret := range secrets {
			if strings.Contains(string(line), secret) {
				t.Errorf("process %d shows a password: %q", pid, line)
			}
		}
	}
}

func checkDurability(t *testing.T, s *Stack) {
	t.Helper()
	connection := connect(t, s.Addresses().Postgres)
	for setting, want := range map[string]string{
		"fsync": "on", "synchronous_commit": "on", "full_page_writes": "on", "max_connections": "400", "password_encryption": "scram-sha-256",
		"shared_preload_libraries": "pg_stat_statements",
	} {
		var got string
		if err := connection.QueryRow(t.Context(), "select current_setting($1)", setting).Scan(&got); err != nil || got != want {
			t.Errorf("%s is %q, %v; want %q", setting, got, err, want)
		}
	}
}

func freezeAndThaw(t *testing.T, s *Stack) {
	t.Helper()
	must.Do(t, s.Signal(t.Context(), Prometheus, syscall.SIGSTOP))
	ctx, cancel := context.WithTimeout(t.Context(), 300*time.Millisecond)
	defer cancel()
	if _, err := get(ctx, s.Addresses().Prometheus+"/-/ready"); !errors.Is(err, context.DeadlineExceeded) {
		t.Errorf("a stopped server answers: %v", err)
	}
	must.Do(t, s.Signal(t.Context(), Prometheus, syscall.SIGCONT))
	eventually(t, func() bool {
		_, err := get(t.Context(), s.Addresses().Prometheus+"/-/ready")
		return err == nil
	})
}

// patience is the connect timeout for a busy server. The libraries' defaults are only seconds.
const patience = time.Minute

func joinNATS(t *testing.T, s *Stack) *nats.Conn {
	t.Helper()
	connection := must.Get(nats.Connect(s.Addresses().JetStream, nats.NoReconnect(), nats.Timeout(patience)))(t)
	t.Cleanup(connection.Close)
	return connection
}

func joinRabbitMQ(t *testing.T, s *Stack) *amqp.Connection {
	t.Helper()
	connection := must.Get(amqp.DialConfig(s.Addresses().AMQP, amqp.Config{Dial: amqp.DefaultDial(patience)}))(t)
	t.Cleanup(func() { connection.Close() })
	return connection
}

// losePort gives PostgreSQL a port that is taken by another listener, which closes every
// connection.
func losePort(t *testing.T, s *Stack) {
	t.Helper()
	stranger := must.Get(net.Listen("tcp4", "127.0.0.1:0"))(t)
	defer stranger.Close()
	go func() {
		for {
			caller, err := stranger.Accept()
			if err != nil {
				return
			}
			caller.Close()
		}
	}()
	must.Do(t, s.Stop(t.Context(), PostgreSQL))
	service, draws := s.services[PostgreSQL], 0
	service.reserve = func(n int) (*reservation, error) {
		if draws++; draws == 1 {
			return &reservation{ports: []int{stranger.Addr().(*net.TCPAddr).Port}}, nil
		}
		return reservePorts(n)
	}
	if err := service.firstStart(t.Context()); err != nil || draws != 2 {
		t.Errorf("with the first port taken: %v after %d draws, want success after 2", err, draws)
	}
}
