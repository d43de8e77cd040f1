package attribution

import (
	"slices"

	"spillway/internal/postgres/decoding"
	"spillway/internal/validate"
)

// sampledChanges is enough for several messages, and costs a run at a high rate nothing.
const sampledChanges = 200

// Sample describes the first changes of a run. The zero value is empty.
type Sample struct {
	changes int
	writes  []validate.TableWrite
}

// Add adds a change, and reports whether there is room for more.
func (s *Sample) Add(c *decoding.Change, names *Names) (more bool) {
	i := slices.IndexFunc(s.writes, func(w validate.TableWrite) bool { return w.Table == c.Table && w.Op == c.Op.String() })
	if i < 0 {
		i = len(s.writes)
		s.writes = append(s.writes, validate.TableWrite{Table: intern(c.Table), Op: c.Op.String()})
	}
	w := &s.writes[i]
	for k := range c.New {
		to := &c.New[k]
		isInserted := c.Op == decoding.Insert && !to.Null
		isUpdated := c.WholeOld && changed(valueIn(c.Old, k, to.Name), to)
		isWritten := isInserted || isUpdated
		if isWritten && !slices.Contains(w.Columns, to.Name) {
			w.Columns = append(w.Columns, intern(to.Name))
		}
		var m mentions
		if names.find(to, &m); len(m.best()) > 0 && !slices.Contains(w.Naming, to.Name) {
			w.Naming = append(w.Naming, intern(to.Name))
		}
	}
	s.changes++
	return s.changes < sampledChanges
}

// Writes returns the tables in the order in which they were first written. Later calls of Add leave it unchanged.
func (s *Sample) Writes() []validate.TableWrite { return slices.Clone(s.writes) }
