//go:build all

package matrix

import (
	"context"
	"encoding/json"
	"flag"
	"fmt"
	"io"
	"maps"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"syscall"
	"testing"
	"text/tabwriter"
	"time"

	"spillway/internal/broker/brokertest"
	"spillway/internal/testutil/must"
	"spillway/internal/testutil/programtest"
)

var whole = flag.Bool("whole", false, "run every cell of the matrix instead of a sample")

// parallel is the number of cells at a time on each broker. A cell mostly waits, so together they
// just keep two CPUs busy.
var parallel = map[string]int{"rabbitmq": 5, "jetstream": 2, "kafka": 2, "sqs": 3}

const (
	// A defect is proved only after drain.timeout, so shortDrain is little more than the consumer's
	// broker timers. longDrain is for cells that end earlier, unless the machine is busy.
	shortDrain, longDrain = "6s", "30s"
	// defaultDrain leaves the drain to spillway, which waits for as long as messages are finished.
	defaultDrain = ""
	// cellTimeout ends a drill that hangs. On a busy machine, a drain alone may take over five minutes.
	cellTimeout = 10 * time.Minute
)

func TestMatrix_verdictsAreTrue(t *testing.T) {
	t.Parallel()
	b := newBench(t)
	isOverBudget := programtest.Budget(t)
	cells := programtest.Rotated(t, allCells())
	if !*whole {
		cells = sample(programtest.Seed(t))
	}
	outcomes := make([]outcome, len(cells))
	var running sync.WaitGroup
	for broker, n := range parallel {
		next := make(chan int, len(cells))
		for i, c := range cells {
			if c.broker == broker {
				next <- i
			}
		}
		close(next)
		for range n {
			running.Go(func() {
				for i := range next {
					if isOverBudget() {
						return
					}
					t.Run(cells[i].String(), func(t *testing.T) { outcomes[i] = b.decide(t, cells[i]) })
				}
			})
		}
	}
	running.Wait()
	outcomes = slices.DeleteFunc(outcomes, func(o outcome) bool { return o.mark == "" }) // excluded by -run or the budget, or failed to run
	if len(outcomes) == 0 {
		t.Fatal("no cell was judged")
	}
	fmt.Fprintf(os.Stdout, "%d of %d cells were judged\n", len(outcomes), len(cells))
	keep := map[string]bool{}
	var errs []string
	for i := range outcomes {
		o := &outcomes[i]
		for _, fuller := range outcomes {
			why := contradiction(&fuller, o)
			if why != "" && o.mark != wrong && fuller.mark != wrong && o.group() == fuller.group() && o.way.within(fuller.way) {
				o.mark, o.why, keep[fuller.dir] = wrong, fmt.Sprintf("%s, compared with %s", why, fuller.way), true
			}
		}
		if o.mark == wrong || (o.mark == unknown && o.mustDecide()) {
			keep[o.dir] = true
			errs = append(errs, fmt.Sprintf("%s is %s: %s\ndrill: %s, %s\ntruth: %v\nfiles: %s", o.cell, o.mark, o.why, o.report.Status, o.report.Summary, o.found, o.dir))
		}
	}
	for _, o := range outcomes {
		if !keep[o.dir] {
			must.Do(t, os.RemoveAll(o.dir))
		}
	}
	if printCounts(os.Stdout, outcomes); len(errs) > 0 { // last, where a shortened log still has them
		t.Error(strings.Join(errs, "\n"))
	}
}

func printCounts(w io.Writer, outcomes []outcome) {
	table := tabwriter.NewWriter(w, 0, 0, 2, ' ', 0)
	defer table.Flush()
	row := func(name string, has func(outcome) bool) {
		n := map[string]int{}
		for _, o := range outcomes {
			if has(o) {
				n[o.mark]++
			}
		}
		fmt.Fprintf(table, "%s\t%d\t%d\t%d\n", name, n[right], n[unknown], n[wrong])
	}
	fmt.Fprintln(table, "broker\tobserved by\tright\tunknown\twrong")
	for _, broker := range brokers {
		for _, w := range ways(broker) {
			row(broker+"\t"+w.String(), func(o outcome) bool { return o.broker == broker && o.way == w })
		}
	}
	row("all\t", func(outcome) bool { return true })
}

// bench has what the cells share.
type bench struct {
	spillway, consumer, testdata, results string
	servers                               map[string]string // by broker, and "postgres"
}

func newBench(t *testing.T) *bench {
	t.Helper()
	b := &bench{servers: map[string]string{}}
	for server, variable := range map[string]string{"rabbitmq": "URI", "jetstream": "JETSTREAM", "kafka": "KAFKA", "sqs": "SQS", "postgres": "POSTGRES"} {
		b.servers[server] = brokertest.SharedServerURI(t, "SPILLWAY_TEST_"+variable)
	}
	b.testdata, b.results = must.Get(filepath.Abs("testdata"))(t), must.Get(filepath.Abs("../../../results/matrix"))(t)
	b.spillway, b.consumer = programtest.Spillway(t), programtest.Build(t, "./testdata/consumer")
	return b
}

// decide runs a cell. A busy machine can rightly leave a result unknown, or keep a server from
// responding, so such a cell is repeated once, with a longer drain if it had the short one.
// A wrong result is never repeated.
func (b *bench) decide(t *testing.T, c cell) outcome {
	t.Helper()
	first, second := shortDrain, longDrain
	if c.sound() {
		first, second = defaultDrain, defaultDrain
	}
	o := b.drill(t, c, first)
	if o.mark == "" || (o.mark == unknown && c.mustDecide()) {
		o = b.drill(t, c, second)
	}
	if o.mark == "" {
		t.Fatalf("no verdict: %s\nfiles: %s", o.why, o.dir)
	}
	return o
}

func (b *bench) drill(t *testing.T, c cell, drain string) outcome {
	t.Helper()
	o := outcome{cell: c, dir: filepath.Join(b.results, strings.ReplaceAll(c.String(), "/", "_"))}
	file := func(name string) string { return filepath.Join(o.dir, name) }
	must.Do(t, os.RemoveAll(o.dir))
	must.Do(t, os.MkdirAll(o.dir, 0o755))
	ctx, cancel := context.WithTimeout(t.Context(), cellTimeout)
	defer cancel()
	cmd := exec.CommandContext(ctx, b.spillway, "drill")
	cmd.Env = append(os.Environ(), "SPILLWAY_URI="+b.servers[c.broker], "SPILLWAY_POSTGRES="+b.servers["postgres"])
	if c.broker == "rabbitmq" {
		cmd.Env = append(cmd.Env, "SPILLWAY_MANAGEMENT="+os.Getenv("SPILLWAY_TEST_MANAGEMENT"))
	}
	reports, err := runDrills(t, cmd, o.dir, b.profile(c, file("record"), drain), c.drill)
	record, _ := os.ReadFile(file("record")) // a skipped drill has none
	left := killSurvivors(string(record), file("record"))
	if err != nil {
		o.why = err.Error()
		return o
	}
	o.report, o.found = reports[0], truth{}
	if c.drill == steady && c.way.byCommits() {
		o.report.asReference()
	}
	if len(record) > 0 {
		o.found = readRecord(string(record), databaseOf(o.report.RunID), c.way.done == "event")
	}
	if o.mark, o.why = grade(c.scenario, o.report, o.found); left {
		o.mark, o.why = wrong, "a process of the consumer outlived the drill"
	}
	t.Logf("%s with drain.timeout=%q: %s, %s; truth: %v", o.mark, drain, o.report.Status, o.report.Summary, o.found)
	return o
}

// runDrills completes and runs a command spillway drill, with its files in dir. It returns an error
// unless each drill has a report.
func runDrills(t *testing.T, cmd *exec.Cmd, dir string, profile object, drills ...string) ([]report, error) {
	t.Helper()
	file := func(name string) string { return filepath.Join(dir, name) }
	must.Do(t, os.WriteFile(file("spillway.yaml"), must.Get(json.MarshalIndent(profile, "", "  "))(t), 0o644))
	cmd.Args = append(cmd.Args, file("spillway.yaml"), "--only", strings.Join(drills, ","), "-o", file("out"), "--json", file("drills.json"))
	cmd.Cancel, cmd.WaitDelay = func() error { return cmd.Process.Signal(os.Interrupt) }, time.Minute
	output, _ := cmd.CombinedOutput() // a failed drill is no error
	must.Do(t, os.WriteFile(file("output"), output, 0o644))
	var document struct{ Drills []report }
	data, _ := os.ReadFile(file("drills.json"))
	if json.Unmarshal(data, &document) != nil || len(document.Drills) != len(drills) || !slices.Contains([]int{0, 3, 4, 5}, cmd.ProcessState.ExitCode()) {
		return nil, fmt.Errorf("%v\n%s", cmd.ProcessState, output)
	}
	return document.Drills, nil
}

// killSurvivors ends the processes in a record that still run, and reports whether there were any. It
// knows them by the record's path, since the consumer of another cell may have their id by now.
func killSurvivors(record, path string) (found bool) {
	for line := range strings.Lines(record) {
		var pid int
		if _, err := fmt.Sscanf(line, "started %d", &pid); err != nil {
			continue
		}
		if env, _ := os.ReadFile(fmt.Sprintf("/proc/%d/environ", pid)); strings.Contains(string(env), "RECORD="+path+"\x00") {
			found = true
			syscall.Kill(pid, syscall.SIGKILL)
		}
	}
	return found
}

// addresses are the consumer's variables for each broker.
var addresses = map[string]object{
	"rabbitmq":  {"ADDRESS": "{{amqp}}", "QUEUE": "orders", "PARKING": "orders-parking"},
	"jetstream": {"STREAM": "{{stream}}", "GROUP": "{{consumer}}"},
	"kafka":     {"ADDRESS": "{{bootstrap_servers}}", "GROUP": "{{group}}", "LOGIN": "{{broker_user}}", "PASSWORD": "{{broker_password}}"},
	"sqs":       {"REGION": "{{region}}", "LOGIN": "{{access_key_id}}", "PASSWORD": "{{secret_access_key}}"},
}

func (b *bench) profile(c cell, record, drain string) object {
	data := func(name string) string { return filepath.Join(b.testdata, name) }
	env := object{
		"BEHAVIOUR": c.behaviour, "BROKER": c.broker, "RECORD": record,
		"DATABASE": "{{postgres}}", "ADDRESS": "{{broker}}", "QUEUE": "{{queue}}", "PARKING": "{{parking}}",
	}
	maps.Copy(env, addresses[c.broker])
	command := []string{b.consumer}
	if c.start != "direct" {
		command = []string{"sh", data(c.start + ".sh"), b.consumer}
	}
	message, setup, expect := object{"body": data("message.json")}, object{"sql": []string{data("schema.sql")}}, object{}
	switch c.broker {
	case "rabbitmq":
		message["routing_key"], setup["definitions"] = "orders", data("definitions.json")
	case "jetstream":
		message["routing_key"] = "orders"
	}
	switch c.way.done {
	case "effects":
		expect["without_effect"] = 0 // the consumer refuses no valid message
	case "event":
		env["EVENTS"] = "events"
	}
	service := object{"command": command, "env": env, "queue": "orders", "parking": "orders-parking", "observe": c.way.observe, "done": completions[c.way.done]}
	if c.broker == "sqs" && c.way == ways(c.broker)[0] {
		service["observe"] = "auto" // with the proxy that counts deliveries
	}
	if c.way.done == "commits" {
		service["writes"] = object{"effects": []string{"effects"}}
	}
	profile := object{
		"name": "matrix", "seed": 1, "broker": c.broker, "message": message, "setup": setup, "expect": expect,
		"load": object{"rate": 30, "duration": "4s"}, "service": service,
	}
	if drain != defaultDrain {
		profile["drain"] = object{"timeout": drain}
	}
	return profile
}
