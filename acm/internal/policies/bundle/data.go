package bundle

import (
	"encoding/json"
	"fmt"
	"math"
	"path"
	"slices"
	"strconv"
	"strings"
)

// mergeData lays every data file at the path of its folder, as OPA does, and refuses what lies outside the roots.
// The error is a Problems.
func mergeData(name string, files map[string][]byte, roots [][]string) (map[string]any, error) {
	merged := map[string]any{}
	for _, rel := range sortedKeys(files) {
		if !isData(rel) {
			continue
		}
		file := path.Join(name, rel)
		doc, err := readData(file, files[rel])
		if err != nil {
			return nil, err
		}
		at := []string{}
		if dir := path.Dir(rel); dir != "." {
			at = splitPath(dir)
		}
		obj := atPath(doc, at)
		if obj == nil {
			return nil, problemsIn(file, "want an object at the top")
		}
		if outside := outsideOf(roots, nil, obj); outside != "" {
			return nil, misplaced(file, files[rel], at, outside, roots[0])
		}
		if clash := mergeInto(merged, obj, nil); clash != "" {
			return nil, problemsIn(file, "data at %s is also given by another file", clash)
		}
	}
	return merged, nil
}

// misplaced says how to bring data under the root. What is outside is a key of the file, or one of the folders that it lies in.
func misplaced(file string, raw []byte, folder []string, outside string, root []string) Problems {
	keys, want := strings.Split(outside, "/"), strings.Join(root, "/")
	if len(keys) > len(folder) {
		return Problems{{File: file, Line: LineOf(raw, keys[len(folder):]), Message: fmt.Sprintf(
			"data at %s is not under the manifest's root %s; write: %s", outside, want, frame(root[min(len(folder), len(root)):]))}}
	}
	if strings.HasSuffix(outside, testFolderSuffix) {
		want += testFolderSuffix
	}
	return problemsIn(file, "the folder %s is not under the manifest's roots; name it %s, or remove it", outside, want)
}

// frame is the JSON around a bundle's thresholds.
func frame(root []string) string {
	text := `{"config": {"checks": ...}}`
	for _, key := range slices.Backward(root) {
		text = fmt.Sprintf("{%q: %s}", key, text)
	}
	return text
}

func outsideOf(roots [][]string, at []string, doc map[string]any) string {
	for _, k := range sortedKeys(doc) {
		here := append(append([]string{}, at...), k)
		if anyWithin(here, roots) {
			continue
		}
		below, isObject := doc[k].(map[string]any)
		if !isObject || !slices.ContainsFunc(roots, func(root []string) bool { return within(root, here) }) {
			return strings.Join(here, "/")
		}
		if outside := outsideOf(roots, here, below); outside != "" {
			return outside
		}
	}
	return ""
}

func anyWithin(p []string, roots [][]string) bool {
	return slices.ContainsFunc(roots, func(root []string) bool { return within(p, root) })
}

func mergeInto(into, from map[string]any, at []string) (clash string) {
	for _, k := range sortedKeys(from) {
		here := append(append([]string{}, at...), k)
		old, both := into[k]
		if !both {
			into[k] = from[k]
			continue
		}
		a, okA := old.(map[string]any)
		b, okB := from[k].(map[string]any)
		if !okA || !okB {
			return strings.Join(here, "/")
		}
		if clash := mergeInto(a, b, here); clash != "" {
			return clash
		}
	}
	return ""
}

// below gives the part of doc at path as a document of its own, still at that path; empty when there is nothing.
func below(doc map[string]any, at []string) map[string]any {
	if len(at) == 0 {
		return doc
	}
	child, ok := doc[at[0]].(map[string]any)
	if !ok {
		return map[string]any{}
	}
	return map[string]any{at[0]: below(child, at[1:])}
}

// objectIn gives the object at a path of decoded JSON, or nil.
func objectIn(doc any, path ...string) map[string]any {
	object, _ := doc.(map[string]any)
	for _, key := range path {
		object, _ = object[key].(map[string]any)
	}
	return object
}

// Config is data.apps.<policy>.config, or nil.
func (b *Bundle) Config() any { return objectIn(b.Data, b.Manifest.Roots[0]...)["config"] }

// eachChecks visits "checks" in the config and in each override, with its path in data.json.
func (b *Bundle) eachChecks(visit func(at string, checks map[string]any)) {
	config := objectIn(b.Config())
	visit("checks", objectIn(config, "checks"))
	overrides, _ := config["overrides"].([]any)
	for i, o := range overrides {
		visit(fmt.Sprintf("overrides[%d].checks", i), objectIn(o, "checks"))
	}
}

// wholeThresholds makes 1.0 a 1 for the library's checks, which print counts with %d. The bundle's own stay as its rules expect them.
func (b *Bundle) wholeThresholds() {
	b.eachChecks(func(_ string, checks map[string]any) {
		for name, options := range checks {
			if name != "own" {
				wholeNumbers(objectIn(options))
			}
		}
	})
}

func wholeNumbers(object map[string]any) {
	for key, value := range object {
		number, _ := value.(json.Number)
		if f, err := number.Float64(); err == nil && f == math.Trunc(f) && math.Abs(f) < 1<<53 {
			object[key] = json.Number(strconv.FormatInt(int64(f), 10))
		}
		wholeNumbers(objectIn(value))
	}
}
