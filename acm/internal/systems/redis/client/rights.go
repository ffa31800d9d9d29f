package client

import (
	"context"
	"errors"
	"fmt"
	"strings"

	goredis "github.com/redis/go-redis/v9"
)

// Refused says whether the server has answered a command with an error. After any other error, the command may still run.
func Refused(err error) bool {
	_, is := errors.AsType[goredis.Error](err)
	return is
}

// MayCall finds out whether the login may run a command, and changes nothing. The call must have an invalid argument. Redis checks
// the command's name and the ACL first (server.c, processCommand), so only a command that may run objects to that argument.
// ACL DRYRUN would need a further right.
func MayCall(ctx context.Context, c *Client, invalid ...any) error {
	err := c.Do(ctx, invalid...).Err()
	if Refused(err) && strings.HasPrefix(err.Error(), "ERR ") && !strings.HasPrefix(strings.ToLower(err.Error()), "err unknown command") {
		return nil
	}
	if err == nil {
		err = errors.New("it accepts an invalid argument")
	}
	return fmt.Errorf("nothing was changed, since the login cannot run %v at %s: %w", invalid[0], c.Options().Addr, err)
}
