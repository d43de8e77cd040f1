// Package instances lets several machines carry out one run. One instance of spillway leads; the others join it, and publish or work for it.
//
// The lead is a run like any other, but its publishers or its workers are elsewhere: each instance has a share of them, tells the lead every event that
// they hear, and keeps nothing. So there are no results to be joined: ledger, latencies and verdict are those of one process that heard the same
// events. What an instance publishes, and when it is due, does not depend on how many there are.
//
// Instances call the lead, by TLS. Both ends make the same key of a secret and trust that alone. An instance has its own addresses and logins of the
// servers; none travels. It measures by how much its clock differs from the lead's, and tells all times by that.
//
// A Series lets the same instances serve one run after another.
//
// A side that says nothing for silence is gone. An instance that is lost makes the run invalid, since nobody can take its place in time: what it
// would have sent meanwhile would be late. Without its lead an instance stops in order.
package instances
