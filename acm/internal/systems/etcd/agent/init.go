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
//
// A peer that is cut off serves an old member list. So data is put aside only if a majority of the voters confirms the list.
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
	list, confirmed, err := askPeers(ctx, o, peers, own, dataOwner)
	if err != nil {
		o.Log.Warn("no peer returned the member list; starting without checking the data", "error", err.Error())
		return nil
	}
	return checkDataOwner(o, own, dataOwner, list, confirmed)
}

// checkDataOwner compares the data with the member list, and sets a removed member's data aside. It returns an error if the member must
// not start. own is the member's peer URL, and id is the member that wrote the data, or 0 without data.
func checkDataOwner(o InitOptions, own string, id uint64, list []listedMember, confirmed bool) error {
	if listsID(list, id) {
		return nil
	}
	listed := memberAt(list, own)
	ownerUnknown := id != 0 && !confirmed
	switch {
	case listed == nil:
		return fmt.Errorf("%s is no member at %s; it can start once it is announced: etcdctl member add %s --learner --peer-urls=%s", o.Name, own, o.Name, own)
	case ownerUnknown && listed.hasStarted():
		// The list may be older than the data, and the cluster may need this member for its majority. etcd rejects a removed member itself.
		o.Log.Warn("no majority of the voters confirms the member list; starting without checking the data", "member", hexID(id), "listed", hexID(listed.ID))
	case ownerUnknown:
		// The kubelet repeats a failed init container. It would not if etcd failed on a removed member's data.
		return fmt.Errorf("%s has the data of member %s, a peer lists the new member %s, and no majority of the voters confirms that; "+
			"start or reconnect the other members, or move %s away if its member was removed", o.Name, hexID(id), hexID(listed.ID), o.DataDir)
	case listed.hasStarted():
		return fmt.Errorf("%s (member %s) has run before and its data is gone; it must not vote again: etcdctl member remove %s, then announce it again",
			o.Name, hexID(listed.ID), hexID(listed.ID))
	case id != 0:
		former := o.DataDir + formerSuffix
		o.Log.Info("putting the data of a former member aside", "member", hexID(id), "now", hexID(listed.ID), "to", former)
		if err := os.RemoveAll(former); err != nil {
			return fmt.Errorf("making room for the data of a former member: %w", err)
		}
		if err := os.Rename(o.DataDir, former); err != nil {
			return fmt.Errorf("putting the data of a former member aside: %w", err)
		}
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
	IsLearner  bool     `json:"isLearner"`
}

func (m *listedMember) hasStarted() bool { return len(m.ClientURLs) > 0 }

// listsID reports whether the list has a member with the ID. No member has the ID 0.
func listsID(list []listedMember, id uint64) bool {
	return id != 0 && slices.ContainsFunc(list, func(m listedMember) bool { return m.ID == id })
}

// memberAt returns the member with the peer URL, or nil.
func memberAt(list []listedMember, url string) *listedMember {
	i := slices.IndexFunc(list, func(m listedMember) bool { return slices.Contains(m.PeerURLs, url) })
	if i < 0 {
		return nil
	}
	return &list[i]
}

// askPeers returns the first member list that has dataOwner, or whose member at the peer URL own a majority confirms. It retries for
// askPeersFor, since a lagging peer may not know a new member yet. It then returns the last list, unconfirmed, and prefers one with a
// member at own. It fails when no peer answers.
func askPeers(ctx context.Context, o InitOptions, peers []string, own string, dataOwner uint64) (list []listedMember, confirmed bool, err error) {
	secure, err := o.TLS.Config()
	if err != nil {
		return nil, false, err
	}
	var lastList []listedMember
	failure := errors.New("there is no other member")
	for began := o.Clock.Now(); len(peers) > 0 && o.Clock.Since(began) < askPeersFor; {
		for _, url := range peers {
			list, err = membersAt(ctx, secure, url)
			switch {
			case err != nil:
				failure = err
			case listsID(list, dataOwner):
				return list, false, nil
			case majorityConfirms(ctx, secure, list, own, dataOwner):
				return list, true, nil
			case memberAt(list, own) != nil || memberAt(lastList, own) == nil:
				lastList = list
			}
		}
		if !await.Sleep(ctx, o.Clock, statusTimeout) {
			return nil, false, ctx.Err()
		}
	}
	if lastList != nil {
		return lastList, false, nil
	}
	return nil, false, failure
}

// majorityConfirms reports whether most of the list's other voters list the same member at the peer URL own, and none lists dataOwner.
// Replacing that member takes a majority of the same voters, so peers that were cut off from the change cannot confirm an old list.
func majorityConfirms(ctx context.Context, secure *tls.Config, list []listedMember, own string, dataOwner uint64) bool {
	listed := memberAt(list, own)
	if listed == nil || len(list) > maxMembers {
		return false
	}
	var voters, agreeing int
	for _, peer := range list {
		if peer.IsLearner || peer.ID == listed.ID {
			continue
		}
		voters++
		peerList := memberListOf(ctx, secure, peer)
		if listsID(peerList, dataOwner) {
			return false
		}
		seen := memberAt(peerList, own)
		if seen != nil && seen.ID == listed.ID && seen.hasStarted() == listed.hasStarted() {
			agreeing++
		}
	}
	return agreeing > voters/2
}

// memberListOf returns the member list from the first of the peer's URLs that answers, or nil if none does.
func memberListOf(ctx context.Context, secure *tls.Config, peer listedMember) []listedMember {
	for _, url := range peer.PeerURLs {
		list, err := membersAt(ctx, secure, url)
		if err == nil {
			return list
		}
	}
	return nil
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
