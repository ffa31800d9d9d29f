package kube

import (
	"context"
	"fmt"

	"sigs.k8s.io/controller-runtime/pkg/client"
)

// Object is a pointer to T that is an API object.
type Object[T any] interface {
	*T
	client.Object
}

// ByName reads the named objects live, at most parallel at once, and returns them in the given order. One that does not exist is left
// out. A live list of a resource without recent changes can take 100 ms, while the API server waits for etcd to confirm that nothing
// has changed. Reads by name do not wait.
func ByName[T any, P Object[T]](ctx context.Context, live client.Reader, parallel int, keys []client.ObjectKey) ([]T, error) {
	found := make([]*T, len(keys))
	err := Each(len(keys), parallel, func(i int) error {
		o := new(T)
		err := live.Get(ctx, keys[i], P(o))
		if err == nil {
			found[i] = o
		}
		return client.IgnoreNotFound(err)
	})
	if err != nil {
		return nil, fmt.Errorf("reading %T by name: %w", new(T), err)
	}
	list := make([]T, 0, len(keys))
	for _, o := range found {
		if o != nil {
			list = append(list, *o)
		}
	}
	return list, nil
}

// Objects returns a pointer to each item of a list.
func Objects[T any, P Object[T]](list []T) []client.Object {
	all := make([]client.Object, len(list))
	for i := range list {
		all[i] = P(&list[i])
	}
	return all
}

// Keys returns the names of a list's objects.
func Keys[T any, P Object[T]](list []T) []client.ObjectKey {
	keys := make([]client.ObjectKey, len(list))
	for i := range list {
		keys[i] = client.ObjectKeyFromObject(P(&list[i]))
	}
	return keys
}

// Same reports whether two lists of one namespace have the same versions of the same objects, in any order.
func Same[T any, P Object[T]](a, b []T) bool {
	versions := make(map[string]string, len(a))
	for i := range a {
		versions[P(&a[i]).GetName()] = P(&a[i]).GetResourceVersion()
	}
	for i := range b {
		if versions[P(&b[i]).GetName()] != P(&b[i]).GetResourceVersion() {
			return false
		}
	}
	return len(a) == len(b)
}
