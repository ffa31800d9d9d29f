// Package certificate keeps a CA in one Secret that all replicas share, and what it signs: the certificates of
// the webhooks, of the ACM, and of the ACM's clients. It needs no cert-manager and no restart.
package certificate
