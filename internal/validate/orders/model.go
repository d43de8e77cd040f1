package orders

import (
	"iter"
	"math"
	"slices"
	"strings"
	"time"

	"spillway/internal/result"
)

// Model is what requests commit and publish when nothing fails.
type Model struct {
	*Evidence
	*Layout
	counter
	ordersFrom string // see result.Requests.OrdersFrom
	kinds      map[form]*kindRange
	redirects  redirects

	roles map[*Transaction]role // the cache of roleOf
	// A signature lists the significant tables of a producer's transaction, such as "orders outbox". A set of
	// transactions is a bit mask, in which bit i stands for signatures[i].
	signatures []string
	orderBits  uint64 // the set of the transactions that write the order

	sequences []sequence
	steps     []step // the buffer of stepsOf
}

// form is what a request has committed. Requests of one form are of one kind.
type form struct {
	transactions    uint64 // bit i is set if the request has a commit with Model.signatures[i]
	rows            int    // in the outbox
	listed, refused bool   // Request.Listed, and whether its class is Refused
}

// kindRange is the range of what the reference requests of a kind have.
type kindRange struct {
	fewestEvents, mostEvents   int
	commits, updates, separate int // the maximum of each; see commitSummary
}

// role is what a transaction means for a request.
type role struct {
	bit     uint64 // in form.transactions; 0 unless it is the producer's, and writes the order or the outbox
	rows    int    // inserted into the outbox
	isRelay bool   // it changes the outbox, and is not the producer's
	step    step
}

// commitSummary is the form of a request, with the number of the producer's commits and of the
// relay's updates.
type commitSummary struct {
	form
	commits, updates int
	separate         int  // commits that insert into the outbox, and do not write the order
	isAtomic         bool // some commit writes the order and inserts into the outbox
}

// Learn returns the model of a run's requests.
func Learn(e *Evidence) *Model {
	sample := e.requestsBeforeFaults()
	if e.Reference != nil && len(e.Reference.Requests) > 0 {
		sample = e.Reference.All
	}
	m := &Model{Evidence: e, Layout: e.LearnLayout(), kinds: map[form]*kindRange{}, redirects: redirects{}, roles: map[*Transaction]role{}}
	m.counter = newCounter(sample, requestsOf(e.Requests))
	switch {
	case e.HasQuery:
		m.ordersFrom = result.OrdersFromQuery
	case e.HasCommits && len(m.order) > 0:
		m.ordersFrom = result.OrdersFromCommits
	default:
		m.ordersFrom = result.OrdersFromResponses
	}
	for r := range sample {
		if r.Class == Accepted || r.Class == Refused {
			m.addToKind(m.summarizeCommits(r), m.countEvents(r, (*Event).NeedsNoRetry))
		}
		if r.Class == Accepted {
			m.addSequence(m.stepsOf(r), m.countEvents(r, (*Event).NeedsNoRetry))
		}
		hasOrder := r.Listed || len(r.Events) > 0
		if r.Class == Accepted && hasOrder {
			m.redirects.addRedirect(r.Redirect)
		}
	}
	return m
}

// LearnLayout returns the layout of the reference, or else of the run itself.
func (e *Evidence) LearnLayout() *Layout {
	if e.Reference != nil && len(e.Reference.Requests) > 0 {
		return LearnLayout(e.Profile, e.Reference.All)
	}
	return LearnLayout(e.Profile, requestsOf(e.Requests))
}

// All yields the requests.
func (r *Reference) All(yield func(*Request) bool) {
	for i := 0; i < len(r.Requests) && yield(&r.Requests[i]); {
		i++
	}
}

func requestsOf(requests iter.Seq2[int64, *Request]) iter.Seq[*Request] {
	return func(yield func(*Request) bool) {
		requests(func(_ int64, r *Request) bool { return yield(r) })
	}
}

// completionMargin is how much longer than a later request an earlier one may take to be complete.
const completionMargin = 200 * time.Millisecond

// requestsBeforeFaults yields the requests that no fault can have reached. If the last request to be published before
// the first fault was due at 5 s, they are those due until 4.8 s, which is completionMargin earlier.
func (e *Evidence) requestsBeforeFaults() iter.Seq[*Request] {
	if len(e.Profile.Faults) == 0 {
		return requestsOf(e.Requests)
	}
	firstFault := time.Duration(math.MaxInt64)
	until := time.Duration(0)
	for _, f := range e.Profile.Faults {
		firstFault = min(firstFault, e.LoadStart+f.From)
	}
	for _, r := range e.Requests {
		if r.PublishedAt > 0 && r.PublishedAt < firstFault {
			until = r.Due - completionMargin
		}
	}
	return func(yield func(*Request) bool) {
		e.Requests(func(_ int64, r *Request) bool { return r.Due <= until && yield(r) })
	}
}

func (m *Model) addToKind(summary commitSummary, events int) {
	if summary.rows > 0 { // an outbox row calls for an event, even if the reference run did not see one
		events = max(1, events)
	}
	kind := m.kinds[summary.form]
	if kind == nil {
		kind = &kindRange{fewestEvents: events}
		m.kinds[summary.form] = kind
	}
	kind.fewestEvents = min(kind.fewestEvents, events)
	kind.mostEvents = max(kind.mostEvents, events)
	kind.commits = max(kind.commits, summary.commits)
	kind.updates = max(kind.updates, summary.updates)
	kind.separate = max(kind.separate, summary.separate)
}

func (m *Model) summarizeCommits(r *Request) commitSummary {
	summary := commitSummary{form: form{listed: r.Listed, refused: r.Class == Refused}}
	if !m.HasCommits {
		return summary
	}
	for i := range r.Commits {
		role := m.roleOf(r.Commits[i].Transaction)
		times := int(r.Commits[i].Times)
		isByProducer := role.bit != 0
		writesOrder := role.bit&m.orderBits != 0
		switch {
		case isByProducer:
			summary.transactions |= role.bit
			summary.rows += role.rows * times
			summary.commits += times
			if role.rows > 0 && !writesOrder {
				summary.separate += times
			} else if role.rows > 0 {
				summary.isAtomic = true
			}
		case role.isRelay:
			summary.updates += times
		}
	}
	return summary
}

// maxSignatures is the number of bits in a form. Further transactions share the last.
const maxSignatures = 64

func (m *Model) roleOf(t *Transaction) role {
	r, known := m.roles[t]
	if known {
		return r
	}
	for _, table := range m.outbox {
		r.rows += t.Inserts[table]
	}
	if isOrder := hasAny(t.Tables, m.order); !m.isProducerTransaction(t) {
		r = role{isRelay: hasAny(t.Tables, m.outbox) && r.rows == 0}
	} else if isOrder || r.rows > 0 {
		signature := strings.Join(m.significantTables(t), " ")
		if !slices.Contains(m.signatures, signature) {
			m.signatures = append(m.signatures, signature)
		}
		r.bit = 1 << min(slices.Index(m.signatures, signature), maxSignatures-1)
		if isOrder {
			m.orderBits |= r.bit
		}
	}
	r.step = m.stepOf(t)
	m.roles[t] = r
	return r
}

func (m *Model) writesOrder(f form) bool { return f.transactions&m.orderBits != 0 }

func isProperSubset(bits, of uint64) bool { return bits != of && bits&of == bits }

// owedEvents returns the fewest and the most events that a request should have. If its transactions
// are a subset of another kind's, it may be an unfinished request of that kind, so the range
// includes that kind's maximum.
func (m *Model) owedEvents(f form, class Class) (fewest, most int) {
	kind := m.kinds[f]
	if kind == nil || !m.publishesAny() { // a reference without any event does not show what is owed
		return m.estimateOwedEvents(f, class)
	}
	most = kind.mostEvents
	for other, kind := range m.kinds {
		if isProperSubset(f.transactions, other.transactions) && other.refused == f.refused {
			most = max(most, kind.mostEvents)
		}
	}
	return kind.fewestEvents, most
}

func (m *Model) publishesAny() bool {
	for _, kind := range m.kinds {
		if kind.mostEvents > 0 {
			return true
		}
	}
	return false
}

// estimateOwedEvents is owedEvents for a form that no reference request has. It returns the range of the similar
// kinds. If their events always exceed their outbox rows by the same number, it extrapolates instead: given 2 events
// for 1 row and 3 events for 2 rows, a request with 5 rows owes 6.
func (m *Model) estimateOwedEvents(f form, class Class) (fewest, most int) {
	fewest = math.MaxInt
	minSurplus := math.MaxInt // of a kind's events over its outbox rows
	maxSurplus := math.MinInt
	for other, kind := range m.kinds {
		differsInResponse := other.refused && class == Accepted
		differsInOutbox := f.rows > 0 && other.rows == 0
		if differsInResponse || differsInOutbox || other.listed != f.listed {
			continue
		}
		fewest = min(fewest, kind.fewestEvents)
		most = max(most, kind.mostEvents)
		minSurplus = min(minSurplus, kind.fewestEvents-other.rows)
		maxSurplus = max(maxSurplus, kind.mostEvents-other.rows)
	}
	if most == 0 { // no similar kind has an event, so go by the test request that was sent before the load
		fewest = max(1, m.ProbeEvents)
		most = max(1, m.ProbeEvents)
	}
	eventsFollowRows := minSurplus == maxSurplus && len(m.batched) == 0
	if eventsFollowRows && f.rows > 0 {
		owed := max(1, f.rows+minSurplus)
		return owed, owed
	}
	if f.refused && f.rows == 0 { // a refusal need not be announced
		return 0, most
	}
	return fewest, most
}

// referenceMaxima returns the most commits and updates of any reference request.
func (m *Model) referenceMaxima() (maxima kindRange) {
	for _, kind := range m.kinds {
		maxima.commits = max(maxima.commits, kind.commits)
		maxima.updates = max(maxima.updates, kind.updates)
		maxima.separate = max(maxima.separate, kind.separate)
	}
	return maxima
}
