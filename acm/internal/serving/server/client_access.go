package server

import (
	"context"
	"slices"

	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/credentials"
	"google.golang.org/grpc/peer"
	"google.golang.org/grpc/status"
)

// checkAccess returns PermissionDenied, with what to change, unless a client with these names may read the namespace. With evaluate,
// the client must also not be read-only.
func (s *Server) checkAccess(names []string, cluster, namespace string, evaluate bool) error {
	if s.o.Access == nil {
		return nil
	}
	if err := s.o.Access.Check(names, cluster, namespace, evaluate); err != nil {
		return status.Error(codes.PermissionDenied, err.Error())
	}
	return nil
}

// clientNames returns every name in the caller's certificate. It returns none without TLS.
func clientNames(ctx context.Context) []string {
	p, ok := peer.FromContext(ctx)
	if !ok {
		return nil
	}
	tlsInfo, ok := p.AuthInfo.(credentials.TLSInfo)
	if !ok || len(tlsInfo.State.PeerCertificates) == 0 {
		return nil
	}
	c := tlsInfo.State.PeerCertificates[0]
	names := slices.Concat(c.DNSNames, c.EmailAddresses)
	for _, u := range c.URIs {
		names = append(names, u.String())
	}
	if c.Subject.CommonName != "" && !slices.Contains(names, c.Subject.CommonName) {
		names = append(names, c.Subject.CommonName)
	}
	return names
}
