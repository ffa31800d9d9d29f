package main

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"net/http"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"github.com/spf13/cobra"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/runtime/schema"

	"assent.dev/assent/operator/internal/plugin/change"
)

// filenames are -f and -R. They mean what they mean to kubectl apply (FilenameParam in k8s.io/cli-runtime).
type filenames struct {
	names     []string
	recursive bool
}

func (f *filenames) flags(cmd *cobra.Command, usage string) {
	cmd.Flags().StringSliceVarP(&f.names, "filename", "f", nil, usage)
	cmd.Flags().BoolVarP(&f.recursive, "recursive", "R", false, "read the folders within a folder too")
	complete(cmd, "filename", files)
}

// manifests reads the sets of all files, in order.
func (f filenames) manifests(ctx context.Context, stdin io.Reader) ([]*unstructured.Unstructured, error) {
	if len(f.names) == 0 {
		return nil, errors.New("-f: name a file, or - for standard input")
	}
	all, err := f.objects(ctx, stdin, change.SetKinds)
	if err == nil && len(all) == 0 {
		return nil, fmt.Errorf("-f %s: has no StatefulSet and no LiStatefulSet", strings.Join(f.names, ","))
	}
	return all, err
}

// objects reads those of some kinds from all files, in order.
func (f filenames) objects(ctx context.Context, stdin io.Reader, kinds []schema.GroupVersionKind) (all []*unstructured.Unstructured, err error) {
	for _, name := range f.names {
		files, err := f.expand(name)
		if err != nil {
			return nil, fmt.Errorf("-f %s: %w", name, err)
		}
		for _, file := range files {
			sets, err := manifestsOf(ctx, file, stdin, kinds)
			if err != nil {
				return nil, fmt.Errorf("-f %s: %w", file, err)
			}
			all = append(all, sets...)
		}
	}
	return all, nil
}

// expand gives the files of a folder or a pattern. Any other name stands for itself.
func (f filenames) expand(name string) (files []string, err error) {
	paths := []string{name}
	if name == "-" || isURL(name) {
		return paths, nil
	}
	if _, missing := os.Stat(name); missing != nil {
		if paths, err = filepath.Glob(name); err != nil || len(paths) == 0 {
			return nil, missing
		}
	}
	for _, top := range paths {
		err = errors.Join(err, filepath.WalkDir(top, func(path string, d fs.DirEntry, err error) error {
			switch {
			case err != nil:
			case d.IsDir() && path != top && !f.recursive:
				return fs.SkipDir
			case !d.IsDir() && (path == top || slices.Contains([]string{".json", ".yaml", ".yml"}, filepath.Ext(path))):
				files = append(files, path)
			}
			return err
		}))
	}
	return files, err
}

func isURL(name string) bool {
	return strings.HasPrefix(name, "http://") || strings.HasPrefix(name, "https://")
}

func manifestsOf(ctx context.Context, name string, stdin io.Reader, kinds []schema.GroupVersionKind) ([]*unstructured.Unstructured, error) {
	switch {
	case name == "-":
		return change.Manifests(stdin, kinds)
	case isURL(name):
		return manifestsAt(ctx, name, kinds)
	}
	file, err := os.Open(name)
	if err != nil {
		return nil, err
	}
	defer file.Close()
	return change.Manifests(file, kinds)
}

func manifestsAt(ctx context.Context, url string, kinds []schema.GroupVersionKind) ([]*unstructured.Unstructured, error) {
	request, err := http.NewRequestWithContext(ctx, http.MethodGet, url, nil)
	if err != nil {
		return nil, err
	}
	response, err := http.DefaultClient.Do(request)
	if err != nil {
		return nil, err
	}
	defer response.Body.Close()
	if response.StatusCode != http.StatusOK {
		return nil, fmt.Errorf("the server answers with status %d", response.StatusCode)
	}
	return change.Manifests(response.Body, kinds)
}

// lastOfEach drops a manifest if a later one is for the same set: kubectl apply leaves what the later one says.
func lastOfEach(all []*unstructured.Unstructured, namespace string) []*unstructured.Unstructured {
	key := func(m *unstructured.Unstructured) [3]string {
		return [3]string{m.GetKind(), cmp.Or(m.GetNamespace(), namespace), m.GetName()}
	}
	last := map[[3]string]*unstructured.Unstructured{}
	for _, m := range all {
		last[key(m)] = m
	}
	return slices.DeleteFunc(all, func(m *unstructured.Unstructured) bool { return last[key(m)] != m })
}
