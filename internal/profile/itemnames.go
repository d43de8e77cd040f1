package profile

import (
	"fmt"
	"path/filepath"
	"regexp"
	"slices"
	"strconv"
	"strings"

	"spillway/internal/upgrade/retired"
)

// This file addresses the items of load.classes and topology.queues by their names, and names a profile after its file.

// The names of profiles, classes and queues.
const (
	namePattern   = `[A-Za-z0-9][A-Za-z0-9_-]{0,63}`
	maxNameLength = 64
)

// itemNouns says what the items are of each list whose items have names.
var itemNouns = map[string]string{classesKey: "class", queuesKey: "queue"}

// itemInPath matches the start of a key up to an item of such a list. The groups are the list, and the name or index.
var itemInPath = regexp.MustCompile(`\b(load\.classes|topology\.queues)\.([\w-]+)`)

func (p *Profile) itemNames(list string) []string {
	if list == classesKey {
		return p.Load.ClassNames()
	}
	return p.Topology.QueueNames()
}

// IndexedPath returns a key with the name of a class or a queue replaced by its index, as results have it.
func (p *Profile) IndexedPath(path string) string {
	parts := itemInPath.FindStringSubmatch(path)
	if len(parts) == 0 || isIndex(parts[2]) {
		return path
	}
	if i := slices.Index(p.itemNames(parts[1]), parts[2]); i >= 0 {
		return strings.Replace(path, parts[0], join(parts[1], strconv.Itoa(i)), 1)
	}
	return path
}

// WithItemNames returns a text in which each key names its class or queue, unless that name would be read as an index,
// or the text replaces the list.
func (p *Profile) WithItemNames(text string) string {
	return itemInPath.ReplaceAllStringFunc(text, func(match string) string {
		parts := itemInPath.FindStringSubmatch(match)
		names := p.itemNames(parts[1])
		i, err := strconv.Atoi(parts[2])
		isItem := err == nil && i >= 0 && i < len(names)
		if !isItem || isIndex(names[i]) || strings.Contains(text, parts[1]+"=") {
			return match
		}
		return join(parts[1], names[i])
	})
}

// MayRenameItems reports whether setting a key can change which name an index of a class or a queue has.
func MayRenameItems(path string) bool {
	row := tablePath(path)
	for list := range itemNouns {
		if strings.HasPrefix(list+".", row+".") || row == list+"[]" || row == list+"[].name" {
			return true
		}
	}
	return false
}

// indexOfItem returns the index that an element of a key stands for in the list at path. The index after the last item
// is valid.
func (n *node) indexOfItem(path, element string) (int, error) {
	i, err := strconv.Atoi(element)
	if noun := itemNouns[path]; noun != "" && err != nil && !isIndex(element) {
		names := make([]string, len(n.items))
		for k, item := range n.items {
			if name := item.find("name"); name != nil {
				names[k] = name.value.text
			}
		}
		return slices.Index(names, element), checkName(element, noun, path, names)
	}

	if err != nil || i < 0 || i > len(n.items) {
		return 0, fmt.Errorf("is not a valid index: %s has %d items, numbered from 0; index %d appends one", path, len(n.items), len(n.items))
	}
	return i, nil
}

// indexAxes gives the keys of a sweep the indexes of their classes and queues, unless the sweep varies those names.
func (p *Profile) indexAxes() {
	for i, axis := range p.Sweep.Vary {
		p.Sweep.Vary[i].Key = retired.Key(axis.Key)
	}

	if slices.ContainsFunc(p.Sweep.Vary, func(axis Axis) bool { return MayRenameItems(axis.Key) }) {
		return
	}
	for i, axis := range p.Sweep.Vary {
		p.Sweep.Vary[i].Key = p.IndexedPath(axis.Key)
	}
}

var notInName = regexp.MustCompile(`[^A-Za-z0-9_-]`)

// nameOfFile returns the default name of a profile.
func nameOfFile(path string) string {
	name := strings.TrimSuffix(filepath.Base(path), filepath.Ext(path))
	name = strings.TrimLeft(notInName.ReplaceAllString(name, "-"), "_-")
	if name == "" {
		return "profile"
	}
	return name[:min(len(name), maxNameLength)]
}
