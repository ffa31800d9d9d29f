package client

import (
	"context"
	"errors"
	"fmt"
	"strings"

	goredis "github.com/redis/go-redis/v9"
)

// IsServerError reports whether the server has answered a command with an error. After any other error, the command may still run.
func IsServerError(err error) bool {
	_, is := errors.AsType[goredis.Error](err)
	return is
}

// MayCall returns nil if the login may run a command, and changes nothing. The call must have an invalid argument. Redis checks
// the command's name and the ACL first (server.c, processCommand), so only a permitted command fails because of that argument.
// ACL DRYRUN would need a further right.
func MayCall(ctx context.Context, c *Client, invalid ...any) error {
	err := c.Do(ctx, invalid...).Err()
	if IsServerError(err) {
		text := err.Error()
		isUnknownCommand := strings.HasPrefix(strings.ToLower(text), "err unknown command")
		if strings.HasPrefix(text, "ERR ") && !isUnknownCommand {
			return nil
		}
	}
	if err == nil {
		err = errors.New("it accepts an invalid argument")
	}
	return fmt.Errorf("nothing was changed, since the login cannot run %v at %s: %w", invalid[0], c.Options().Addr, err)
}
