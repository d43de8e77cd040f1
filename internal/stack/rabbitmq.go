package stack

import (
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"strconv"
	"strings"

	"spillway/internal/stack/debian"
	"spillway/internal/sys/child"
)

// rabbitmq is one RabbitMQ node, 3.10 or later, that no other machine can reach.
type rabbitmq struct {
	base
	cluster   *cluster
	node      int      // 0-based index in the cluster
	layoutEnv []string // environment variables that point to the linked scripts and plugins
}

// Positions in base.ports.
const (
	rabbitAMQP = iota
	rabbitManagement
	rabbitPrometheus
	rabbitDistribution
	rabbitPortCount
)

func (*rabbitmq) portCount() int             { return rabbitPortCount }
func (r *rabbitmq) file(name string) string  { return r.data.path(r.name(), name) }
func (r *rabbitmq) port(position int) string { return strconv.Itoa(r.ports[position]) }

func (r *rabbitmq) prepare(ports []int) error {
	r.ports = ports
	files := map[string]string{
		"settings.config": r.settings(),
		"enabled_plugins": "[rabbitmq_management,rabbitmq_prometheus].\n",
		"environment":     "", // replaces the distribution's file, so that nothing in /etc applies
		".erlang.cookie":  r.cluster.cookie,
	}
	for name, content := range files {
		if err := r.write(name, content); err != nil {
			return err
		}
	}
	return r.linkInstallation()
}

// linkInstallation links RabbitMQ's files into the node's directory, if they are laid out as in the
// upstream archive.
//
// RabbitMQ's scripts fail on a space in their path, and the relative path through the link has
// none. Only the plugins in use are linked: there are over fifty, and reading them several times is
// a third of a node's startup work (RabbitMQ 4.3.6).
func (r *rabbitmq) linkInstallation() error {
	script, err := filepath.EvalSymlinks(r.programs["rabbitmq-server"])
	if err != nil {
		return err
	}
	home := filepath.Dir(filepath.Dir(script))
	plugins := debian.Glob(home, "plugins/rabbitmq_*-[0-9]*")
	if r.layoutEnv != nil || len(plugins) == 0 || !exists(filepath.Join(home, "sbin/rabbitmq-env")) {
		return nil
	}
	err = errors.Join(os.Symlink(home, r.file("home")), r.data.mkdir(r.data.owner, 0o700, r.name(), "plugins"))
	for _, plugin := range plugins {
		if name := filepath.Base(plugin); usedPlugin.MatchString(name) {
			err = errors.Join(err, os.Symlink(plugin, r.file("plugins/"+name)))
		}
	}
	r.layoutEnv = []string{"RABBITMQ_SCRIPTS_DIR=home/sbin", "RABBITMQ_PLUGINS_DIR=" + r.file("plugins")}
	return err
}

var usedPlugin = regexp.MustCompile(`^rabbitmq_(management|management_agent|web_dispatch|prometheus)-`)

// settings returns the configuration in Erlang format. With a rabbitmq.conf, the node would first
// load the schema of every plugin, which takes a second at each start (4.3.6).
//
// The result contains the password, so only the server may read it. The memory watermark and the
// free disk limit are the defaults of RabbitMQ 4, so that a small machine raises no alarm during a
// run. Quorum queues report their statistics every second instead of every five. A dead letter that
// was unroutable or refused is retried after 5 s instead of 180 s (the default of 3.10 to 4.3), so
// that a run sees the outcome.
func (r *rabbitmq) settings() string {
	return fmt.Sprintf(`[
 {rabbit, [
  {default_user, <<"%s">>},
  {default_pass, <<"%s">>},
  {vm_memory_high_watermark, %s},
  {disk_free_limit, %s},
  {quorum_tick_interval, 1000},
  {dead_letter_worker_publisher_confirm_timeout, 5000}%s
 ]},
 {rabbitmq_management, [{tcp_config, [{ip, "127.0.0.1"}, {port, %d}]}]},
 {rabbitmq_prometheus, [{tcp_config, [{ip, "127.0.0.1"}, {port, %d}]}]}
].
`, userName, r.cluster.password, memoryWatermark, diskFreeLimit, r.cluster.discovery(),
		r.ports[rabbitManagement], r.ports[rabbitPrometheus])
}

func (r *rabbitmq) spec() child.Program {
	return r.command(r.environment(), r.programs["rabbitmq-server"])
}

// evalScript is a shell script that evaluates the Erlang expressions in $1 on a node. It prefers
// erl_call, which takes milliseconds but exits with 0 whatever the result, so the script checks the
// answer. If erl_call is missing, it uses rabbitmqctl ($2), which starts its own Erlang VM: a
// second of CPU time, which would affect a run, and several seconds of delay on a busy machine.
// Each erl_call has a unique node name, since the server refuses a duplicate.
const evalScript = `command -v erl_call >/dev/null || exec "$2" eval "$1"
answer=$(printf '%s\n' "$1" | erl_call -h "eval-$$" -sname "$RABBITMQ_NODENAME" -e) || exit
printf '%s\n' "$answer"
case $answer in "{ok,"*) ;; *) exit 1 ;; esac`

// eval returns a command that runs evalScript in the server's own environment, which gives it the
// node's name and cookie.
func (r *rabbitmq) eval(expressions string) (child.Program, bool) {
	tool := filepath.Join(filepath.Dir(r.programs["rabbitmq-server"]), rabbitTool)
	return r.command(r.environment(), "/bin/sh", "-c", evalScript, "sh", expressions, tool), true
}

// environment sets every file and port, because the defaults of the rabbitmq-server script point
// into /etc and /var/lib/rabbitmq.
func (r *rabbitmq) environment() []string {
	return append([]string{
		"ERL_EPMD_PORT=" + strconv.Itoa(r.cluster.epmd.ports.ports[0]),
		"ERL_EPMD_ADDRESS=127.0.0.1",
		"RABBITMQ_NODENAME=" + r.cluster.names[r.node],
		"RABBITMQ_NODE_IP_ADDRESS=127.0.0.1",
		"RABBITMQ_NODE_PORT=" + r.port(rabbitAMQP),
		"RABBITMQ_DIST_PORT=" + r.port(rabbitDistribution),
		"RABBITMQ_SERVER_ADDITIONAL_ERL_ARGS=" + r.arguments(),
		"RABBITMQ_CONF_ENV_FILE=" + r.file("environment"),
		"RABBITMQ_CONFIG_FILE=/dev/null", // no other configuration file applies
		"RABBITMQ_CONFIG_FILES=/dev/null",
		"RABBITMQ_ADVANCED_CONFIG_FILE=/dev/null",
		"RABBITMQ_ENABLED_PLUGINS_FILE=" + r.file("enabled_plugins"),
		"RABBITMQ_FEATURE_FLAGS_FILE=" + r.file("feature_flags"),
		"RABBITMQ_MNESIA_BASE=" + mnesiaBase(r.file("data")),
		"RABBITMQ_LOG_BASE=" + r.file("log"),
		"RABBITMQ_LOGS=-",
		"RABBITMQ_PID_FILE=" + r.file("pid"),
		"RUNNING_UNDER_SYSTEMD=true", // rabbitmq-server then execs Erlang, making it the supervisor's child
	}, r.layoutEnv...)
}

// mnesiaBase returns the data directory in a form that RabbitMQ accepts. Its disk monitor passes
// the path to a shell and hangs on a quote (4.3.6), so such a path is made relative to the working
// directory. Any other stays absolute, which 3.13 requires.
func mnesiaBase(dir string) string {
	if strings.ContainsAny(dir, "'\"`$") {
		return filepath.Base(dir)
	}
	return dir
}

// arguments returns the Erlang flags that load the settings and start the VM under the node's name.
// Otherwise RabbitMQ starts a second VM to look for epmd, which takes half a second (4.3.6).
func (r *rabbitmq) arguments() string {
	port := r.port(rabbitDistribution)
	return "-start_epmd false -config settings.config -sname " + r.cluster.names[r.node] +
		" -kernel inet_dist_use_interface {127,0,0,1} inet_dist_listen_min " + port + " inet_dist_listen_max " + port +
		" -eval " + reviveDeadLettering
}

// reviveDeadLettering restarts the supervisor of at-least-once dead-lettering whenever it has stopped, and then
// the workers of the queues. If a queue is deleted during its declaration, its worker crashes until the supervisor
// gives up. The node can then declare no such queue, and the others keep their dead letters
// (rabbitmq-server#16652, 4.3.6). The start script splits arguments at spaces.
const reviveDeadLettering = "spawn(fun()->timer:apply_interval(1000,erlang,apply,[fun()->" +
	"[ra:cast_aux_command(amqqueue:get_pid(Q),{dlx,setup})||" +
	"{ok,_}<-[supervisor:restart_child(rabbit_sup,rabbit_fifo_dlx_sup)],Q<-rabbit_amqqueue:list_local_leaders()]" +
	"end,[]]),timer:sleep(infinity)end)"

// verify checks that a cluster node knows all its peers. A single node is verified by its
// password.
func (r *rabbitmq) verify(ctx context.Context) error {
	if len(r.cluster.names) == 1 {
		return nil
	}
	var nodeAddresses Addresses
	r.addresses(&nodeAddresses)
	var knownNodes []struct {
		Name    string `json:"name"`
		Running bool   `json:"running"`
	}
	if err := getJSON(ctx, nodeAddresses.Management+"/api/nodes", &knownNodes); err != nil {
		return err
	}
	if len(knownNodes) < len(r.cluster.names) {
		return fmt.Errorf("%w: node %s knows %d of %d nodes", errNotJoined, r.cluster.names[r.node], len(knownNodes), len(r.cluster.names))
	}
	return nil
}

var errNotJoined = errors.New("the cluster is not complete")

func (r *rabbitmq) addresses(a *Addresses) {
	var nodeAddresses Addresses
	nodeAddresses.add(RabbitMQ, r.cluster.password, r.ports[rabbitAMQP], r.ports[rabbitManagement])
	if len(r.cluster.names) > 1 {
		a.Nodes = append(a.Nodes, Node{Service: r.name(), Name: r.cluster.names[r.node], AMQP: nodeAddresses.AMQP, Management: nodeAddresses.Management})
	}
	if a.AMQP == "" { // the first node
		a.AMQP = nodeAddresses.AMQP
		a.Management = nodeAddresses.Management
	}
}
