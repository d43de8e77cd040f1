package orders

// Redirect is the target of a response, as hashes. The zero value means that it was no redirect.
type Redirect struct {
	Target  uint32
	Pattern uint32 // the target without the parts that may be ids
}

// redirects records where the service redirected the reference requests that have an order. After an HTML form is
// posted, the status does not show a success: a failure redirects too, or shows the form again with a 200.
type redirects map[uint32]targets // by pattern

type targets struct {
	first  uint32
	varies bool // so the pattern has an id, and not a constant such as step2
}

func (known redirects) addRedirect(r Redirect) {
	t, ok := known[r.Pattern]
	if !ok {
		t.first = r.Target
	}
	t.varies = t.varies || t.first != r.Target
	known[r.Pattern] = t
}

// showsSuccess reports whether a response leads to the same page as for the reference requests with an order.
func (known redirects) showsSuccess(r Redirect) bool {
	if len(known) == 0 {
		return r == Redirect{}
	}
	t, ok := known[r.Pattern]
	matchesTarget := t.varies || t.first == r.Target
	return ok && matchesTarget
}

// mayHaveFailed reports whether an accepted response may really have reported a failure: it leads to an unusual page,
// and without its status the request would not look like a complete order.
func (m *Model) mayHaveFailed(r *Request, summary commitSummary) bool {
	if r.Class != Accepted || m.redirects.showsSuccess(r.Redirect) {
		return false
	}
	failed := *r
	failed.Class = Unknown
	s := m.stateOf(&failed, summary, m.countEvents(r, (*Event).existsAtAudit))
	return s == notTaken || s == partOfOrder || s == draft
}
