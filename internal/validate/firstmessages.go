package validate

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"spillway/internal/profile"
	"spillway/internal/result"
)

// NoEffect says why a run in which no message took effect has no verdict on the service.
const NoEffect = "no message took effect, which suggests a problem of the set-up"

// FirstMessages is what a user's service did with the messages of a run in which none was seen to take effect.
type FirstMessages struct {
	Profile     *profile.Profile
	NumberKey   string                   // the template of a key in the messages that is a plain number, or ""
	Consumers   []result.ServiceConsumer // nil if deliveries are not seen
	Refusal     string                   // the broker's first error
	CommitsRead bool
	Writes      []TableWrite
}

// TableWrite is what the first commits of a run did to a table. It has no values.
type TableWrite struct {
	Table, Op string
	Columns   []string // nil if it is unknown which were changed
	Naming    []string // the columns that name a message
}

// Finding returns the report for result.CodeSetupSuspect or result.CodeNoKnownID. See Fix for logged.
func (e *FirstMessages) Finding(code string, logged bool) result.Finding {
	what := NoEffect
	if code == result.CodeNoKnownID {
		what = "no commit names a message, so a loss could not be detected"
	}
	return result.Finding{What: what, Why: e.Fate(), Fix: e.Fix(logged)}
}

// Fate says how the messages were settled, what they wrote, and what named them.
func (e *FirstMessages) Fate() string {
	parts := []string{e.settlementText()}
	switch {
	case !e.CommitsRead:
	case len(e.Writes) == 0:
		parts = append(parts, "it committed nothing")
	default:
		parts = append(parts, "it wrote "+e.writtenTablesText(), "a message is named by "+cmp.Or(e.namingColumnsText(), "no column"))
	}
	if e.Refusal != "" {
		parts = append(parts, fmt.Sprintf("the broker answered %q", e.Refusal))
	}
	return strings.Join(parts, ", ")
}

func (e *FirstMessages) settlementText() string {
	if e.Consumers == nil {
		return "the service's acks are not observed"
	}
	var sum result.ServiceConsumer
	for _, c := range e.Consumers {
		if c.AutoAck {
			return "the service got " + result.Plural(int(c.Deliveries), "message") + " under auto-ack"
		}
		sum.Deliveries += c.Deliveries
		sum.Acked += c.Acked
		sum.Rejected += c.Rejected
		sum.Requeued += c.Requeued
	}
	if sum.Deliveries == 0 {
		return "the service got no delivery"
	}
	n := result.CountText
	return fmt.Sprintf("of %s deliveries the service acked %s, rejected %s and requeued %s", n(sum.Deliveries), n(sum.Acked), n(sum.Rejected), n(sum.Requeued))
}

// The report names at most this many tables, and columns of each.
const maxTables, maxColumns = 4, 8

func (e *FirstMessages) writtenTablesText() string {
	var tables []string
	for _, w := range e.Writes {
		tables = append(tables, w.Table+" ("+result.Joined(" of ", w.Op, result.FirstFew(w.Columns, maxColumns))+")")
	}
	return result.Plain(result.FirstFew(tables, maxTables))
}

func (e *FirstMessages) namingColumnsText() string {
	var columns []string
	for _, w := range e.Writes {
		for _, column := range w.Naming {
			if name := w.Table + "." + column; !slices.Contains(columns, name) {
				columns = append(columns, name)
			}
		}
	}
	return result.Plain(result.FirstFew(columns, maxTables))
}

// Fix returns what to change. logged means that the run also reports a logged error. The advised key 207{{seq 7}} is a
// number that is long enough to name a message; see docs/reference/effects.md#commits.
func (e *FirstMessages) Fix(logged bool) string {
	p := e.Profile
	body := result.Plain(cmp.Or(strings.Join(p.Message.Bodies(), ", "), p.Request.Body, "message.body"))
	mayHaveWritten := !e.CommitsRead || len(e.Writes) > 0
	switch {
	case e.namingColumnsText() != "" && !p.Service.Unchecked():
		return "make service.done return the values of " + e.namingColumnsText() + ", or remove it so that the commits count"
	case logged && len(e.Writes) == 0:
		return "fix the logged error, whose cause may be a field of " + body + ", or setup"
	case !p.Service.Unchecked() && mayHaveWritten:
		return "check message, setup and service.done, or raise drain.timeout if the service applies messages later"
	case len(e.Writes) == 0:
		return "compare " + body + " with a message that the service accepts: a changed field may refer to a row, or need another form; " +
			"if its effects are elsewhere or later, set service.done or raise drain.timeout"
	case len(p.Message.Versions) > 0:
		return "in each of " + body + ", keep {{order}}, which names no single message, and put {{id}} or a key with {{seq}} into another field that the service stores, " +
			"or set service.done.sql"
	case !slices.ContainsFunc(e.Writes, func(w TableWrite) bool { return w.Op != "update" || len(w.Columns) > 1 }):
		return "if the service only counts messages, list the counter in service.writes.effects, and a drill compares its total; otherwise, " + e.namingFix(body)
	default:
		return e.namingFix(body)
	}
}

// namingFix returns how to make the rows name their messages.
func (e *FirstMessages) namingFix(body string) string {
	if e.NumberKey != "" {
		return fmt.Sprintf("in %s, replace the key %s by 207{{seq 7}}, which fits an integer: a plain number cannot be told from others", body, e.NumberKey)
	}
	return "in " + body + ", put {{id}}, order-{{seq}} or, for a number, 207{{seq 7}} (20{{seq 6}} if only eight digits fit) into a field that the service stores, " +
		"or set service.done.sql"
}
