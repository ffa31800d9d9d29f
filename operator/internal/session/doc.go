// Package session is one leadership term: the Lease that it holds, and the approvals that it may still act on.
// Each term starts with no approvals, on purpose: those of an earlier term are void, and its records are in the API objects.
package session
