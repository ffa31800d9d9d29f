package collecttest

import (
	"errors"
	"fmt"
	"maps"
	"regexp"
	"slices"
	"strings"
)

// shape is what counts of one pod's answer: a line such as `.members[].state: "ONLINE"` for each value.
type shape map[string]bool

// without lists the lines that the other shape lacks.
func (s shape) without(other shape) []string {
	return slices.DeleteFunc(slices.Sorted(maps.Keys(s)), func(line string) bool { return other[line] })
}

// differences returns nil if each pod's answer is the same as that of one recorded pod.
func (r Recordings) differences(recorded, now map[string]any) error {
	want, have := r.shapes(recorded), r.shapes(now)
	for _, pod := range slices.Sorted(maps.Keys(have)) {
		for _, other := range append([]string{pod}, slices.Sorted(maps.Keys(want))...) {
			if s, left := want[other]; left && maps.Equal(have[pod], s) {
				delete(have, pod)
				delete(want, other)
				break
			}
		}
	}
	pods, others := slices.Sorted(maps.Keys(have)), slices.Sorted(maps.Keys(want))
	if len(pods) != len(others) {
		return fmt.Errorf("there are answers of %d pods, and %d are recorded", len(now), len(recorded))
	}
	var found []error
	for i, pod := range pods {
		for _, line := range want[others[i]].without(have[pod]) {
			found = append(found, fmt.Errorf("%s no longer answers %s", pod, line))
		}
		for _, line := range have[pod].without(want[others[i]]) {
			found = append(found, fmt.Errorf("%s now answers %s", pod, line))
		}
	}
	return errors.Join(found...)
}

func (r Recordings) shapes(answers map[string]any) map[string]shape {
	shapes := map[string]shape{}
	for pod, answer := range answers {
		shapes[pod] = shape{}
		r.describe(shapes[pod], "", "", answer)
	}
	return shapes
}

// describe adds a decoded JSON value, which is at the path and in the field.
func (r Recordings) describe(s shape, path, field string, value any) {
	is := fmt.Sprint(value)
	switch v := value.(type) {
	case map[string]any:
		is = "an object"
		for key, inner := range v {
			if !slices.Contains(r.Ignored, key) {
				r.describe(s, path+"."+r.words(key), key, inner)
			}
		}
	case []any:
		is = "a list"
		for _, inner := range v {
			r.describe(s, path+"[]", field, inner)
		}
	case string:
		if !slices.Contains(r.Exact, field) {
			v = r.words(v)
		}
		is = fmt.Sprintf("%q", v)
	case float64:
		if !slices.Contains(r.Exact, field) && (v != 0 || !slices.Contains(r.NonZero, field)) {
			is = "a number"
		}
	}
	s[path+": "+is] = true
}

var (
	token = regexp.MustCompile(`[[:alnum:]]+`)
	// number matches what begins with a digit, and hexadecimal ids.
	number = regexp.MustCompile(`^(\d.*|[[:xdigit:]]{4,})$`)
	digits = regexp.MustCompile(`\d+`)
	// numbers matches a number with its sign, an address, a time, a UUID or a list, after each number in it has become a #.
	numbers = regexp.MustCompile(`-?#([-+.,:/@ ]*#)*`)
)

// words replaces the numbers and ids in a text with #.
func (r Recordings) words(text string) string {
	if r.Random != nil {
		text = r.Random.ReplaceAllString(text, "#")
	}
	text = token.ReplaceAllStringFunc(text, func(word string) string {
		switch {
		case number.MatchString(word):
			return "#"
		case word == strings.ToUpper(word): // a state, such as MongoDB's STARTUP2
			return word
		}
		return digits.ReplaceAllString(word, "#")
	})
	return numbers.ReplaceAllString(text, "#")
}
