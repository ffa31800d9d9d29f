package acm.checks.preparation_test

import data.acm
import data.acm.testing

errors(given) := acm.option_errors({"checks": {"operations": testing.every_type, "preparation": given}})

test_it_takes_a_number_of_pods if {
	errors({"max_pods": 3}) == set()
	errors({"max_pods": 0}) == {"checks.preparation.max_pods: 0, want a whole number, 1 or more"}
	errors(true) == {"checks.preparation.max_pods: missing; want a whole number, 1 or more"}
}
