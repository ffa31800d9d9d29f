// Package client talks to MySQL and MariaDB servers, for collectors and agents: the connection, and what a member of a
// replication group says of itself.
package client

import (
	"cmp"
	"database/sql"
	"errors"
	"net"

	"github.com/go-sql-driver/mysql"

	"assent.dev/assent/acm/internal/model/credentials"
)

// defaultUser asks where no Secret names anybody.
const defaultUser = "assent"

// DB is a connection to one server, for a few statements.
type DB struct {
	*sql.DB
	connector *connector
}

// Why is the error of a statement, or the limit that the server's reply has passed.
func (db *DB) Why(err error) error {
	if refused := db.connector.refused.Load(); err != nil && refused != nil {
		return *refused
	}
	return err
}

// Open prepares a connection to one server, with the login and the certificates of the folder. The caller closes it.
func Open(address string, secrets credentials.Folder, namespace string) (*DB, error) {
	config := mysql.NewConfig()
	config.Net, config.Addr, config.Logger = "tcp", address, &mysql.NopLogger{}
	// Statements such as START GROUP_REPLICATION cannot be prepared. The driver quotes their arguments.
	config.InterpolateParams = true
	secrets = secrets.To(address)
	user, password, err1 := secrets.Login("")
	secure, err2 := secrets.TLS().Config()
	if err := errors.Join(err1, err2); err != nil {
		return nil, err
	}
	config.User, config.Passwd = cmp.Or(user, defaultUser), password
	if host, _, err := net.SplitHostPort(address); err == nil && secure != nil {
		config.TLS = credentials.For(secure, host, namespace)
	}
	c := &connector{config: config, found: secrets.Given != nil && secrets.Given.Found}
	return &DB{sql.OpenDB(c), c}, nil
}
