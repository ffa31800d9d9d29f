package access

import (
	"fmt"
	"os"
	"sync"

	"github.com/go-logr/logr"
)

// File is a file of clients whose edits count from the next call on. Safe for concurrent use.
type File struct {
	path string
	log  logr.Logger

	mu      sync.Mutex
	read    os.FileInfo
	clients Clients
	problem string
}

// Open reads the file for the first time, which must succeed. Later the last good content stays in force while the file
// cannot be used, and the log says why.
func Open(path string, log logr.Logger) (*File, error) {
	f := &File{path: path, log: log}
	if err := f.refresh(); err != nil {
		return nil, err
	}
	return f, nil
}

// Check is Clients.Check of what the file holds now.
func (f *File) Check(names []string, cluster, namespace string, evaluate bool) error {
	return f.now().Check(names, cluster, namespace, evaluate)
}

// Problem says why the file's current content is refused. It is empty while that content is in force.
func (f *File) Problem() string {
	f.now()
	f.mu.Lock()
	defer f.mu.Unlock()
	return f.problem
}

func (f *File) now() Clients {
	f.mu.Lock()
	defer f.mu.Unlock()
	problem := ""
	if err := f.refresh(); err != nil {
		problem = err.Error()
		if problem != f.problem {
			f.log.Error(err, "the last good clients stay in force")
		}
	}
	f.problem = problem
	return f.clients
}

// refresh reads the file if it was replaced or written since the last good read.
func (f *File) refresh() error {
	found, err := os.Stat(f.path)
	if err != nil {
		return fmt.Errorf("reading the clients: %w", err)
	}
	if f.read != nil && os.SameFile(f.read, found) && f.read.ModTime().Equal(found.ModTime()) && f.read.Size() == found.Size() {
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
	f.read, f.clients = found, clients
	return nil
}
