// Package acmrequest defines the operator's requests to an ACM, and the parts of the answers that it uses. It is plain data.
package acmrequest
