package orders

import (
	"iter"
	"maps"
	"regexp"
	"slices"
	"strings"

	"spillway/internal/profile"
	"spillway/internal/validate/rows"
)

// Layout says which transactions are the producer's, and which tables hold the order and the outbox. A relay, a
// consumer or a log may name a request too, but the producer commits before it responds or publishes.
type Layout struct {
	shapes       []*shape        // of the producer, in the order of their first commits
	tables       map[string]bool // the tables that those shapes write; false if service.writes.ignore has it
	otherInserts map[string]bool // the tables that other shapes insert into

	reference map[string]*shape // every shape, by its name

	outbox, order  []string // table names
	orderIsCertain bool     // the profile or the URL has named the order's tables
	hasEffects     bool     // service.writes.effects lists one of the producer's tables
}

// shape counts the accepted requests that have a commit of one shape, and how often the first such
// commit came before the response, the delivery and the publish.
type shape struct {
	*Transaction
	total, beforeResponse, beforeDelivery int
	published, beforePublish              int
}

// precedesResponse reports whether at least 90 % of the commits came before the response; the rest allows for clock
// errors. More than 10 % must also precede the delivery of the event, which a consumer's commit never does.
func (s *shape) precedesResponse() bool {
	return 10*s.beforeResponse >= 9*s.total && 10*s.beforeDelivery > s.total
}

func (s *shape) precedesPublish() bool { return s.published > 0 && 10*s.beforePublish >= 9*s.published }

func (s *shape) countCommit(r *Request, c *Commit) {
	count := func(n *int, applies bool) {
		if applies {
			*n++
		}
	}
	s.total++
	count(&s.beforeResponse, c.At <= r.Responded)
	count(&s.beforeDelivery, r.DeliveredAt == 0 || c.At <= r.DeliveredAt)
	count(&s.published, r.PublishedAt > 0)
	count(&s.beforePublish, c.At <= r.PublishedAt)
}

// LearnLayout returns the layout that some requests show.
func LearnLayout(p *profile.Profile, requests iter.Seq[*Request]) *Layout {
	l := &Layout{tables: map[string]bool{}, otherInserts: map[string]bool{}, reference: map[string]*shape{}}
	all := shapesOf(requests)
	inserted := map[string]bool{} // the tables that the producer inserts into
	for _, s := range all {
		l.reference[s.Shape] = s
		for table := range s.Inserts {
			if s.precedesResponse() || s.precedesPublish() {
				inserted[table] = true
			} else {
				l.otherInserts[table] = true
			}
		}
	}
	rules := rows.Rules{Effects: p.Service.Writes.Effects, Ignore: p.Service.Writes.Ignore}
	for _, s := range all {
		if !s.isByProducer(inserted) {
			continue
		}
		l.shapes = append(l.shapes, s)
		for _, table := range s.Tables {
			l.tables[table] = !rules.IgnoresTable(table)
		}
	}
	l.findRoles(p, &rules, slices.Sorted(maps.Keys(inserted)))
	return l
}

// isByProducer reports whether a shape is the producer's, given the tables that the producer inserts into. A shape that
// only updates rows of such a table is taken for a relay's.
func (s *shape) isByProducer(inserted map[string]bool) bool {
	if len(s.Inserts) > 0 {
		return s.precedesResponse() || s.precedesPublish()
	}
	isOfRelay := slices.ContainsFunc(s.Tables, func(table string) bool { return inserted[table] })
	return s.precedesResponse() && !isOfRelay
}

func shapesOf(requests iter.Seq[*Request]) (all []*shape) {
	byName := map[string]*shape{}
	for r := range requests {
		if r.Class != Accepted {
			continue
		}
		for i := range r.Commits {
			c := &r.Commits[i]
			if byName[c.Shape] == nil {
				byName[c.Shape] = &shape{Transaction: c.Transaction}
				all = append(all, byName[c.Shape])
			}
			if !slices.ContainsFunc(r.Commits[:i], func(earlier Commit) bool { return earlier.Shape == c.Shape }) {
				byName[c.Shape].countCommit(r, c)
			}
		}
	}
	return all
}

var (
	outboxName      = regexp.MustCompile(`(?i)outbox`)
	bookkeepingName = regexp.MustCompile(`(?i)audit|idem|dedup|history|attempt|(^|[_.])logs?($|_)`)
)

// findRoles finds the tables of the outbox and of the order. Each call of firstNonEmpty lists the clues from the
// strongest to the weakest: what the profile says comes before what the name of a table suggests.
func (l *Layout) findRoles(p *profile.Profile, rules *rows.Rules, inserted []string) {
	tables := filter(slices.Sorted(maps.Keys(l.tables)), func(table string) bool { return l.tables[table] })
	effects := filter(tables, rules.HasEffectIn)
	l.hasEffects = len(effects) > 0
	orderByProfile := firstNonEmpty(effects, mentionedIn(p.Service.Committed, tables))
	orderByURL := filter(tables, func(table string) bool { return isResource(p.Request.URL, table) })
	namedOrder := firstNonEmpty(orderByProfile, orderByURL)

	pending := mentionedIn(p.Service.Pending, inserted)
	l.outbox = firstNonEmpty(
		filter(pending, outboxName.MatchString),
		without(pending, namedOrder), // the query may join the outbox with the orders
		pending,                      // the table of orders is its own outbox
		filter(inserted, outboxName.MatchString))

	besidesOutbox := without(tables, l.outbox)
	guessedOrder := filter(besidesOutbox, func(table string) bool { return !bookkeepingName.MatchString(table) })
	urlNamesOutbox := len(orderByProfile) == 0 && hasAny(orderByURL, l.outbox)
	if urlNamesOutbox { // as /events does, so the order may be in another table
		l.order = slices.Concat(guessedOrder, orderByURL)
		return
	}
	l.order = firstNonEmpty(namedOrder, guessedOrder, l.outbox, besidesOutbox)
	l.orderIsCertain = len(namedOrder) > 0
}

func filter(tables []string, keep func(string) bool) []string {
	return slices.DeleteFunc(slices.Clone(tables), func(table string) bool { return !keep(table) })
}

func without(tables, unwanted []string) []string {
	return filter(tables, func(table string) bool { return !slices.Contains(unwanted, table) })
}

func mentionedIn(query string, tables []string) []string {
	return filter(tables, func(table string) bool { return Mentions(query, table) })
}

func firstNonEmpty(lists ...[]string) []string {
	for _, list := range lists {
		if len(list) > 0 {
			return list
		}
	}
	return nil
}

// Mentions reports whether a query has the name of a table.
func Mentions(query, table string) bool {
	words := strings.FieldsFunc(strings.ReplaceAll(query, `"`, ""), func(r rune) bool { return strings.ContainsRune(" \t\r\n,;()", r) })
	return slices.ContainsFunc(words, func(word string) bool { return strings.EqualFold(strings.TrimPrefix(word, "public."), table) })
}

// isResource reports whether a table is named after the last segment of a URL, as shop_order is after /api/orders.
func isResource(url, table string) bool {
	path, _, _ := strings.Cut(url, "?")
	path = strings.TrimRight(path, "/")
	singular := func(name string) string { return strings.TrimSuffix(strings.ToLower(name), "s") }
	lastSegment := path[strings.LastIndex(path, "/")+1:]
	lastWord := table[strings.LastIndexAny(table, "._")+1:]
	return singular(lastSegment) == singular(lastWord) && !bookkeepingName.MatchString(table)
}

// isProducerTransaction reports whether a transaction is the producer's. Since a fault may have given it a new shape,
// it also counts if it inserts a row, and writes only to the producer's tables.
func (l *Layout) isProducerTransaction(t *Transaction) bool {
	if slices.ContainsFunc(l.shapes, func(s *shape) bool { return s.Shape == t.Shape }) {
		return true
	}
	isForeign := func(table string) bool { _, known := l.tables[table]; return !known }
	return len(t.Inserts) > 0 && !slices.ContainsFunc(t.Tables, isForeign)
}

// isAsynchronous reports whether some order is committed after its response.
func (l *Layout) isAsynchronous() bool {
	return slices.ContainsFunc(l.shapes, func(s *shape) bool { return !s.precedesResponse() && hasAny(s.Tables, l.order) })
}

func hasAny(tables, wanted []string) bool {
	return slices.ContainsFunc(tables, func(table string) bool { return slices.Contains(wanted, table) })
}

// significantTables returns the tables of a transaction, apart from bookkeeping.
func (l *Layout) significantTables(t *Transaction) []string {
	return slices.DeleteFunc(slices.Clone(t.Tables), func(table string) bool {
		if slices.Contains(l.order, table) || slices.Contains(l.outbox, table) {
			return false
		}
		return !l.tables[table] || bookkeepingName.MatchString(table)
	})
}

// Targets returns the tables at which a fault can catch the producer's commits: for each regular shape, one that it
// inserts into. It prefers a table that no consumer inserts into.
func (l *Layout) Targets() (tables []string) {
	for _, s := range l.regularShapes() {
		candidates := slices.DeleteFunc(l.significantTables(s.Transaction), func(table string) bool { return s.Inserts[table] == 0 })
		own := slices.DeleteFunc(slices.Clone(candidates), func(table string) bool { return l.otherInserts[table] })
		if len(candidates) > 0 && !hasAny(candidates, tables) {
			tables = append(tables, firstNonEmpty(own, candidates)[0])
		}
	}
	return tables
}

// EventTables returns the tables in which the producer may keep its events: the outbox, or if none is known,
// all that it inserts into.
func (l *Layout) EventTables() []string {
	var inserted []string
	for _, s := range l.regularShapes() {
		inserted = slices.AppendSeq(inserted, maps.Keys(s.Inserts))
	}
	slices.Sort(inserted)
	return firstNonEmpty(l.outbox, slices.Compact(inserted))
}

// HasSeveralRows reports whether a request may insert more than one row into a table of the outbox.
func (l *Layout) HasSeveralRows(table string) bool {
	inserts := 0
	for _, s := range l.regularShapes() {
		inserts += s.Inserts[table]
	}
	return inserts > 1 && slices.Contains(l.outbox, table)
}

// regularShapes returns the producer's shapes that have at least a tenth as many requests as the most frequent.
func (l *Layout) regularShapes() []*shape {
	most := 0
	for _, s := range l.shapes {
		most = max(most, s.total)
	}
	return slices.DeleteFunc(slices.Clone(l.shapes), func(s *shape) bool { return 10*s.total < most })
}

// HasOutbox reports whether a table is known to be the outbox.
func (l *Layout) HasOutbox() bool { return len(l.outbox) > 0 }
