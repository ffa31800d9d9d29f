package storage

import (
	"cmp"

	"assent.dev/assent/operator/api/v1alpha1"
)

// This file has the migrations: it reads what versions before 0.1.0 have stored.

// allTemplatePVCs is LocalPVCs for a status that has nodeLocal and no localClaims.
func allTemplatePVCs(s *v1alpha1.StatefulPod) []string {
	var names []string
	for i := range s.Spec.Claims {
		names = append(names, v1alpha1.ClaimName(s.Spec.Claims[i].Name, cmp.Or(s.Spec.ClaimsFrom, s.Name)))
	}
	return names
}
