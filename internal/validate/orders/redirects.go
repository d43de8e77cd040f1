package orders

// Redirect is the target of a response, as hashes. The zero value means that it was no redirect.
type Redirect struct {
	Target  uint32
	Pattern uint32 // the target without the parts that may be ids
}

// redirects is where the responses to reference requests with an order lead. The status after a
// form does not show a success: a failure redirects too, or shows the form again with a 200.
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

// showsSuccess reports whether an accepted response leads where those with an order do.
func (known redirects) showsSuccess(r Redirect) bool {
	if len(known) == 0 {
		return r == Redirect{}
	}
	t, ok := known[r.Pattern]
	matchesTarget := t.varies || t.first == r.Target
	return ok && matchesTarget
}

// mayHaveFailed reports whether only its status suggests that a request was taken, while its
// response may have told the client otherwise.
func (m *Model) mayHaveFailed(r *Request, summary commitSummary) bool {
	if r.Class != Accepted || m.redirects.showsSuccess(r.Redirect) {
		return false
	}
	failed := *r
	failed.Class = Unknown
	s := m.stateOf(&failed, summary, m.countEvents(r, (*Event).existsAtAudit))
	return s == notTaken || s == partOfOrder || s == draft
}
