package tracing

import (
	"context"
	"fmt"
	"net/url"
	"os"
	"strings"

	"github.com/go-logr/logr"
	"go.opentelemetry.io/otel"
	"go.opentelemetry.io/otel/attribute"
	"go.opentelemetry.io/otel/exporters/otlp/otlptrace/otlptracegrpc"
	"go.opentelemetry.io/otel/exporters/otlp/otlptrace/otlptracehttp"
	"go.opentelemetry.io/otel/sdk/resource"
	sdk "go.opentelemetry.io/otel/sdk/trace"

	"assent.dev/assent/proto/telemetry/buildinfo"
)

// Start creates the tracer that OpenTelemetry's environment variables configure. It returns nil if they name no endpoint.
//
// A wrong variable is logged, and leaves tracing off. Clusters inject these variables into all pods, and a mistake in them
// must not stop repairs.
func Start(service string, log logr.Logger) *Tracer {
	name, endpoint := exporterOption("ENDPOINT")
	disabled := strings.EqualFold(os.Getenv("OTEL_SDK_DISABLED"), "true") || os.Getenv("OTEL_TRACES_EXPORTER") == "none"
	if endpoint == "" || disabled {
		return nil
	}
	// The SDK's own loggers write lines that are no JSON.
	otel.SetLogger(log)
	otel.SetErrorHandler(otel.ErrorHandlerFunc(func(err error) { log.Error(err, "tracing fails") }))

	// The exporters fall back to localhost when they cannot read the endpoint. The value may hold a password, so it is not quoted.
	u, err := url.Parse(endpoint)
	if err != nil || !isHTTPURL(u) {
		log.Error(fmt.Errorf("%s: want a URL with http:// or https://, such as http://collector.monitoring:4318", name), "tracing is off")
		return nil
	}
	exporter, err := newExporter()
	if err != nil {
		log.Error(err, "tracing is off")
		return nil
	}
	// Later options win, so OTEL_SERVICE_NAME does. With an error, the resource has what could be read.
	process, err := resource.New(context.Background(),
		resource.WithAttributes(attribute.String("service.name", service), attribute.String("service.version", buildinfo.Version())),
		resource.WithHost(), resource.WithTelemetrySDK(), resource.WithFromEnv())
	if err != nil {
		log.Error(err, "spans lack some attributes of this process")
	}
	log.Info("sending traces", "host", u.Host)
	return New(log, sdk.WithBatcher(exporter), sdk.WithResource(process))
}

func isHTTPURL(u *url.URL) bool {
	isHTTP := u.Scheme == "http" || u.Scheme == "https"
	return isHTTP && u.Hostname() != ""
}

// exporterOption returns the name and value of the environment variable for an option of the OTLP exporter. The variable for traces
// takes precedence over the one for all signals.
func exporterOption(option string) (name, value string) {
	for _, name = range []string{"OTEL_EXPORTER_OTLP_TRACES_" + option, "OTEL_EXPORTER_OTLP_" + option} {
		value = strings.TrimSpace(os.Getenv(name))
		if value != "" {
			break
		}
	}
	return name, value
}

// newExporter creates the exporter for the configured protocol, without connecting. The exporters read endpoint, headers and
// certificates themselves.
func newExporter() (sdk.SpanExporter, error) {
	name, protocol := exporterOption("PROTOCOL")
	switch protocol {
	case "", "http/protobuf", "http/json":
		return otlptracehttp.New(context.Background())
	case "grpc":
		return otlptracegrpc.New(context.Background())
	default:
		return nil, fmt.Errorf("%s is %q: want http/protobuf, http/json or grpc", name, protocol)
	}
}
