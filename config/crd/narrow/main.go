// Command narrow rewrites the CRDs that controller-gen has written, so that they admit only what the Go types can decode.
// No marker could: the API server ignores "format: int32", and markers do not reach into Kubernetes' own types.
package main

import (
	"log"
	"math"
	"os"

	"sigs.k8s.io/yaml"
)

const (
	// quantity allows only a whole exponent and few digits, since the time and memory for parsing grow with the value.
	quantity = `^(\+|-)?([0-9]{1,32}(\.[0-9]{0,32})?|\.[0-9]{1,32})([KMGTPE]i|[numkMGTPE]|[eE](\+|-)?[0-9]{1,2})?$`
	// The format date-time checks the numbers of the date and the time. It also takes lower case, any separator before the
	// fraction, and any offset. Go does not.
	seconds = `^[0-9]{4}-[0-9]{2}-[0-9]{2}T[0-9]{2}:[0-9]{2}:[0-9]{2}`
	zone    = `(Z|[+-]([01][0-9]|2[0-3]):[0-5][0-9])$`
)

// microTimes are the fields of type MicroTime, which has exactly six decimals.
var microTimes = map[string]bool{"takenDownAt": true, "refusedAt": true}

func main() {
	for _, file := range os.Args[1:] {
		if err := rewriteCRD(file); err != nil {
			log.Fatalf("%s: %v", file, err)
		}
	}
}

func rewriteCRD(file string) error {
	text, err := os.ReadFile(file)
	if err != nil {
		return err
	}
	var crd any
	if err := yaml.Unmarshal(text, &crd); err != nil {
		return err
	}
	narrowAll(crd, false)
	text, err = yaml.Marshal(crd)
	if err != nil {
		return err
	}
	return os.WriteFile(file, append([]byte("---\n"), text...), 0o644)
}

// narrowAll narrows every schema within value. micro is true below a field of type MicroTime.
func narrowAll(value any, micro bool) {
	switch v := value.(type) {
	case []any:
		for _, item := range v {
			narrowAll(item, micro)
		}
	case map[string]any:
		narrowSchema(v, micro)
		for name, field := range v {
			narrowAll(field, micro || microTimes[name])
		}
	}
}

// narrowSchema adds the bounds or the pattern of the schema's Go type.
func narrowSchema(schema map[string]any, micro bool) {
	intOrString := schema["x-kubernetes-int-or-string"] == true
	switch {
	case intOrString && schema["pattern"] != nil:
		schema["pattern"] = quantity
	case intOrString, schema["format"] == "int32":
		for bound, value := range map[string]int{"minimum": math.MinInt32, "maximum": math.MaxInt32} {
			if schema[bound] == nil {
				schema[bound] = value
			}
		}
	case schema["format"] == "date-time" && micro:
		schema["pattern"] = seconds + `\.[0-9]{6}` + zone
	case schema["format"] == "date-time":
		schema["pattern"] = seconds + `(\.[0-9]+)?` + zone
	}
}
