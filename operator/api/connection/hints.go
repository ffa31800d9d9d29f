// Package connection reads in a pod's spec how its database is reached. A bundle's manifest says what to look for. The ACM logs in
// by it, and kubectl assent scan recognizes systems by it.
//
// It serves this project and is no public API: its names may change in any release.
package connection

import (
	"errors"
	"fmt"
	"slices"

	"k8s.io/apimachinery/pkg/util/intstr"
)

// Hints are metadata.assent.connection of a manifest: what the charts and operators of one system call things.
type Hints struct {
	// Images are words. The bundle fits an image if the last part of the image's name has one of them.
	Images []string `json:"images,omitempty"`
	// Signs tell apart the bundles for one image. One of them is a word in the name of an image, a container, a port or a variable,
	// or in an argument. A number is a container's port, and NAME=VALUE a variable. Case does not count, nor does what is switched
	// off. A bundle without signs is for what no other one fits.
	Signs []string `json:"signs,omitempty"`
	// Unless are signs of a pod that has the image and is no member, such as mongos.
	Unless []string `json:"unless,omitempty"`
	// Cluster are variables that have the same value in all sets of one cluster.
	Cluster []string `json:"cluster,omitempty"`
	// Ports are numbers and names of container ports, by the key of a Policy's connection.ports. The first that a pod has counts.
	Ports map[string][]intstr.IntOrString `json:"ports,omitempty"`
	// Logins are the places where a pod may have a password. They are tried in order.
	Logins []Login `json:"logins,omitempty"`
	// TLS lists the places where a pod may have certificates. They are tried in order.
	TLS []TLS `json:"tls,omitempty"`
	// ImageCA is for an image that encrypts with certificates of its own.
	ImageCA *ImageCA `json:"image_ca,omitempty"`
	// NeedsLogin: by default the system tells nothing without a password.
	NeedsLogin bool `json:"needs_login,omitempty"`
	// Caveats are what a pod's spec suggests and cannot settle. kubectl assent scan prints them.
	Caveats []Caveat `json:"caveats,omitempty"`
}

// Caveat counts for a pod with If, as in TLS, or with one of Signs, and with none of Unless.
type Caveat struct {
	// If makes the caveat apply to a pod that has this switched on, as in tls.
	If Source `json:"if,omitempty"`
	// Signs make the caveat apply to a pod that has one of them.
	Signs []string `json:"signs,omitempty"`
	// Unless are signs that rule the caveat out.
	Unless []string `json:"unless,omitempty"`
	// Text is what kubectl assent scan prints.
	Text string `json:"text"`
}

// ImageCA counts for a pod with one of Signs, and none of Unless.
type ImageCA struct {
	// Signs recognize a pod with such an image. One of them is enough.
	Signs []string `json:"signs"`
	// Unless are signs that rule a pod out.
	Unless []string `json:"unless,omitempty"`
	FileCA
}

// FileCA is a CA in a container's file, where the ACM cannot read it.
type FileCA struct {
	// Path is the CA's file in the container.
	Path string `json:"path"`
	// ServerName is the name in the members' certificates, if that is no Service's.
	ServerName string `json:"server_name,omitempty"`
}

// Source names a place in a container:
//
//	NAME            the variable NAME, else NAME_FILE. It has a text, a Secret's key, or a path in a Secret's volume
//	--flag          the same, as an argument of the container, in a variable *_FLAGS or *_ARGS, or in a probe
//	file:DIR/NAME   the file of a Secret's volume whose path ends so
//	file:NAME#KEY   another key of that file's Secret
type Source string

// Login is one way in which a pod has a password.
type Login struct {
	// Password says where the pod has the password. Required.
	Password Source `json:"password"`
	// UserFrom says where the pod has the username.
	UserFrom Source `json:"user_from,omitempty"`
	// User is the username, unless user_from gives one.
	User string `json:"user,omitempty"`
	// List says that username and password are comma-separated lists, whose first entries count.
	List bool `json:"list,omitempty"`
	// Sentinel says that this is the login of Redis' Sentinels.
	Sentinel bool `json:"sentinel,omitempty"`
}

// TLS is one way in which a pod has certificates.
type TLS struct {
	// If is a variable that is true, yes, on or an https URL, a flag that is not switched off, or SOURCE=VALUE.
	// Without it, the CA turns TLS on.
	If Source `json:"if,omitempty"`
	// CA says where the pod has the CA certificate. Required.
	CA Source `json:"ca"`
	// Cert says where the pod has a client certificate, for servers that ask for one.
	Cert Source `json:"cert,omitempty"`
	// Key says where the pod has the key of cert.
	Key Source `json:"key,omitempty"`
}

// Check returns an error for a hint that could never fit. Nil hints are valid.
func (h *Hints) Check() error {
	if h == nil {
		return nil
	}
	if at := slices.IndexFunc(h.Logins, func(l Login) bool { return l.Password == "" }); at >= 0 {
		return fmt.Errorf("logins[%d].password: missing; want a variable such as REDIS_PASSWORD", at)
	}
	if at := slices.IndexFunc(h.TLS, func(t TLS) bool { return t.CA == "" || (t.Cert == "") != (t.Key == "") }); at >= 0 {
		return fmt.Errorf("tls[%d]: want ca, and cert only with key", at)
	}
	if slices.Contains(slices.Concat(h.Images, h.Signs, h.Unless), "") {
		return errors.New("images, signs: an empty word would fit every pod; remove it")
	}
	return nil
}

// Port returns the first of a key's ports that a pod has among its named ones, or 0.
func (h *Hints) Port(key string, named map[string]int) int {
	for _, want := range h.Ports[key] {
		for name, number := range named {
			if want.StrVal == name || want.IntValue() == number {
				return number
			}
		}
	}
	return 0
}
