package facts

import "math"

// Known is what of decoded JSON somebody knows; nil when nothing is. In Rego null is less than any number, so a null
// would pass for a good value:
//
//	null, NaN, an infinity   absent
//	an object                without the keys whose values are absent
//	a list that holds one    absent as a whole: its length, and "every entry is ...", would be about fewer entries than there are
func Known(said any) any {
	switch value := said.(type) {
	case float64:
		if math.IsNaN(value) || math.IsInf(value, 0) {
			return nil
		}
	case map[string]any:
		// What is published already may be said again, so it is not changed in place.
		known := make(map[string]any, len(value))
		for key, below := range value {
			if below = Known(below); below != nil {
				known[key] = below
			}
		}
		return known
	case []any:
		known := make([]any, len(value))
		for i, entry := range value {
			if known[i] = Known(entry); known[i] == nil {
				return nil
			}
		}
		return known
	}
	return said
}
