package compile

import (
	"encoding/json"
	"fmt"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/open-policy-agent/opa/v1/ast"

	"assent.dev/assent/acm/internal/policies/bundle"
)

// thresholdType converts a decoded JSON value to the type that the shipped rules need. A correct value is returned as it is.
// If no conversion exists, the error says what is wanted.
type thresholdType func(given any) (any, error)

// shippedThresholds returns the type of each threshold under checks.own of a shipped bundle.
func shippedThresholds(policy string) map[string]thresholdType {
	types := map[string]thresholdType{}
	for name, value := range bundle.ShippedBundles()[policy].OwnThresholds {
		if convert := typeOfThreshold(name, value); convert != nil {
			types[name] = convert
		}
	}
	return types
}

// typeOfThreshold returns a threshold's type, by its name and its default. A number's name ends with its unit.
// It returns nil for a text or a list that it does not know.
func typeOfThreshold(name string, value any) thresholdType {
	_, isNumber := value.(float64)
	_, isSwitch := value.(bool)
	switch {
	case isNumber && strings.HasSuffix(name, "_bytes"):
		return asBytes
	case isNumber && strings.HasSuffix(name, "_seconds"):
		return asSeconds
	case isNumber:
		return asCount
	case isSwitch:
		return asConsent
	case name == "tiers":
		return asListOf(nodeRoles...)
	case name == "prepare":
		return asListOf("member.add", "member.remove", "leader.transfer")
	case name == "peer_url":
		return asPeerURL
	}
	return nil
}

// nodeRoles are the built-in roles of Elasticsearch and OpenSearch.
var nodeRoles = []string{
	"data_frozen", "data_cold", "data_warm", "data_hot", "data_content", "data", "warm", "search",
	"master", "cluster_manager", "voting_only", "ingest", "ml", "transform", "remote_cluster_client",
}

var (
	asBytes   = asNumber("a number of bytes", parseQuantity)
	asCount   = asNumber("a number", parseQuantity)
	asSeconds = asNumber("a number of seconds", parseSeconds)
)

// asNumber returns the type of a number that is not negative. parse converts a text.
func asNumber(want string, parse func(string) (float64, bool)) thresholdType {
	return func(given any) (any, error) {
		switch v := given.(type) {
		case json.Number:
			if !strings.HasPrefix(v.String(), "-") {
				return v, nil
			}
		case string:
			if n, ok := parse(v); ok {
				return json.Number(strconv.FormatFloat(n, 'f', -1, 64)), nil
			}
		}
		return nil, fmt.Errorf("%s, want %s, 0 or more", ShortJSON(given), want)
	}
}

var numberWithSuffix = regexp.MustCompile(`^(\d{1,18}(?:\.\d+)?)([A-Za-z]*)$`)

// quantitySuffixes are those of Kubernetes. m is left out: who writes 10m means minutes or megabytes, and not 0.01.
var quantitySuffixes = map[string]float64{
	"": 1, "k": 1e3, "M": 1e6, "G": 1e9, "T": 1e12, "Ki": 1 << 10, "Mi": 1 << 20, "Gi": 1 << 30, "Ti": 1 << 40,
}

func parseQuantity(text string) (float64, bool) {
	parts := numberWithSuffix.FindStringSubmatch(text)
	if parts == nil {
		return 0, false
	}
	n, err := strconv.ParseFloat(parts[1], 64)
	factor, known := quantitySuffixes[parts[2]]
	return n * factor, known && err == nil
}

func parseSeconds(text string) (float64, bool) {
	if _, err := strconv.ParseFloat(text, 64); err == nil {
		text += "s"
	}
	duration, err := time.ParseDuration(text)
	return duration.Seconds(), err == nil && duration >= 0
}

// asListOf returns the type of a list whose entries are among the known ones. The list may be empty.
func asListOf(known ...string) thresholdType {
	return func(given any) (any, error) {
		list, isList := given.([]any)
		if !isList {
			return nil, fmt.Errorf("%s, want a list of %s", ShortJSON(given), strings.Join(known, ", "))
		}
		for _, entry := range list {
			if name := fmt.Sprintf("%.80s", fmt.Sprint(entry)); !slices.Contains(known, name) {
				return nil, fmt.Errorf("no entry is called %s", bundle.Suggest(name, known))
			}
		}
		return given, nil
	}
}

var peerURLPlaceholders = []string{"{pod}", "{set}", "{namespace}", "{index}", "{number}", "{incarnation}"}

func asPeerURL(given any) (any, error) {
	url, _ := given.(string)
	for _, placeholder := range peerURLPlaceholders {
		url = strings.ReplaceAll(url, placeholder, "")
	}
	if !strings.Contains(url, "://") || strings.ContainsAny(url, "{}") {
		return nil, fmt.Errorf("%s, want a URL with a scheme, and no other placeholders than %s", ShortJSON(given), strings.Join(peerURLPlaceholders, ", "))
	}
	return given, nil
}

// asConsent is the type of a switch that turns a protection off. Only the boolean true does that.
func asConsent(given any) (any, error) { return given == true, nil }

// ShortJSON formats a decoded JSON value for a message.
func ShortJSON(value any) string {
	text, _ := json.Marshal(value) //nolint:errcheck // it was JSON
	return fmt.Sprintf("%.80s", text)
}

// TypeWords names Rego's types in messages.
var TypeWords = map[string]string{
	"string": "text", "number": "a number", "boolean": "true or false", "array": "a list", "object": "an object", "set": "a set", "null": "empty",
}

// TypeOfJSON returns the name of a decoded JSON value's type in Rego.
func TypeOfJSON(value any) string {
	switch value.(type) { // A collection may be large.
	case map[string]any:
		return "object"
	case []any:
		return "array"
	}
	return ast.ValueName(ast.MustInterfaceToValue(value))
}
