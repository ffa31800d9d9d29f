// Package acmrequest is what the operator asks an ACM and what it understands of the answer. It is plain data.
package acmrequest
