// Package acm asks Application Cluster Managers over gRPC. It is the only package of the operator that knows the
// protocol: what goes out and comes in are model/acmrequest's types.
//
// Client.Ask never blocks. Each application has at most one request under way, and a newer one replaces it. An answer to the
// older one is dropped, as is every answer after the deadline.
package acm
