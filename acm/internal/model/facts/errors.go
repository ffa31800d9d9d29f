package facts

import "regexp"

var refusedLogin = regexp.MustCompile(`(?i)authentication[ _]?failed|unable to authenticate|WRONGPASS|NOAUTH|invalid password|access denied for user|answers 401`)

// RefusesLogin reports whether the cause of an unknown fact is a database's error for a refused login.
func RefusesLogin(cause string) bool { return cause != "" && refusedLogin.MatchString(cause) }

// tooManyClients matches the errors of PostgreSQL (53300), MySQL and MariaDB (1040, 1203, 1226), and Redis.
var tooManyClients = regexp.MustCompile(`(?i)SQLSTATE 53300|too many connections|max_user_connections|max number of clients`)

// HasTooManyClients reports whether the cause of an unknown fact says that all of the server's connections are taken.
func HasTooManyClients(cause string) bool { return cause != "" && tooManyClients.MatchString(cause) }

// failingDisk matches the texts of strerror for ENOSPC, EDQUOT, EIO and EROFS, which servers pass on.
// It also matches the errors of PostgreSQL (53100), MySQL (1021) and HTTP (507).
var failingDisk = regexp.MustCompile(
	`(?i)no space left on device|disk quota exceeded|input/output error|read-only file system|SQLSTATE 53100|disk (is )?full|answers 507`)

// NamesDiskError reports whether the cause of an unknown fact says that the server's disk is full or fails.
func NamesDiskError(cause string) bool { return cause != "" && failingDisk.MatchString(cause) }
