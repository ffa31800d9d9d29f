package connection

import (
	"path"
	"slices"
	"strings"

	corev1 "k8s.io/api/core/v1"
)

const filePrefix = "file:"

// container is one of a pod's, with the pod's volumes.
type container struct {
	*corev1.Container
	volumes []corev1.Volume
}

// containersOf has init containers last: some charts give only them the password, to write it into a file.
func containersOf(spec *corev1.PodSpec) (all []container) {
	for _, list := range [][]corev1.Container{spec.Containers, spec.InitContainers} {
		for i := range list {
			all = append(all, container{&list[i], spec.Volumes})
		}
	}
	return all
}

// value finds a source, but not through envFrom.
func (c container) value(s Source) (Value, bool) {
	name := string(s)
	if end, isFile := strings.CutPrefix(name, filePrefix); isFile {
		return c.fileEnding(end)
	}
	if strings.HasPrefix(name, "--") {
		return c.text(c.flag(name), len(c.Env))
	}
	if v, there := c.variable(name, len(c.Env)); there || name == "" {
		return v, there
	}
	// A file that is in no Secret, such as one that Vault writes, cannot be had.
	for _, e := range slices.Backward(c.Env) {
		if e.Name == name+"_FILE" {
			return c.fileAt(e.Value)
		}
	}
	return Value{}, false
}

// variable looks among the first so many. The last of one name wins, and $(NAME) means an earlier one (Kubernetes, EnvVar.value).
func (c container) variable(name string, among int) (Value, bool) {
	for i, e := range slices.Backward(c.Env[:among]) {
		switch {
		case e.Name != name:
		case e.ValueFrom == nil:
			return c.text(e.Value, i)
		case e.ValueFrom.SecretKeyRef != nil:
			return Value{Secret: e.ValueFrom.SecretKeyRef.Name, Key: e.ValueFrom.SecretKeyRef.Key}, true
		default:
			return Value{}, false
		}
	}
	return Value{}, false
}

// text is what a variable or an argument stands for.
func (c container) text(text string, among int) (Value, bool) {
	if inner, refers := strings.CutPrefix(text, "$("); refers && strings.Index(inner, ")") == len(inner)-1 {
		return c.variable(strings.TrimSuffix(inner, ")"), among)
	}
	if v, mounted := c.fileAt(text); mounted {
		return v, true
	}
	return Value{Text: text}, text != ""
}

// flag is the value of --name=VALUE or --name VALUE, also within a script.
func (c container) flag(name string) string {
	words := strings.Fields(strings.Join(slices.Concat(c.Command, c.Args), " "))
	for i, word := range words {
		if value, is := strings.CutPrefix(word, name+"="); is {
			return strings.Trim(value, `"'`)
		}
		if word == name && i+1 < len(words) {
			return strings.Trim(words[i+1], `"'`)
		}
	}
	return ""
}

// file is a Secret's key at a path. Without a key it is a folder with all keys.
type file struct{ path, secret, key string }

func (c container) files() (all []file) {
	for _, m := range c.VolumeMounts {
		at := slices.IndexFunc(c.volumes, func(v corev1.Volume) bool { return v.Name == m.Name })
		if at < 0 {
			continue
		}
		for _, f := range filesOf(&c.volumes[at]) {
			switch below, within := strings.CutPrefix(f.path+"/", path.Clean(m.SubPath)+"/"); {
			case m.SubPath == "":
				all = append(all, file{path.Join(m.MountPath, f.path), f.secret, f.key})
			case f.key == "":
				all = append(all, file{path.Clean(m.MountPath), f.secret, m.SubPath})
			case within:
				all = append(all, file{path.Join(m.MountPath, below), f.secret, f.key})
			}
		}
	}
	return all
}

// filesOf have paths within the volume.
func filesOf(v *corev1.Volume) (all []file) {
	add := func(secret string, items []corev1.KeyToPath) {
		if len(items) == 0 {
			all = append(all, file{secret: secret})
		}
		for _, item := range items {
			all = append(all, file{path.Clean(item.Path), secret, item.Key})
		}
	}
	if v.Secret != nil {
		add(v.Secret.SecretName, v.Secret.Items)
	}
	if v.Projected != nil {
		for _, s := range v.Projected.Sources {
			if s.Secret != nil {
				add(s.Secret.Name, s.Secret.Items)
			}
		}
	}
	return all
}

func (c container) fileAt(at string) (Value, bool) {
	if !path.IsAbs(at) {
		return Value{}, false
	}
	return c.file(path.Clean(at), func(have, want string) bool { return have == want })
}

func (c container) fileEnding(source string) (Value, bool) {
	end, other, _ := strings.Cut(source, "#")
	v, there := c.file("/"+end, strings.HasSuffix)
	if there && other != "" {
		v.Key = other
	}
	return v, there
}

// file prefers a file that is named to a folder that may have it.
func (c container) file(want string, fits func(have, want string) bool) (Value, bool) {
	all := c.files()
	if at := slices.IndexFunc(all, func(f file) bool { return f.key != "" && fits(f.path, want) }); at >= 0 {
		return Value{Secret: all[at].secret, Key: all[at].key}, true
	}
	if at := slices.IndexFunc(all, func(f file) bool { return f.key == "" && fits(f.path, path.Dir(want)) }); at >= 0 {
		return Value{Secret: all[at].secret, Key: path.Base(want)}, true
	}
	return Value{}, false
}
