package inspect

import (
	"context"
	"crypto/tls"
	"errors"
	"fmt"
	"io"
	"net"
	"net/http"
	"strconv"
	"sync/atomic"

	corev1 "k8s.io/api/core/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	typedcorev1 "k8s.io/client-go/kubernetes/typed/core/v1"
	"k8s.io/client-go/rest"
	"k8s.io/client-go/tools/portforward"
	"k8s.io/client-go/transport/spdy"
	"k8s.io/streaming/pkg/httpstream"

	"assent.dev/assent/operator/internal/model/podstate"
)

// How config/acm names the ACM's pods and their port.
const (
	appName  = "assent-acm"
	portName = "grpc"
	// Selector finds the pods of the ACM.
	Selector = "app.kubernetes.io/name=" + appName
)

// forward connects to a pod of the ACM through the API server. It listens on no local port, so nobody else can use it.
type forward struct {
	config    *rest.Config
	namespace string
	// ownTLS is true if the user gives a certificate, so gRPC does the handshake.
	ownTLS bool
	// last is the outcome of the last dial. gRPC would pass it on as text within its own.
	last atomic.Pointer[error]
}

// lastDialError returns why the last dial failed; nil when it did not, or when there is no port-forward.
func (f *forward) lastDialError() error {
	if f == nil || f.last.Load() == nil {
		return nil
	}
	return *f.last.Load()
}

func (f *forward) dialACM(ctx context.Context, _ string) (net.Conn, error) {
	conn, err := f.toAnyPod(ctx)
	if apierrors.IsForbidden(err) {
		err = noForwardError{fmt.Errorf("you may not reach the ACM in namespace %s; ask for the Role assent-ask there, or give --acm HOST:PORT", f.namespace)}
	}
	f.last.Store(&err)
	return conn, err
}

// toAnyPod tries each ready pod: any replica answers.
func (f *forward) toAnyPod(ctx context.Context) (net.Conn, error) {
	core, err := typedcorev1.NewForConfig(f.config)
	if err != nil {
		return nil, err
	}
	pods, err := core.Pods(f.namespace).List(ctx, metav1.ListOptions{LabelSelector: Selector})
	if err != nil {
		return nil, fmt.Errorf("looking for the ACM: %w", err)
	}
	// The ACM may run elsewhere, even outside the cluster. The operator knows its address.
	err = noForwardError{fmt.Errorf("no pod of the ACM is ready in namespace %s; give --acm-namespace, or --acm HOST:PORT", f.namespace)}
	for i := range pods.Items {
		pod := &pods.Items[i]
		port := portOf(pod)
		if port == 0 || !podstate.Ready(pod) {
			continue
		}
		var tlsConfig *tls.Config
		if secret := pod.Annotations[askSecret]; secret != "" && !f.ownTLS {
			tlsConfig, err = readCertificate(ctx, core.Secrets(f.namespace), secret)
			if err != nil {
				return nil, err
			}
		}
		var conn net.Conn
		request := core.RESTClient().Post().Namespace(f.namespace).Resource("pods").Name(pod.Name).SubResource("portforward")
		conn, err = f.toPod(request, port)
		if err == nil && tlsConfig != nil {
			conn, err = startTLS(ctx, conn, tlsConfig)
		}
		if err == nil {
			return conn, nil
		}
		err = fmt.Errorf("port-forward to pod %s/%s: %w", f.namespace, pod.Name, err)
	}
	return nil, err
}

func portOf(pod *corev1.Pod) int32 {
	for i := range pod.Spec.Containers {
		for _, p := range pod.Spec.Containers[i].Ports {
			if p.Name == portName {
				return p.ContainerPort
			}
		}
	}
	return 0
}

// toPod prefers a WebSocket, which proxies pass on, and falls back to SPDY. kubectl port-forward does the same.
func (f *forward) toPod(request *rest.Request, port int32) (net.Conn, error) {
	websocket, err := portforward.NewSPDYOverWebsocketDialerForStreaming(request.URL(), f.config)
	if err != nil {
		return nil, err
	}
	trips, upgrader, err := spdy.RoundTripperFor(f.config)
	if err != nil {
		return nil, err
	}
	plain := spdy.NewDialerForStreaming(upgrader, &http.Client{Transport: trips}, http.MethodPost, request.URL())
	isRefused := func(err error) bool { return httpstream.IsUpgradeFailure(err) || httpstream.IsHTTPSProxyError(err) }
	tunnel, _, err := portforward.NewFallbackDialerForStreaming(websocket, plain, isRefused).Dial(portforward.PortForwardProtocolV1Name)
	if err != nil {
		return nil, err
	}
	data, err := openStreams(tunnel, port)
	if err != nil {
		return nil, errors.Join(err, tunnel.Close())
	}
	ours, theirs := net.Pipe()
	pass := func(to io.Writer, from io.Reader) {
		defer tunnel.Close()
		defer theirs.Close()
		_, _ = io.Copy(to, from) //nolint:errcheck // gRPC learns of the end when the pipe closes
	}
	go pass(data, theirs)
	go pass(theirs, data)
	return ours, nil
}

// openStreams opens one connection to the port. The kubelet connects once it has an error stream and a data stream with the same
// request id (handleConnection in k8s.io/client-go/tools/portforward).
func openStreams(tunnel httpstream.Connection, port int32) (data httpstream.Stream, err error) {
	headers := http.Header{}
	headers.Set(corev1.PortHeader, strconv.Itoa(int(port)))
	headers.Set(corev1.PortForwardRequestIDHeader, "0")
	headers.Set(corev1.StreamType, corev1.StreamTypeError)
	problems, err := tunnel.CreateStream(headers)
	if err != nil {
		return nil, err
	}
	go func() { // the kubelet writes here when it cannot reach the port
		if text, err := io.ReadAll(problems); err != nil || len(text) > 0 {
			_ = tunnel.Close()
		}
	}()
	headers.Set(corev1.StreamType, corev1.StreamTypeData)
	return tunnel.CreateStream(headers)
}
