# Prints `make help`: the headings after ##@, each target that has a ## comment, and below it the names of its suites.

/^##@ / {
	lines[++count] = "\n" substr($0, 5)
}

/^[a-z0-9-]+:.*## / {
	target = substr($0, 1, index($0, ":") - 1)
	lines[++count] = sprintf("  %-18s %s", target, substr($0, index($0, "## ") + 3))
	targets[count] = target
}

# A suite with a variable of its own has two lines that begin with its name.
/^[a-z-]+\.[a-z-]+:/ && !seen[$1]++ {
	split($1, name, /[.:]/)
	suites[name[1]] = suites[name[1]] " " name[2]
}

END {
	for (i = 1; i <= count; i++) {
		print lines[i]
		if (targets[i] in suites) {
			printf "  %-18s SUITE:%s\n", "", suites[targets[i]]
		}
	}
}
