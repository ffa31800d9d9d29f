package unknownfields

import (
	"fmt"
	"maps"
	"reflect"
	"regexp"
	"slices"
	"strings"

	"k8s.io/apimachinery/pkg/api/resource"
)

// To parse or compare a quantity takes time and memory by its value: 1e999999999 has a billion digits. The CRDs have like bounds
// for the quantities that they know of (config/crd/narrow).
const (
	maxExponentDigits = 2
	maxQuantityDigits = 65
)

// hugeQuantity matches the beginning of a JSON string that is beyond those bounds. Quantity's UnmarshalJSON trims spaces, and reads no escapes.
// A JSON number has passed through the API server as an int64 or a float64.
var hugeQuantity = regexp.MustCompile(fmt.Sprintf(`"[^"0-9A-Za-z]*([0-9.]*[eE][+-]?[0-9]{%d}|[0-9.]{%d})`, maxExponentDigits+1, maxQuantityDigits+1))

// CheckQuantities returns an error if decoded JSON has a huge quantity where the type t has a Quantity. Other strings may look like one.
func CheckQuantities(written any, t reflect.Type) error {
	if path, found := findHugeQuantity(written, t); found {
		return fmt.Errorf("%s: write a quantity of at most %d digits, with an exponent of at most %d digits",
			strings.TrimPrefix(path, "."), maxQuantityDigits, maxExponentDigits)
	}
	return nil
}

// findHugeQuantity returns the path of the first huge quantity in decoded JSON that is meant for the type t.
func findHugeQuantity(written any, t reflect.Type) (path string, found bool) {
	for t.Kind() == reflect.Pointer {
		t = t.Elem()
	}
	switch v := written.(type) {
	case string:
		return "", t == reflect.TypeFor[resource.Quantity]() && hugeQuantity.MatchString(`"`+v)
	case []any:
		for i := 0; i < len(v) && t.Kind() == reflect.Slice; i++ {
			if path, found := findHugeQuantity(v[i], t.Elem()); found {
				return fmt.Sprintf("[%d]%s", i, path), true
			}
		}
	case map[string]any:
		for _, name := range slices.Sorted(maps.Keys(v)) {
			if path, found := findHugeQuantity(v[name], memberType(t, name)); found {
				return "." + name + path, true
			}
		}
	}
	return "", false
}

// memberType returns the type of a JSON object's member, or any if t has no such member. It ignores case, as encoding/json does.
func memberType(t reflect.Type, name string) reflect.Type {
	none := reflect.TypeFor[any]()
	if t.Kind() == reflect.Map {
		return t.Elem()
	}
	for i := 0; t.Kind() == reflect.Struct && i < t.NumField(); i++ {
		f := t.Field(i)
		tag, _, _ := strings.Cut(f.Tag.Get("json"), ",")
		if tag != "" && strings.EqualFold(tag, name) {
			return f.Type
		}
		if tag == "" && f.Anonymous && memberType(f.Type, name) != none {
			return memberType(f.Type, name)
		}
	}
	return none
}
