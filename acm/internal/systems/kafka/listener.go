package kafka

import (
	"fmt"

	"assent.dev/assent/acm/internal/model/credentials"
	"assent.dev/assent/acm/internal/model/facts"
	"assent.dev/assent/acm/internal/systems/common/ask"
)

const securityAnnotation = "assent.dev/kafka-security"

// listener is a node's address and security protocol. Controllers often use another protocol than brokers.
type listener struct {
	address string
	// security is a value of Kafka's security.protocol. If it is empty, the available credentials decide.
	security string
}

func (c *Collector) listenerOf(p *facts.Pod) listener {
	return listener{ask.Address(p, portAnnotation, c.port), p.Annotations[securityAnnotation]}
}

// securityNeeds reports whether the listener needs TLS, and whether it needs a login.
func (l listener) securityNeeds(secrets credentials.Folder) (encrypted, login bool, err error) {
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
