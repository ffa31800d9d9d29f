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

// mergeData merges all data files, each at the path of its folder, as OPA does. It rejects data outside the roots. The error is a
// Problems.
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
		obj := nestAtPath(doc, at)
		if obj == nil {
			return nil, problemsIn(file, "want an object at the top")
		}
		if outside := firstPathOutside(roots, nil, obj); outside != "" {
			return nil, misplacedDataProblem(file, files[rel], at, outside, roots[0])
		}
		if clash := mergeInto(merged, obj, nil); clash != "" {
			return nil, problemsIn(file, "data at %s is also given by another file", clash)
		}
	}
	return merged, nil
}

// misplacedDataProblem returns the problem for data outside the roots, with how to move it. outside is the path of a key in the file, or
// of a folder that the file lies in.
func misplacedDataProblem(file string, raw []byte, folder []string, outside string, root []string) Problems {
	keys := strings.Split(outside, "/")
	want := strings.Join(root, "/")
	if len(keys) > len(folder) {
		return Problems{{File: file, Line: LineOf(raw, keys[len(folder):]), Message: fmt.Sprintf(
			"data at %s is not under the manifest's root %s; write: %s", outside, want, exampleDataJSON(root[min(len(folder), len(root)):]))}}
	}
	if strings.HasSuffix(outside, testFolderSuffix) {
		want += testFolderSuffix
	}
	return problemsIn(file, "the folder %s is not under the manifest's roots; name it %s, or remove it", outside, want)
}

// exampleDataJSON returns the JSON that must surround a bundle's thresholds, for a message.
func exampleDataJSON(root []string) string {
	text := `{"config": {"checks": ...}}`
	for _, key := range slices.Backward(root) {
		text = fmt.Sprintf("{%q: %s}", key, text)
	}
	return text
}

// firstPathOutside returns the first path in doc that is not under a root, or "". at is the path of doc.
func firstPathOutside(roots [][]string, at []string, doc map[string]any) string {
	for _, k := range sortedKeys(doc) {
		here := append(append([]string{}, at...), k)
		if isUnderAnyRoot(here, roots) {
			continue
		}
		below, isObject := doc[k].(map[string]any)
		if !isObject || !slices.ContainsFunc(roots, func(root []string) bool { return isAtOrUnder(root, here) }) {
			return strings.Join(here, "/")
		}
		if outside := firstPathOutside(roots, here, below); outside != "" {
			return outside
		}
	}
	return ""
}

// isUnderAnyRoot reports whether the path lies at or under one of the roots.
func isUnderAnyRoot(p []string, roots [][]string) bool {
	return slices.ContainsFunc(roots, func(root []string) bool { return isAtOrUnder(p, root) })
}

// mergeInto merges objects recursively. It returns the first path at which both sides have a value that is not an object, or "".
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

// subtreeAt returns a document that has only the part of doc at a path, still at that path. It has no values if nothing is there.
func subtreeAt(doc map[string]any, at []string) map[string]any {
	if len(at) == 0 {
		return doc
	}
	child, ok := doc[at[0]].(map[string]any)
	if !ok {
		return map[string]any{}
	}
	return map[string]any{at[0]: subtreeAt(child, at[1:])}
}

// objectIn returns the object at a path of decoded JSON, or nil.
func objectIn(doc any, path ...string) map[string]any {
	object, _ := doc.(map[string]any)
	for _, key := range path {
		object, _ = object[key].(map[string]any)
	}
	return object
}

// Config returns data.apps.<policy>.config, or nil.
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

// normalizeThresholds turns 1.0 into 1 for the library's checks, which print counts with %d. The bundle's own thresholds stay as its
// rules expect them.
func (b *Bundle) normalizeThresholds() {
	b.eachChecks(func(_ string, checks map[string]any) {
		for name, options := range checks {
			if name != "own" {
				normalizeIntegers(objectIn(options))
			}
		}
	})
}

// normalizeIntegers rewrites each number without a fraction as an integer, recursively and in place.
func normalizeIntegers(object map[string]any) {
	for key, value := range object {
		number, _ := value.(json.Number)
		f, err := number.Float64()
		isInteger := err == nil && f == math.Trunc(f) && math.Abs(f) < 1<<53
		if isInteger {
			object[key] = json.Number(strconv.FormatInt(int64(f), 10))
		}
		normalizeIntegers(objectIn(value))
	}
}
