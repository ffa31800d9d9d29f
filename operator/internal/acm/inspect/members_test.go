package inspect

import (
	"testing"

	"github.com/stretchr/testify/require"
	"google.golang.org/protobuf/encoding/protojson"

	acmv1 "assent.dev/assent/proto/acm/v1"
)

func TestAMemberIsUnresponsiveOnlyBesideAHealthyOne(t *testing.T) {
	const healthy, late, refused = `{"healthy": true}`, `{"unknown": {"healthy": "no answer within 1s"}}`, `{"unknown": {"healthy": "wrong password"}}`
	for _, c := range []struct{ own, other, want string }{
		{late, healthy, RoleUnresponsive},
		{late, late, ""},
		{late, refused, ""},
		{refused, healthy, RoleUnresponsive},
		{`{"healthy": false}`, late, RoleUnhealthy},
	} {
		response := &acmv1.GetApplicationResponse{}
		text := `{"facts": {"pods": {"db-0": {"ready": true}, "db-1": {}}, "members": {"db-0": ` + c.own + `, "db-1": ` + c.other + `}}}`
		require.NoError(t, protojson.Unmarshal([]byte(text), response))
		require.Equal(t, c.want, membersOf(response)["db-0"].Role, text)
	}
}
