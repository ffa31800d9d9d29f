package facts

import "regexp"

var refusedLogin = regexp.MustCompile(`(?i)authentication[ _]?failed|unable to authenticate|WRONGPASS|NOAUTH|invalid password|access denied for user|answers 401`)

// RefusesLogin says whether the cause of an unknown fact has the words in which the systems refuse a login.
func RefusesLogin(cause string) bool { return cause != "" && refusedLogin.MatchString(cause) }
