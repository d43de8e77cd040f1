package format

import (
	"cmp"
	"regexp"
	"slices"
	"strconv"
	"strings"

	"spillway/internal/result"
)

// SettingChange is a profile key, which names its class or queue, with its old and its new value. From is "" if it is
// unknown.
type SettingChange struct {
	Key  string `json:"key"`
	From string `json:"from"`
	To   string `json:"to"`
}

// Differs reports whether the value changes, or may do so.
func (c SettingChange) Differs() bool { return c.From != c.To }

// wording is how a headline names the value of a key.
type wording struct {
	key   string
	words func(c SettingChange) string
}

// wordings is read-only. It has the changes of design first, and the sizes last. "" stands for any other key.
var wordings = []wording{
	{"topology.queues", queuesWords},
	{"priority", priorityWords},
	{"workers.breaker.enabled", breakerWords},
	{"workers.rate_limit", rateLimitWords},
	{"workers.batch.size", amountWords("batches of #", "no batches")},
	{"topology.tiers", delaysWords},
	{"retry.attempts", countWords("attempt")},
	{"workers.breaker.min_samples", amountWords("a breaker that opens after # calls", "")},
	{"workers.breaker.window", amountWords("a breaker window of #", "")},
	{"workers.breaker.open_for", amountWords("an open time of #", "")},
	{"workers.connections", connectionsWords},
	{"workers.pool_size", amountWords("a shared pool of #", "no shared pool")},
	{"workers.batch.linger", amountWords("a linger of #", "no linger")},
	{"", otherWords},
	{"workers.count", countWords("worker")},
	{"service.count", countWords("instance")},
	{"workers.concurrency", amountWords("concurrency #", "concurrency 0")},
	{"workers.prefetch", amountWords("prefetch #", "no prefetch limit")},
	{"workers.poll.size", amountWords("rounds of #", "no rounds")},
}

var keyOfItem = regexp.MustCompile(`^(?:load\.(class)es|topology\.(queue)s)\.([^.]+)\.(.+)$`)

// split returns the class or the queue of a key, and the rest. The former may be "".
func (c SettingChange) split() (item, key string) {
	parts := keyOfItem.FindStringSubmatch(c.Key)
	if parts == nil {
		return "", c.Key
	}
	if _, err := strconv.Atoi(parts[3]); err == nil {
		return parts[1] + parts[2] + " " + parts[3], parts[4]
	}
	return parts[3], parts[4]
}

// rank returns the index of the key's wording.
func (c SettingChange) rank() int {
	_, key := c.split()
	indexOf := func(key string) int { return slices.IndexFunc(wordings, func(w wording) bool { return w.key == key }) }
	if i := indexOf(key); i >= 0 {
		return i
	}
	return indexOf("")
}

// Words names the new value, such as "3 workers for bulk".
func (c SettingChange) Words() string {
	item, key := c.split()
	words := wordings[c.rank()].words(SettingChange{key, c.From, c.To})
	return result.Joined(" for ", words, item)
}

// follows reports whether the key usually changes only to suit another.
func (c SettingChange) follows() bool {
	isReplacedPool := c.Key == "workers.pool_size" && c.To == "0"
	return isReplacedPool || slices.Contains([]string{"workers.ack_batch", "workers.scale.most", "retry.max_age", "topology.time_scale"}, c.Key)
}

// CompareChanges orders changes of design before sizes, and those before the keys that only follow others.
func CompareChanges(a, b SettingChange) int {
	position := func(c SettingChange) int {
		if c.follows() {
			return len(wordings)
		}
		return c.rank()
	}
	return cmp.Compare(position(a), position(b))
}

// ChangesInWords names the changes that differ, in the order of CompareChanges. It names a key that follows others only if there is no other.
func ChangesInWords(changes []SettingChange) (words []string) {
	for _, c := range slices.SortedStableFunc(slices.Values(changes), CompareChanges) {
		if c.Differs() && (!c.follows() || len(words) == 0) {
			words = append(words, c.Words())
		}
	}
	return words
}

// amountWords puts the value in place of the # of a pattern. zero is the text for a value that turns the feature off.
func amountWords(pattern, zero string) func(SettingChange) string {
	return func(c SettingChange) string {
		if c.To == "0" || c.To == "0s" {
			return zero
		}
		return strings.Replace(pattern, "#", c.To, 1)
	}
}

func rateLimitWords(c SettingChange) string {
	if strings.Contains(c.To, "/") {
		return "a rate limit of " + c.To
	}
	return amountWords("a rate limit of #/s", "no rate limit")(c)
}

func connectionsWords(c SettingChange) string {
	if c.To == "0" {
		return "no pool for each worker"
	}
	return countWords("connection")(c) + " each"
}

func countWords(noun string) func(SettingChange) string {
	return func(c SettingChange) string {
		if n, err := strconv.Atoi(c.To); err == nil {
			return result.Plural(n, noun)
		}
		return c.To + " " + noun + "s"
	}
}

// MaxQueuesNamed is the number of queues above which an answer gives totals.
const MaxQueuesNamed = 3

var queueName = regexp.MustCompile(`\bname"?: *["']?([\w-]+)`)

func queuesWords(c SettingChange) string {
	var names []string
	for _, match := range queueName.FindAllStringSubmatch(c.To, -1) {
		names = append(names, match[1])
	}

	switch {
	case len(names) < 2:
		return "one queue"
	case len(names) > MaxQueuesNamed:
		return result.Plural(len(names), "queue")
	default:
		return "separate queues"
	}
}

func priorityWords(c SettingChange) string {
	isOff := func(value string) bool { return value == "" || value == "0" }
	switch {
	case isOff(c.To):
		return "no priority"
	case isOff(c.From):
		return "priority"
	default:
		return "priority " + c.To
	}
}

func breakerWords(c SettingChange) string {
	if strings.EqualFold(c.To, "true") {
		return "the breaker"
	}
	return "no breaker"
}

func delaysWords(c SettingChange) string {
	delays := strings.Trim(c.To, "[] ")
	switch {
	case delays == "":
		return "no delays"
	case strings.Contains(delays, ","):
		return "delays of " + delays
	default:
		return "a delay of " + delays
	}
}

func otherWords(c SettingChange) string {
	const maxValue = 24
	key := strings.TrimPrefix(c.Key, "service.env.")
	if len(c.To) > maxValue {
		return "another " + key
	}
	return key + "=" + c.To
}
