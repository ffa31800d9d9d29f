package metrics

import "github.com/prometheus/client_golang/prometheus"

// Suspended returns the gauge of the suspension. Every replica reports it.
func Suspended(active func() bool) prometheus.Collector {
	return prometheus.NewGaugeFunc(prometheus.GaugeOpts{
		Name: "assent_operator_suspended", Help: "1 while Assent is suspended, else 0.",
	}, func() float64 { return boolToFloat(active()) })
}
