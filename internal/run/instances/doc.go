// Package instances distributes one run over several machines. One instance of spillway is the
// lead; the others, its members, join it, and publish or consume for it.
//
// The lead runs like any other run, but its publishers or workers are remote. Each instance has a
// share of them, forwards every event to the lead, and stores nothing. There are no results to
// merge: ledger, latencies and verdict are those of a single process that observed the same events.
// The messages and their due times do not depend on the number of instances.
//
// Instances connect to the lead over TLS. Both ends derive the same key from a shared token, and
// trust only that key. Each instance has its own addresses and credentials for the servers; none
// are sent. Each instance also measures its clock offset from the lead, and reports all times on
// the lead's clock.
//
// A [Series] lets the same instances serve consecutive runs.
//
// A peer that sends nothing for readTimeout is considered lost. A lost instance invalidates the
// run, since a replacement would publish its messages late. An instance that loses its lead stops
// gracefully.
package instances
