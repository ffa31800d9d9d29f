package server

import (
	"context"
	"slices"

	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/credentials"
	"google.golang.org/grpc/peer"
	"google.golang.org/grpc/status"
)

// allow is nil, or PermissionDenied with what to change.
func (s *Server) allow(names []string, cluster, namespace string, evaluate bool) error {
	if s.o.Access == nil {
		return nil
	}
	if err := s.o.Access.Check(names, cluster, namespace, evaluate); err != nil {
		return status.Error(codes.PermissionDenied, err.Error())
	}
	return nil
}

// namesOf gives every name in the certificate that the caller has shown; none without TLS.
func namesOf(ctx context.Context) []string {
	p, ok := peer.FromContext(ctx)
	if !ok {
		return nil
	}
	shown, ok := p.AuthInfo.(credentials.TLSInfo)
	if !ok || len(shown.State.PeerCertificates) == 0 {
		return nil
	}
	c := shown.State.PeerCertificates[0]
	names := slices.Concat(c.DNSNames, c.EmailAddresses)
	for _, u := range c.URIs {
		names = append(names, u.String())
	}
	if c.Subject.CommonName != "" && !slices.Contains(names, c.Subject.CommonName) {
		names = append(names, c.Subject.CommonName)
	}
	return names
}
