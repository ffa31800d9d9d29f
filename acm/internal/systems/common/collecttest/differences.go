package collecttest

import (
	"errors"
	"fmt"
	"maps"
	"regexp"
	"slices"
	"strings"
)

// shape is the part of one pod's answer that is compared. It has a line such as `.members[].state: "ONLINE"` for each value.
type shape map[string]bool

// linesNotIn lists the lines that the other shape lacks.
func (s shape) linesNotIn(other shape) []string {
	return slices.DeleteFunc(slices.Sorted(maps.Keys(s)), func(line string) bool { return other[line] })
}

// diffAnswers returns nil if each pod's answer has the shape of one recorded pod's, and otherwise an error that lists the differences.
func (r Recordings) diffAnswers(recorded, now map[string]any) error {
	want, have := r.shapesByPod(recorded), r.shapesByPod(now)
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
		for _, line := range want[others[i]].linesNotIn(have[pod]) {
			found = append(found, fmt.Errorf("%s no longer answers %s", pod, line))
		}
		for _, line := range have[pod].linesNotIn(want[others[i]]) {
			found = append(found, fmt.Errorf("%s now answers %s", pod, line))
		}
	}
	return errors.Join(found...)
}

func (r Recordings) shapesByPod(answers map[string]any) map[string]shape {
	shapes := map[string]shape{}
	for pod, answer := range answers {
		shapes[pod] = shape{}
		r.addToShape(shapes[pod], "", "", answer)
	}
	return shapes
}

// addToShape adds the lines for a decoded JSON value to s. The value is at path, and field is the key of its nearest enclosing field.
func (r Recordings) addToShape(s shape, path, field string, value any) {
	is := fmt.Sprint(value)
	switch v := value.(type) {
	case map[string]any:
		is = "an object"
		for key, inner := range v {
			if !slices.Contains(r.Ignored, key) {
				r.addToShape(s, path+"."+r.maskNumbers(key), key, inner)
			}
		}
	case []any:
		is = "a list"
		for _, inner := range v {
			r.addToShape(s, path+"[]", field, inner)
		}
	case string:
		if !slices.Contains(r.Exact, field) {
			v = r.maskNumbers(v)
		}
		is = fmt.Sprintf("%q", v)
	case float64:
		isExact := slices.Contains(r.Exact, field)
		isRelevantZero := v == 0 && slices.Contains(r.NonZero, field)
		if !isExact && !isRelevantZero {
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

// maskNumbers replaces the numbers and ids in a text with #.
func (r Recordings) maskNumbers(text string) string {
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
