package facts

import (
	"encoding/binary"
	"maps"
	"slices"
	"strings"
)

// Class is a placement class: all shards with the same replicas, the same copies in sync and the same minimum.
// A step does the same to each of them, so one check covers them all. Its lists are sorted, and callers must not change them.
type Class struct {
	Replicas  []string `json:"replicas"`
	InSync    []string `json:"in_sync"`
	MinInSync int      `json:"min_in_sync"`
	Count     int      `json:"count"`
	// Example is the first shard by name.
	Example string `json:"example"`
	// Leaders are the pods that lead one of the shards. Leaderless counts the shards that name no leader.
	Leaders    []string `json:"leaders"`
	Leaderless int      `json:"leaderless"`

	first FirstNames
	// led counts the shards of each of the Leaders.
	led []int
}

// FirstShards returns the first shards by name: one more than MaxExamples, if there are that many.
func (c *Class) FirstShards() []string { return c.first }

// LedBy returns how many of the shards name the pod as their leader.
func (c *Class) LedBy(pod string) int {
	at, leads := slices.BinarySearch(c.Leaders, pod)
	if !leads {
		return 0
	}
	return c.led[at]
}

func (c *Class) addShard(id, leader string) {
	c.Count++
	c.first.Add(id)
	c.Example = c.first[0]
	if leader == "" {
		c.Leaderless++
		return
	}
	at, known := slices.BinarySearch(c.Leaders, leader)
	if !known {
		c.Leaders = slices.Insert(c.Leaders, at, leader)
		c.led = slices.Insert(c.led, at, 0)
	}
	c.led[at]++
}

// Classes has the placement classes of one table of shards.
type Classes struct {
	byPod  map[string][]*Class
	behind []string
}

// PodsBehind returns the replicas that have a copy which is not in sync, sorted. Callers must not change the list.
func (c *Classes) PodsBehind() []string { return c.behind }

// OfPod returns the classes of which the pod has a copy, sorted by their examples. Callers must not change the list.
func (c *Classes) OfPod(pod string) []*Class { return c.byPod[pod] }

// groupIntoClasses visits each shard once.
func groupIntoClasses(shards *Table[Shard]) *Classes {
	// Systems list the copies in any order. Each order has an entry, so that only the first shard with that order is sorted.
	byKey := map[string]*Class{}
	var all []*Class
	var key []byte
	for id, shard := range shards.All() {
		key = appendClassKey(key[:0], shard.Replicas, shard.InSync, shard.MinInSync)
		class := byKey[string(key)]
		if class == nil {
			class = &Class{Replicas: sortedCopy(shard.Replicas), InSync: sortedCopy(shard.InSync), MinInSync: shard.MinInSync}
			sortedKey := string(appendClassKey(nil, class.Replicas, class.InSync, class.MinInSync))
			if byKey[sortedKey] == nil {
				byKey[sortedKey] = class
				all = append(all, class)
			}
			class = byKey[sortedKey]
			byKey[string(key)] = class
		}
		class.addShard(id, shard.Leader)
	}
	slices.SortFunc(all, func(a, b *Class) int { return strings.Compare(a.Example, b.Example) })
	classes := &Classes{byPod: map[string][]*Class{}}
	behind := map[string]bool{}
	for _, class := range all {
		for i, pod := range class.Replicas {
			if _, inSync := slices.BinarySearch(class.InSync, pod); !inSync {
				behind[pod] = true
			}
			listedTwice := i > 0 && class.Replicas[i-1] == pod
			if !listedTwice {
				classes.byPod[pod] = append(classes.byPod[pod], class)
			}
		}
	}
	classes.behind = slices.Sorted(maps.Keys(behind))
	return classes
}

func sortedCopy(names []string) []string {
	sorted := slices.Clone(names)
	slices.Sort(sorted)
	return sorted
}

// appendClassKey puts the length before each list and name, since a name may have any character.
func appendClassKey(key []byte, replicas, inSync []string, minInSync int) []byte {
	for _, names := range [...][]string{replicas, inSync} {
		key = binary.AppendUvarint(key, uint64(len(names)))
		for _, name := range names {
			key = binary.AppendUvarint(key, uint64(len(name)))
			key = append(key, name...)
		}
	}
	return binary.AppendVarint(key, int64(minInSync))
}

// FirstNames keeps the first of any number of different names, sorted. It keeps one more than MaxExamples, so that a caller
// can leave one out.
type FirstNames []string

// Add keeps the name if it is among the first, and reports whether it is.
func (f *FirstNames) Add(name string) bool {
	const kept = MaxExamples + 1
	if len(*f) == kept {
		if name > (*f)[kept-1] {
			return false
		}
		*f = (*f)[:kept-1]
	}
	at, _ := slices.BinarySearch(*f, name)
	*f = slices.Insert(*f, at, name)
	return true
}

// AddSorted adds the names of a sorted list. It reads only those that it keeps.
func (f *FirstNames) AddSorted(names []string) {
	for _, name := range names {
		if !f.Add(name) {
			return
		}
	}
}
