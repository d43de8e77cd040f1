package compare

import (
	"encoding/json"
	"strconv"
	"strings"

	"spillway/internal/result"
)

// ChangedKeys returns each setting that B has changed, without those that only follow from another.
func (c *Comparison) ChangedKeys() (changed []Difference) {
	for _, d := range c.Settings {
		if len(c.AllA) == 0 || len(c.AllB) == 0 || !isImplied(c.AllA[0], d.Path) || !isImplied(c.AllB[0], d.Path) {
			changed = append(changed, d)
		}
	}
	return changed
}

// isImplied reports whether a run's profile would have the same value without stating the key. A stored profile
// states every key, so it does not tell which ones the user wrote.
func isImplied(r *result.Result, path string) bool {
	var tree any
	_ = json.Unmarshal(r.Profile, &tree) // an unreadable profile has no keys
	parts := strings.Split(path, ".")
	node := tree
	for _, part := range parts[:len(parts)-1] {
		list, _ := node.([]any)
		section, _ := node.(map[string]any)
		node = section[part]
		if i, err := strconv.Atoi(part); err == nil && i >= 0 && i < len(list) {
			node = list[i]
		}
	}
	section, _ := node.(map[string]any)
	key := parts[len(parts)-1]
	if _, found := section[key]; !found {
		return false
	}
	delete(section, key)
	without, _ := json.Marshal(tree) // cannot fail: the value was decoded from JSON
	return len(SettingDifferences([]*result.Result{r}, []*result.Result{{Profile: without, Run: r.Run}})) == 0
}
