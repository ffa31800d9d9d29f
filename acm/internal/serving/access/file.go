package access

import (
	"fmt"
	"os"
	"sync"

	"github.com/go-logr/logr"
)

// File is a file of clients. An edit applies from the next call on. Safe for concurrent use.
type File struct {
	path string
	log  logr.Logger

	mu       sync.Mutex
	lastRead os.FileInfo
	clients  Clients
	problem  string
}

// Open reads the file for the first time, which must succeed. Later the last good content stays in force while the file
// cannot be used, and the log says why.
func Open(path string, log logr.Logger) (*File, error) {
	f := &File{path: path, log: log}
	if err := f.reloadIfChanged(); err != nil {
		return nil, err
	}
	return f, nil
}

// Check calls Clients.Check with the file's current content.
func (f *File) Check(names []string, cluster, namespace string, evaluate bool) error {
	return f.currentClients().Check(names, cluster, namespace, evaluate)
}

// Problem returns why the file's current content is refused. It is empty while that content is in force.
func (f *File) Problem() string {
	f.currentClients() // updates f.problem
	f.mu.Lock()
	defer f.mu.Unlock()
	return f.problem
}

// currentClients reloads the file if it has changed, and returns the last good content. It logs each new problem once.
func (f *File) currentClients() Clients {
	f.mu.Lock()
	defer f.mu.Unlock()
	problem := ""
	if err := f.reloadIfChanged(); err != nil {
		problem = err.Error()
		if problem != f.problem {
			f.log.Error(err, "the last good clients stay in force")
		}
	}
	f.problem = problem
	return f.clients
}

// reloadIfChanged reads the file if it was replaced or written since the last good read.
func (f *File) reloadIfChanged() error {
	found, err := os.Stat(f.path)
	if err != nil {
		return fmt.Errorf("reading the clients: %w", err)
	}
	if f.lastRead != nil && isUnchanged(f.lastRead, found) {
		return nil
	}
	text, err := os.ReadFile(f.path)
	if err != nil {
		return fmt.Errorf("reading the clients: %w", err)
	}
	clients, err := Parse(text)
	if err != nil {
		return fmt.Errorf("reading the clients in %s: %w", f.path, err)
	}
	f.lastRead = found
	f.clients = clients
	return nil
}

func isUnchanged(before, now os.FileInfo) bool {
	return os.SameFile(before, now) && before.ModTime().Equal(now.ModTime()) && before.Size() == now.Size()
}
