// Package certificate keeps a CA in one Secret that all replicas share, and what it signs: the certificates of
// the webhooks, of the ACM, and of the ACM's clients. It needs no cert-manager and no restart.
//
// OPA's cert-controller does not fit: it delivers certificates through a mounted Secret, which can take minutes, and replaces the CA
// and the certificate at once. Here a new CA is trusted before it signs.
package certificate
