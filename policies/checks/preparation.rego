# METADATA
# title: preparation
# description: >
#   How many pods may be asked for their needs at once. It says nothing by itself: the ACM reads it. Without it the
#   pods that prepare count against maxUnavailable.
package acm.checks.preparation

# METADATA
# title: Options
# description: What data.json may say under checks.preparation.
options := {"max_pods": {
	"type": "positive count",
	"required": true,
	"description": "pods of the application that may prepare or be down at once; more than 32 count as 32",
}}
