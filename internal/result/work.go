package result

import (
	"regexp"
	"strings"
)

// Work counts what a user's service did for its messages, without set-up and warm-up, and without
// spillway's own queries. The work of the service's timers is included.
type Work struct {
	Messages int64   `json:"messages"` // finished while the work was counted; above 0
	Seconds  float64 `json:"seconds"`  // for how long it was counted

	PublishesPerMessage *float64 `json:"publishes_per_message"` // events and copies; null unless the wire was observed
	// IdlePublishesPerSecond is their rate after the last message; see Statement.IdleCallsPerSecond.
	IdlePublishesPerSecond *float64 `json:"idle_publishes_per_second"`
	CommitsPerMessage      *float64 `json:"commits_per_message"` // those that changed a row; null if commits were not read

	// The fields below are null without pg_stat_statements.
	StatementsPerMessage *float64 `json:"statements_per_message"` // BEGIN and COMMIT count too, failed statements do not
	RowsPerMessage       *float64 `json:"rows_per_message"`       // returned or changed
	BlocksPerMessage     *float64 `json:"blocks_per_message"`     // of tables and indexes, hit or read
	// The server learns the times of a session up to a second late.
	ActiveSecondsPerMessage            *float64 `json:"active_seconds_per_message"` // in statements, with their waits and commits
	IdleInTransactionSecondsPerMessage *float64 `json:"idle_in_transaction_seconds_per_message"`
	// Statements has those with the largest share of the calls, blocks or time, largest first.
	Statements []Statement `json:"statements"`
	// Tables has those that were scanned sequentially or changed their size, the most scanned first. It is null
	// unless a gate made the run.
	Tables []Table `json:"tables"`
}

// MaxTables is the number of tables in a result.
const MaxTables = 100

// Table holds the totals of one table with its partitions, from when the service was ready until it had
// exited. Unlike the rest of Work, they include the warm-up.
type Table struct {
	Name      string `json:"name"`       // with its schema unless that is public; the user's text, so escape it
	SeqScans  int64  `json:"seq_scans"`  // one for each partition; 0 if they all found the table empty
	SeqRows   int64  `json:"seq_rows"`   // that those scans read
	RowsAdded int64  `json:"rows_added"` // negative if it shrank
	Indexes   int    `json:"indexes"`
	SizeKnown bool   `json:"size_known"` // the planner had statistics of all that was scanned; false without scans
}

// Statement holds the totals of one SQL statement, over Work.Seconds.
type Statement struct {
	Text    string  `json:"text"` // without comments and values; the user's text, so escape it
	Calls   int64   `json:"calls"`
	Rows    int64   `json:"rows"`
	Blocks  int64   `json:"blocks"`
	Seconds float64 `json:"seconds"` // executing it, with waits for locks; without planning and the commit
	// IdleCallsPerSecond is its rate after the last message, which is the work of timers. It is null
	// unless a gate made the run, and the service drained.
	IdleCallsPerSecond *float64 `json:"idle_calls_per_second"`
}

// selectList matches the columns of a query up to its first FROM.
var selectList = regexp.MustCompile(`(?i)^(select) [^()]+? (from )`)

// maxQuoted is the number of runes of a statement that fit into a sentence.
const maxQuoted = 80

// Quoted returns a short form of the statement between backticks, for a sentence.
func (s Statement) Quoted() string {
	text := selectList.ReplaceAllString(strings.ReplaceAll(s.Text, "`", "'"), "$1 … $2")
	return "`" + Abridged(text, maxQuoted) + "`"
}

// Abridged cuts the middle out of a text that has more than n runes. The end of a statement often tells
// it from others.
func Abridged(text string, n int) string {
	const gap = " … "
	runes := []rune(text)
	if len(runes) <= n {
		return text
	}
	half := (n - len([]rune(gap))) / 2
	return strings.TrimSpace(string(runes[:half])) + gap + strings.TrimSpace(string(runes[len(runes)-half:]))
}
