package profile

import (
	"cmp"
	"slices"
	"strings"

	"spillway/internal/upgrade/retired"
)

// renameRetiredKeys gives the keys of the section at path today's names, so that later steps see only those.
func (n *node) renameRetiredKeys(path string) {
	for i, e := range n.entries {
		old := join(path, e.key)
		if today := retired.Key(old); today != old {
			n.entries[i].key = strings.TrimPrefix(today, path+".")
		}
	}
}

// orderFaults applies retired.FaultOrder. It comes last, since overrides and problems count the faults as they are written.
func (d *decoder) orderFaults(p *Profile) {
	if e := d.tree.find(retired.FaultOrder); e != nil && e.value.text == retired.FaultOrderEnd {
		slices.SortStableFunc(p.Faults, func(a, b Fault) int { return cmp.Compare(a.From+a.For, b.From+b.For) })
	}
}
