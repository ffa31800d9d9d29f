package metrics

import "sync"

const (
	// maxCodes is how many different reason codes get a label value of their own.
	maxCodes = 200
	// maxCodeLength is in bytes. Prometheus may be set to drop a whole scrape for one long label (label_value_length_limit).
	maxCodeLength = 128
	// otherCode stands for the reason codes beyond these limits.
	otherCode = "other"
)

// codes bounds a label whose values come from bundles. The zero value is ready. Safe for concurrent use.
type codes struct {
	mu   sync.Mutex
	seen map[string]bool
}

// labelValue returns the code, or otherCode if the code is too long or there are too many.
func (c *codes) labelValue(code string) string {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.seen[code] {
		return code
	}
	if len(c.seen) >= maxCodes || len(code) > maxCodeLength {
		return otherCode
	}
	if c.seen == nil {
		c.seen = map[string]bool{}
	}
	c.seen[code] = true
	return code
}
