//go:build integration

package main

// requireOwnCertificates runs the manual's commands by which a person issues the certificates.
func (c *cluster) requireOwnCertificates() {
	c.dir = c.t.TempDir()
	c.must(commandsIn(c.t, "operate/security.md", "Use your own certificates", 1)[0])
	c.must(`for name in assent-acm assent-operator; do for purpose in sslserver sslclient; do
		kubectl get secret $name-tls -n assent-system -o jsonpath='{.data.tls\.crt}' | base64 -d |
			openssl verify -CAfile ca.crt -purpose $purpose -verify_hostname $name.assent-system.svc
	done; done`)
}
