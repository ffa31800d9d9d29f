package kafka

import (
	"fmt"

	"assent.dev/assent/acm/internal/model/credentials"
	"assent.dev/assent/acm/internal/model/facts"
	"assent.dev/assent/acm/internal/systems/common/ask"
)

const securityAnnotation = "assent.dev/kafka-security"

// listener is where a node is asked, and what that wants to see: controllers often want something else than brokers do.
type listener struct {
	address string
	// security is one of Kafka's names (security.protocol); empty for whatever there are credentials for.
	security string
}

func (c *Collector) listener(p *facts.Pod) listener {
	return listener{ask.Address(p, portAnnotation, c.port), p.Annotations[securityAnnotation]}
}

// shows says whether a listener wants TLS, and whether it wants a login.
func (l listener) shows(secrets credentials.Folder) (encrypted, login bool, err error) {
	switch l.security {
	case "":
		return secrets.TLS() != (credentials.Files{}), true, nil
	case "PLAINTEXT":
		return false, false, nil
	case "SSL":
		return true, false, nil
	case "SASL_PLAINTEXT":
		return false, true, nil
	case "SASL_SSL":
		return true, true, nil
	}
	return false, false, fmt.Errorf("the pod's annotation %s is %q; write PLAINTEXT, SSL, SASL_PLAINTEXT or SASL_SSL", securityAnnotation, l.security)
}
