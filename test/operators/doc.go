// Package operators runs other projects' operators, and guards what they own as docs/operators.md says.
// Its tests have the build tag operators: make test-operators.
package operators
