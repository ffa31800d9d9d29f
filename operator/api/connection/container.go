package connection

import (
	"path"
	"regexp"
	"slices"
	"strings"

	corev1 "k8s.io/api/core/v1"
)

const filePrefix = "file:"

// reference is a text that Kubernetes replaces with a variable.
var reference = regexp.MustCompile(`^\$\(([-.\w]+)\)$`)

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

// setting is what a container's spec says about a source.
type setting struct {
	Value
	// unknown: the container gets a value that the spec does not tell. Text is then at most an expression for it.
	unknown bool
	// mounted: the source is the path of the Secret's key.
	mounted bool
	// unset is the variable that would have the value. It is not in env, so only envFrom can give it.
	unset string
}

func (s setting) known() (Value, bool) {
	if s.unknown {
		return Value{}, false
	}
	return s.Value, s.Value != Value{}
}

// content is that of the file at a path. A file that is in no Secret, such as one that Vault writes, cannot be had.
func (s setting) content() setting {
	if s.mounted {
		return s
	}
	return setting{unknown: true}
}

// value finds a source, but not through envFrom.
func (c container) value(s Source) (Value, bool) { return c.lookup(s).known() }

func (c container) lookup(s Source) setting {
	name := string(s)
	if name == "" {
		return setting{}
	}
	if end, isFile := strings.CutPrefix(name, filePrefix); isFile {
		v, _ := c.fileEnding(end)
		return setting{Value: v}
	}
	if strings.HasPrefix(name, "--") {
		found, _ := c.flag(name)
		return found
	}
	found, at := c.variable(name, len(c.Env)), c.variable(name+"_FILE", len(c.Env))
	if _, there := found.known(); !there && (at.unknown || at.Value != Value{}) {
		return at.content()
	}
	return found
}

// variable looks among the first so many. The last of one name wins, and $(NAME) means an earlier one (Kubernetes, EnvVar.value).
func (c container) variable(name string, among int) setting {
	for i, e := range slices.Backward(c.Env[:among]) {
		switch {
		case e.Name != name:
		case e.ValueFrom == nil:
			return c.text(e.Value, i)
		case e.ValueFrom.SecretKeyRef != nil:
			return setting{Value: Value{Secret: e.ValueFrom.SecretKeyRef.Name, Key: e.ValueFrom.SecretKeyRef.Key}}
		default:
			return setting{unknown: true}
		}
	}
	return setting{unset: name}
}

// text is what a variable or an argument stands for.
func (c container) text(text string, among int) setting {
	if name := reference.FindStringSubmatch(text); name != nil {
		found := c.variable(name[1], among)
		found.unknown = found.unknown || found.unset != ""
		return found
	}
	if strings.Contains(text, "$(") {
		return setting{Value: Value{Text: text}, unknown: true}
	}
	if v, mounted := c.fileAt(text); mounted {
		return setting{Value: v, mounted: true}
	}
	return setting{Value: Value{Text: text}}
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
