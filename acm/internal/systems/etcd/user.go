package etcd

import (
	"context"
	"errors"
	"fmt"
	"sync"

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	"go.etcd.io/etcd/api/v3/v3rpc/rpctypes"
	"google.golang.org/grpc"
	"google.golang.org/grpc/metadata"

	"assent.dev/assent/acm/internal/model/credentials"
)

// user logs in on one connection. With authentication on, etcd since 3.5.28 and 3.6 reports status and members only to
// its users (server, api/v3rpc/auth.go, requireAuthInfo). Any user will do. A token is reused while it is valid,
// because issuing one needs a majority.
type user struct {
	secrets credentials.Folder
	mu      sync.Mutex
	token   string
}

// call is a grpc.UnaryClientInterceptor: a call that wants a user is made again with one.
func (u *user) call(ctx context.Context, method string, request, reply any, conn *grpc.ClientConn, invoke grpc.UnaryInvoker, options ...grpc.CallOption) error {
	if method == pb.Auth_Authenticate_FullMethodName {
		return invoke(ctx, method, request, reply, conn, options...) // renew makes it, and holds the lock
	}
	u.mu.Lock()
	token := u.token
	u.mu.Unlock()
	err := invoke(with(ctx, token), method, request, reply, conn, options...)
	if !wantsUser(err) {
		return err
	}
	if token, err = u.renew(ctx, token, conn); err != nil {
		return err
	}
	return invoke(with(ctx, token), method, request, reply, conn, options...)
}

func with(ctx context.Context, token string) context.Context {
	if token == "" {
		return ctx
	}
	return metadata.AppendToOutgoingContext(ctx, rpctypes.TokenFieldNameGRPC, token)
}

// wantsUser says whether the token is missing, unknown to the member, or older than a change of the users.
func wantsUser(err error) bool {
	told := rpctypes.Error(err)
	return errors.Is(told, rpctypes.ErrUserEmpty) || errors.Is(told, rpctypes.ErrInvalidAuthToken) || errors.Is(told, rpctypes.ErrAuthOldRevision)
}

// renew gives a token that is newer than the one that was refused.
func (u *user) renew(ctx context.Context, refused string, conn *grpc.ClientConn) (string, error) {
	u.mu.Lock()
	defer u.mu.Unlock()
	if u.token != refused {
		return u.token, nil
	}
	name, password, err := u.secrets.Login("")
	if err != nil {
		return "", err
	}
	if name == "" {
		return "", errors.New("etcd tells this only to its users: name them in a Policy's spec.connection, or put username and password into the application's folder of --secrets")
	}
	answer, err := pb.NewAuthClient(conn).Authenticate(ctx, &pb.AuthenticateRequest{Name: name, Password: password})
	if err != nil {
		return "", fmt.Errorf("logging in to etcd as %s: %w", name, err)
	}
	u.token = answer.GetToken()
	return u.token, nil
}
