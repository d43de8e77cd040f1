package gate

import "strings"

// Text returns a check's reason, after its name unless the reason stands by itself.
func (c *Check) Text() string { return c.text() }

// DrillName returns the name of the drill, for a check for which IsDrill is true.
func (c *Check) DrillName() string { return strings.TrimPrefix(c.Name, drillPrefix) }
