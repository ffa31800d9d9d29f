package facts

import "math"

// Known returns decoded JSON without its unknown values, or nil if the whole value is unknown. In Rego null is less than any
// number, so a null would pass for a good value:
//
//	null, NaN, an infinity   absent
//	an object                without the keys whose values are absent
//	a list that holds one    absent as a whole: its length, and "every entry is ...", would be about fewer entries than there are
func Known(decoded any) any {
	switch value := decoded.(type) {
	case float64:
		if math.IsNaN(value) || math.IsInf(value, 0) {
			return nil
		}
	case map[string]any:
		// A collector may report a map again that is already published, so do not change it in place.
		known := make(map[string]any, len(value))
		for key, below := range value {
			below = Known(below)
			if below != nil {
				known[key] = below
			}
		}
		return known
	case []any:
		known := make([]any, len(value))
		for i, entry := range value {
			known[i] = Known(entry)
			if known[i] == nil {
				return nil
			}
		}
		return known
	}
	return decoded
}
