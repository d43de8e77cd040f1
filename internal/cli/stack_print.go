package cli

import (
	"errors"
	"fmt"
	"io"
	"slices"
	"strings"
	"text/tabwriter"
	"time"

	"github.com/spf13/cobra"

	"spillway/internal/console"
	"spillway/internal/result/exit"
	"spillway/internal/stack"
)

func printStateText(w io.Writer, s stack.State, now time.Time) error {
	table := tabwriter.NewWriter(w, 0, 0, 2, ' ', 0)
	for _, service := range s.Services {
		fmt.Fprintf(table, "%s\t%s\t%s\n", service.Service, service.Version, serviceState(s, service))
	}
	if s.Problem != "" {
		firstLine, _, _ := strings.Cut(s.Problem, "\n")
		fmt.Fprintf(table, "problem\t%s\n", firstLine)
	}
	for _, line := range addressLines(s.Addresses) {
		if line.address != "" {
			fmt.Fprintf(table, "%s\t%s\n", line.name, line.address)
		}
	}
	if len(s.Addresses.Synced) > 0 {
		fmt.Fprintf(table, "fsync\tbefore each confirm: %s\n", strings.Join(s.Addresses.Synced, ", "))
	}
	from := string(s.Source)
	if s.Suite != "" {
		from += " (Debian " + s.Suite + ")"
	}
	fmt.Fprintf(table, "source\t%s\n", from)
	fmt.Fprintf(table, "up for\t%v, supervisor pid %d\n", now.Sub(s.StartedAt).Round(time.Second), s.PID)
	if !s.EndsAt.IsZero() {
		fmt.Fprintf(table, "ends in\t%v\n", s.EndsAt.Sub(now).Round(time.Second))
	}
	return table.Flush()
}

// serviceState describes whether a server is running, with its pid if it is a local process.
func serviceState(s stack.State, server stack.Status) string {
	switch {
	case s.Problem != "":
		return "unknown"
	case server.Died != "":
		return "died: " + server.Died
	case !server.Running:
		return "stopped"
	case server.PID == 0:
		return "running"
	default:
		return fmt.Sprintf("pid %d", server.PID)
	}
}

// joinURIs joins the addresses of a broker.
func joinURIs(a stack.Addresses, broker, separator string) string {
	messages, _ := a.BrokerURIs(broker)
	return strings.Join(messages, separator)
}

// namedAddress is the address of a server of a stack; "" if the stack lacks that server.
type namedAddress struct{ name, address string }

func addressLines(a stack.Addresses) []namedAddress {
	return []namedAddress{
		{"AMQP", joinURIs(a, stack.RabbitMQ, " ")},
		{"management", a.Management},
		{"JetStream", joinURIs(a, stack.JetStream, " ")},
		{"Kafka", joinURIs(a, stack.Kafka, " ")},
		{"SQS", a.SQS},
		{"PostgreSQL", a.Postgres},
		{"Prometheus", a.Prometheus},
	}
}

func newStackLogs(a *app) *cobra.Command {
	return &cobra.Command{
		Use:   "logs [SERVER]",
		Short: "Print the logs of the running stack's servers",
		Long: `Print the logs of all servers of the running stack, or of one SERVER.

Exit codes:
  0    success
  2    the stack has no such server
  6    no stack is running, or it is unreachable`,
		Example:   "  spillway stack logs rabbitmq\n  spillway stack logs rabbitmq-2    # the second node of a cluster",
		ValidArgs: stack.AllServices(),
		Args:      cobra.MaximumNArgs(1),
		RunE: func(cmd *cobra.Command, args []string) error {
			remote, err := attachStack(cmd.Context())
			if err != nil {
				return err
			}
			services := remote.Services()
			if len(args) == 1 && !slices.Contains(services, args[0]) {
				return exit.Usage(fmt.Errorf("%w: %q: the running stack has %s", errNoService, args[0], strings.Join(services, ", ")))
			}
			if len(args) == 1 {
				return printLog(a.stdout, cmd, remote, args[0])
			}
			for _, service := range services {
				fmt.Fprintf(a.stdout, "==> %s <==\n", service)
				if err := printLog(a.stdout, cmd, remote, service); err != nil {
					return err
				}
			}
			return nil
		},
	}
}

var errNoService = errors.New("no such server")

func printLog(w io.Writer, cmd *cobra.Command, remote *stack.Remote, service string) error {
	log, err := remote.Log(cmd.Context(), service, "")
	if err != nil {
		return exit.Environment(err)
	}
	defer log.Close()
	_, err = io.Copy(w, log)
	return err
}

func newStackEnv(w io.Writer) *cobra.Command {
	var prefix string
	cmd := &cobra.Command{
		Use:   "env",
		Short: "Print the running stack's addresses as shell variables",
		Long: `Print the running stack's addresses as shell variables, including credentials.

spillway's commands read SPILLWAY_URI, SPILLWAY_MANAGEMENT and SPILLWAY_POSTGRES. If the broker is
jetstream, kafka or sqs, they read SPILLWAY_JETSTREAM, SPILLWAY_KAFKA or SPILLWAY_SQS instead of
SPILLWAY_URI. The remaining variables are for other programs.

Exit codes:
  0    success
  6    no stack is running, or it is unreachable`,
		Example: `  eval "$(spillway stack env)"`,
		Args:    cobra.NoArgs,
		RunE: func(cmd *cobra.Command, _ []string) error {
			remote, err := attachStack(cmd.Context())
			if err != nil {
				return err
			}
			printEnv(console.Unredacted(w), prefix, remote.Addresses())
			return nil
		},
	}
	cmd.Flags().StringVar(&prefix, "prefix", "SPILLWAY_", "`prefix` of the variable names")
	return cmd
}

// printEnv prints the addresses as export commands for a POSIX shell. They need no escaping, since
// local addresses never contain a single quote.
func printEnv(w io.Writer, prefix string, a stack.Addresses) {
	for _, v := range []namedAddress{
		{"URI", joinURIs(a, stack.RabbitMQ, ",")},
		{"MANAGEMENT", a.Management},
		{"JETSTREAM", joinURIs(a, stack.JetStream, ",")},
		{"KAFKA", joinURIs(a, stack.Kafka, ",")},
		{"SQS", a.SQS},
		{"POSTGRES", a.Postgres},
		{"PROMETHEUS", a.Prometheus},
	} {
		if v.address != "" {
			fmt.Fprintf(w, "export %s%s='%s'\n", prefix, v.name, v.address)
		}
	}
}
