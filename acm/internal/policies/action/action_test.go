package action

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"strconv"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/runtime"
	"sigs.k8s.io/yaml"

	"assent.dev/assent/acm/internal/facts/httpjson"
	"assent.dev/assent/acm/internal/model/credentials"
	"assent.dev/assent/acm/internal/model/decision"
	"assent.dev/assent/acm/internal/model/facts"
	"assent.dev/assent/acm/internal/process/sandbox"
	"assent.dev/assent/operator/api/v1alpha1"
)

// TestMain lets this binary be the child process that evaluates successWhen.
func TestMain(m *testing.M) {
	sandbox.Serve(map[string]sandbox.Handler{httpjson.MappingHandler: httpjson.ServeMapping})
	m.Run()
}

// fixture routes pod db-0 and Service pd to a server that answers /NNN with that status, and echoes the credentials.
type fixture struct {
	target Target
	spec   v1alpha1.PolicySpec
	record v1alpha1.ActionRecord
	got    chan string
}

func newFixture(t *testing.T, action, parameters string) *fixture {
	f := &fixture{got: make(chan string, 8)}
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		body, err := io.ReadAll(r.Body)
		if err != nil {
			return
		}
		f.got <- strings.TrimSpace(fmt.Sprintf("%s %s %s%s", r.Method, r.RequestURI, r.Header.Get("X-Pod"), body))
		if r.URL.Path == "/hang" {
			<-r.Context().Done()
		} else if r.URL.Path == "/echo" {
			fmt.Fprintf(w, "%s", body)
		} else if code, err := strconv.Atoi(r.URL.Path[1:]); err == nil {
			w.Header().Set("Location", "/200")
			http.Error(w, r.Header.Get("Authorization"), code)
		}
	}))
	t.Cleanup(server.Close)
	route := func(_ context.Context, address string) (string, error) {
		if address != "127.0.0.1:80" && address != "pd.shop.svc:80" {
			return "", errors.New("out of reach")
		}
		return server.Listener.Addr().String(), nil
	}
	f.target = Target{
		Application: decision.ApplicationRef{Namespace: "shop", Name: "db"},
		Credentials: credentials.Folder{Given: &credentials.Given{Items: map[string]string{"token": "s3cret"}, Route: route}},
		Pods:        map[string]*facts.Pod{"db-0": {IP: "127.0.0.1", Ports: map[string]int{"admin": 80}}},
	}
	a := f.declare(t, action)
	f.record = v1alpha1.ActionRecord{
		Need: v1alpha1.Need{Action: "x", Subject: "db-0", Parameters: &runtime.RawExtension{Raw: []byte("{" + parameters + "}")}}, Digest: a.Digest(), Undo: a.Undo,
	}
	return f
}

func (f *fixture) declare(t *testing.T, action string) *v1alpha1.Action {
	f.spec.Actions = nil
	require.NoError(t, yaml.UnmarshalStrict([]byte("[{need: x, "+action+"}]"), &f.spec.Actions))
	return &f.spec.Actions[0]
}

func (f *fixture) requireRun(t *testing.T, sent, failure string) {
	t.Helper()
	if _, err := Run(t.Context(), &f.spec, f.target, &f.record); failure == "" {
		require.NoError(t, err)
	} else {
		require.ErrorContains(t, err, failure)
	}
	var got []string
	for len(f.got) > 0 {
		got = append(got, <-f.got)
	}
	require.Equal(t, sent, strings.Join(got, "; "))
}

func TestRun(t *testing.T) {
	for name, c := range map[string]struct{ call, parameters, sent, failure string }{
		"named port":          {`port: admin, path: /202, headers: {X-Pod: "{subject}"}`, ``, "POST /202 db-0", ""},
		"token in a header":   {`port: 80, path: /202, headers: {X-Pod: "{token}"}`, ``, "POST /202 s3cret", ""},
		"no token by a value": {`port: 80, path: /202, headers: {X-Pod: "{parameters.a}"}`, `"a": "{token}"`, "POST /202 {token}", ""},
		"service":             {`method: PUT, url: "http://pd.{namespace}.svc/{application}"`, ``, "PUT /db", ""},
		"accepted status":     {`port: 80, path: /404, accept: [404]`, ``, "POST /404", ""},
		"echoed token":        {`port: 80, path: /500`, ``, "POST /500", "answers 500 Internal Server Error: Bearer ***"},
		"redirect":            {`port: 80, path: /307`, ``, "POST /307", "answers 307"},
		"out of reach":        {`url: "http://pd.bank.svc/"`, ``, "", "out of reach"},
		"unknown port":        {`port: web, path: /`, ``, "", `no port named "web"`},
		"missing parameter":   {`port: 80, path: "/{parameters.a}"`, ``, "", "no such parameter"},
		"text in a URL":       {`port: 80, path: "/{parameters.a}?b={parameters.a}"`, `"a": "/ &#"`, "POST /%2F%20%26%23?b=%2F%20%26%23", ""},
		"dot segment":         {`port: 80, path: "/a/{parameters.a}"`, `"a": ".."`, "", "cannot be part of a URL"},
		"list in a URL":       {`port: 80, path: "/{parameters.a}"`, `"a": [1]`, "", "is a list or an object"},
		"text in a host":      {`url: "http://{parameters.a}.x/"`, `"a": "pd.shop.svc/"`, "", "cannot be part of a host"},
		"line in a header":    {`port: 80, path: /, headers: {X-Pod: "{parameters.a}"}`, `"a": "1\r\nB: 2"`, "", "is not a valid header"},
		"text in a body":      {`port: 80, path: /, body: {a: ["x{parameters.a}"]}`, `"a": "\"{subject}"`, `POST / {"a":["x\"{subject}"]}`, ""},
		"number stays whole":  {`port: 80, path: "/s{parameters.a}", body: {a: "{parameters.a}"}`, `"a": 123456789`, `POST /s123456789 {"a":123456789}`, ""},
	} {
		t.Run(name, func(t *testing.T) { newFixture(t, "call: {"+c.call+"}", c.parameters).requireRun(t, c.sent, c.failure) })
	}
	const call = "call: {port: 80, path: /do}"
	t.Run("timeout", func(t *testing.T) {
		f := newFixture(t, "call: {port: 80, path: /hang, timeoutSeconds: 1}", "")
		_, err := Run(t.Context(), &f.spec, f.target, &f.record)
		require.ErrorContains(t, err, "no answer within 1s")
	})
	t.Run("foreign subject", func(t *testing.T) {
		f := newFixture(t, call, "")
		f.record.Need.Subject = "other-0"
		f.requireRun(t, "", "is not a running pod of db")
	})
	t.Run("edited action", func(t *testing.T) {
		f := newFixture(t, call, "")
		f.declare(t, call+", undo: {port: 80, path: /undo}")
		f.requireRun(t, "", "another version")
	})
	t.Run("Observe only undoes", func(t *testing.T) {
		f := newFixture(t, call+", undo: {port: 80, path: /undo}", "")
		f.spec.Mode = v1alpha1.PolicyObserve
		f.requireRun(t, "", "Observe")
		f.spec.Actions, f.record.UndoingSince = nil, &metav1.Time{}
		f.requireRun(t, "POST /undo", "")
	})
	t.Run("corrected undo", func(t *testing.T) {
		f := newFixture(t, call+", undo: {port: 80, path: /404}", "")
		f.record.UndoingSince = &metav1.Time{}
		f.requireRun(t, "POST /404", "answers 404")
		f.declare(t, call+", undo: {port: 80, path: /undo}")
		f.requireRun(t, "POST /404; POST /undo", "")
	})
	t.Run("no call without a possible undo", func(t *testing.T) {
		f := newFixture(t, call+`, undo: {port: 80, path: "/{parameters.a}"}`, "")
		f.requireRun(t, "", "the call is not made, since its undo is invalid: {parameters.a}")
		f.record.UndoingSince = &metav1.Time{}
		f.requireRun(t, "", "")
	})
}

func TestCheck(t *testing.T) {
	for name, c := range map[string]struct{ call, want string }{
		"no address":    {``, "either url, or port and path"},
		"both":          {`url: "http://a", port: 1`, "either url, or port and path"},
		"scheme":        {`url: "ftp://a"`, "want http:// or https://"},
		"login":         {`url: "http://u:p@a/"`, "without a login"},
		"relative path": {`port: 1, path: a`, "begins with /"},
		"space":         {`port: 1, path: "/a b"`, "write %20"},
		"port":          {`port: 70000, path: /`, "want 1 to 65535"},
		"placeholder":   {`port: 1, path: /, body: {a: "{pod}"}`, "body: {pod} is not a placeholder; want {subject}"},
		"authorization": {`port: 1, path: /, headers: {authorization: x}`, "spec.connection.secretRef"},
	} {
		t.Run(name, func(t *testing.T) {
			call := &v1alpha1.Call{}
			require.NoError(t, yaml.UnmarshalStrict([]byte("{"+c.call+"}"), call))
			_, err := Check(call, "shop")
			require.ErrorContains(t, err, c.want)
		})
	}
	t.Run("size", func(t *testing.T) {
		call := &v1alpha1.Call{URL: "https://pd.{namespace}.svc/"}
		raw, err := json.Marshal(call)
		require.NoError(t, err)
		call.URL += strings.Repeat("x", maxCallBytes-len(raw))
		address, err := Check(call, "shop")
		require.NoError(t, err)
		require.Equal(t, "pd.shop.svc:443", address)
		call.URL += "x"
		_, err = Check(call, "shop")
		require.ErrorContains(t, err, "want at most 4096")
	})
}

// Jolokia answers every request with HTTP 200, and has the outcome in the body.
func TestSuccessWhenTestsTheBody(t *testing.T) {
	for name, c := range map[string]struct{ call, answer, failure string }{
		"success":         {`path: /echo, body: {status: 200}, successWhen: ".status == 200"`, `answers 200 OK: {"status":200}`, ""},
		"refusal":         {`path: /echo, body: {status: 500}, successWhen: ".status == 200"`, "", `successWhen is not true; it answers 200 OK: {"status":500}`},
		"missing field":   {`path: /echo, body: {}, successWhen: ".status"`, "", "successWhen is not true"},
		"a text":          {`path: /202, successWhen: 'startswith("Bearer")'`, "answers 202 Accepted: Bearer ***", ""},
		"accepted status": {`path: /404, accept: [404], successWhen: "false"`, "", "successWhen is not true; it answers 404"},
		"jq fails":        {`path: /200, successWhen: ".status"`, "", "successWhen cannot be evaluated; it answers 200 OK: Bearer ***"},
		"without it":      {`path: /echo, body: {status: 500}`, `POST http://127.0.0.1:80/echo: answers 200 OK: {"status":500}`, ""},
	} {
		t.Run(name, func(t *testing.T) {
			f := newFixture(t, "call: {port: 80, "+c.call+"}", "")
			answer, err := Run(t.Context(), &f.spec, f.target, &f.record)
			require.Contains(t, answer, c.answer)
			require.NotContains(t, fmt.Sprint(answer, err), "s3cret")
			if c.failure == "" {
				require.NoError(t, err)
			} else {
				require.ErrorContains(t, err, c.failure)
			}
		})
	}
	_, err := Check(&v1alpha1.Call{URL: "http://pd.shop.svc/", SuccessWhen: ".status =="}, "shop")
	require.ErrorContains(t, err, "successWhen: ")
}
