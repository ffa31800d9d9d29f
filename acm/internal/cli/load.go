package cli

import (
	"context"
	"fmt"
	"time"

	"assent.dev/assent/acm/internal/model/decision"
	"assent.dev/assent/acm/internal/policies/bundle"
	"assent.dev/assent/acm/internal/policies/engine"
)

// newGate is the load gate with the library that is built in: one for serve, eval and test, so that they agree.
func newGate(budget time.Duration) (bundle.Gate, error) {
	library, err := bundle.BuiltInLibrary()
	if err != nil {
		return bundle.Gate{}, err
	}
	return engine.Gate(library, budget), nil
}

// onlyFolder finds the one bundle at a path.
func onlyFolder(dir string) (bundle.Folder, error) {
	found, err := bundle.Folders(dir)
	if err != nil {
		return bundle.Folder{}, err
	}
	if len(found) != 1 {
		return bundle.Folder{}, fmt.Errorf("%s: found %d bundles, want one", dir, len(found))
	}
	return found[0], nil
}

// loadAny loads the one bundle or Policy at a path, and gives the name by which sets choose it.
func loadAny(ctx context.Context, gate bundle.Gate, at string) (*bundle.Loaded, string, error) {
	if !isPolicyFile(at) {
		loaded, err := loadFolder(ctx, gate, at)
		if err != nil {
			return nil, "", err
		}
		return loaded, loaded.Bundle.Manifest.Policy, nil
	}
	p, err := onlyPolicy(at)
	if err != nil {
		return nil, "", err
	}
	loaded, _, err := loadObject(ctx, gate, at, p)
	return loaded, p.Name, invalid(err)
}

func loadFolder(ctx context.Context, gate bundle.Gate, dir string) (*bundle.Loaded, error) {
	folder, err := onlyFolder(dir)
	if err != nil {
		return nil, err
	}
	content, err := bundle.Read(folder)
	if err != nil {
		return nil, invalid(err)
	}
	loaded, _, err := gate.Load(ctx, content)
	return loaded, invalid(err)
}

func invalid(err error) error {
	if err == nil {
		return nil
	}
	return fmt.Errorf("%s: %w", decision.CodeBundleInvalid, err)
}
