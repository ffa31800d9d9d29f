package agent

import (
	"context"
	"crypto/tls"
	"errors"
	"fmt"
	"log/slog"
	"os"
	"slices"
	"strconv"
	"strings"
	"time"

	"k8s.io/utils/clock"

	"assent.dev/assent/acm/internal/model/credentials"
	"assent.dev/assent/acm/internal/process/await"
	"assent.dev/assent/acm/internal/systems/common/agent"
	"assent.dev/assent/acm/internal/systems/common/web"
)

// askPeersFor is how long Init keeps asking the peers for the member list.
const askPeersFor = 10 * time.Second

// formerSuffix is appended to the data directory's name to set a former member's data aside.
const formerSuffix = ".former"

// InitOptions of a check before a member starts. All fields but TLS are needed.
type InitOptions struct {
	// PodInfo is the downward API file with the Pod's annotations. Name is the member's.
	PodInfo, Name string
	// DataDir as etcd gets it. It may not exist.
	DataDir string
	// TLS files for the peers.
	TLS   credentials.Files
	Clock clock.Clock
	Log   *slog.Logger
}

// Init checks whether the data that a new member finds belongs to it. PVCs outlive a removed member.
//
//	the data is a removed member's           put it aside: etcd would refuse to start
//	the member has run, its data is gone     error: it would vote again on what it has forgotten
//	no cluster is named, or no peer answers  start as it is
func Init(ctx context.Context, o InitOptions) error {
	all, err := agent.Annotations(o.PodInfo)
	if err != nil {
		return err
	}
	if all["initial-cluster-state"] != "existing" {
		return nil
	}
	own, peers := splitInitialCluster(all["initial-cluster"], o.Name)
	if own == "" {
		return fmt.Errorf("annotation %sinitial-cluster does not name %s", agent.Prefix, o.Name)
	}
	dataOwner, err := memberIDOfData(o.DataDir)
	if err != nil {
		return err
	}
	list, err := askPeers(ctx, o, peers, func(m listedMember) bool { return m.ID == dataOwner || slices.Contains(m.PeerURLs, own) })
	if err != nil {
		o.Log.Warn("no peer returned the member list; starting without checking the data", "error", err.Error())
		return nil
	}
	return checkDataOwner(o, own, dataOwner, list)
}

// checkDataOwner compares the data with the member list, and sets a removed member's data aside. It returns an error if the member must
// not start. own is the member's peer URL, and id is the member that wrote the data, or 0 without data.
func checkDataOwner(o InitOptions, own string, id uint64, list []listedMember) error {
	if id != 0 && slices.ContainsFunc(list, func(m listedMember) bool { return m.ID == id }) {
		return nil
	}
	i := slices.IndexFunc(list, func(m listedMember) bool { return slices.Contains(m.PeerURLs, own) })
	switch {
	case i < 0:
		return fmt.Errorf("%s is no member at %s; it can start once it is announced: etcdctl member add %s --learner --peer-urls=%s", o.Name, own, o.Name, own)
	case id != 0:
		former := o.DataDir + formerSuffix
		o.Log.Info("putting the data of a former member aside", "member", hexID(id), "now", hexID(list[i].ID), "to", former)
		if err := os.RemoveAll(former); err != nil {
			return fmt.Errorf("making room for the data of a former member: %w", err)
		}
		if err := os.Rename(o.DataDir, former); err != nil {
			return fmt.Errorf("putting the data of a former member aside: %w", err)
		}
	case len(list[i].ClientURLs) > 0:
		return fmt.Errorf("%s (member %s) has run before and its data is gone; it must not vote again: etcdctl member remove %s, then announce it again",
			o.Name, hexID(list[i].ID), hexID(list[i].ID))
	}
	return nil
}

func hexID(id uint64) string { return strconv.FormatUint(id, 16) }

// splitInitialCluster parses "a=http://...,b=http://..." into the peer URL of the named member and those of the others.
func splitInitialCluster(cluster, name string) (own string, peers []string) {
	for entry := range strings.SplitSeq(cluster, ",") {
		member, url, _ := strings.Cut(entry, "=")
		switch {
		case url == "":
		case member == name:
			own = url
		default:
			peers = append(peers, url)
		}
	}
	return own, peers
}

// listedMember is an entry of the list that etcd serves to its peers at /members.
type listedMember struct {
	ID         uint64   `json:"id"`
	PeerURLs   []string `json:"peerURLs"`
	ClientURLs []string `json:"clientURLs"`
}

// askPeers returns the first member list with a member for which isOwnMember is true. It retries for askPeersFor, since a
// lagging peer may not know a new member yet, and then returns the last list that it got. It fails when no peer answers.
func askPeers(ctx context.Context, o InitOptions, peers []string, isOwnMember func(listedMember) bool) ([]listedMember, error) {
	secure, err := o.TLS.Config()
	if err != nil {
		return nil, err
	}
	var otherList []listedMember
	failure := errors.New("there is no other member")
	for began := o.Clock.Now(); len(peers) > 0 && o.Clock.Since(began) < askPeersFor; {
		for _, url := range peers {
			list, err := membersAt(ctx, secure, url)
			switch {
			case err != nil:
				failure = err
			case slices.ContainsFunc(list, isOwnMember):
				return list, nil
			default:
				otherList = list
			}
		}
		if !await.Sleep(ctx, o.Clock, statusTimeout) {
			return nil, ctx.Err()
		}
	}
	if otherList != nil {
		return otherList, nil
	}
	return nil, failure
}

// membersAt reads the member list from a peer URL.
func membersAt(ctx context.Context, secure *tls.Config, url string) ([]listedMember, error) {
	ctx, cancel := context.WithTimeout(ctx, statusTimeout)
	defer cancel()
	var list []listedMember
	if err := web.GetSmall(ctx, strings.TrimSuffix(url, "/")+"/members", secure, &list); err != nil {
		return nil, fmt.Errorf("asking %s for the members: %w", url, err)
	}
	return list, nil
}
