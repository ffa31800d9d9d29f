// Package names checks that identifiers use the words of Kubernetes, and not the project's former private ones.
package names
